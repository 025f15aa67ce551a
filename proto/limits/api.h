/*
 * Limits on requests to any API: bodies, connections and pages.
 */
#pragma once

/* ECS accepts bodies of about this size; a task definition may have 64 KiB. */
#define LIMIT_BODY_BYTES (1u << 20)
#define LIMIT_API_BODIES_BYTES                                                                     \
    (64u << 20) /* Total of all bodies being received; beyond it ThrottlingException. */
#define LIMIT_API_HEAD_BYTES  16384u /* Request line and headers. */
#define LIMIT_API_IDLE_S      60u    /* A connection without traffic is closed. */
#define LIMIT_JSON_DEPTH      32u
#define LIMIT_JSON_NODES      20000u /* Values in one body: bounds what parsing allocates. */
#define LIMIT_API_CONNECTIONS 4096u
/* Waiting SQS receives on one manager: half of its connections. */
#define LIMIT_API_POLLS       2048u
/* Calls waiting for a response; beyond it ThrottlingException. */
#define LIMIT_API_CALLS       4096u
#define LIMIT_API_TIMEOUT_MS  4000u /* After this a call gets a response, finished or not. */
/* How much longer a write that is on its way into the log waits for a leader that is only slow. */
#define LIMIT_API_OVERTIME_MS 12000u

/* Batches. PutLogEvents may have 1 MiB as AWS counts it, which excludes JSON names and escapes. */
#define LIMIT_LOG_BODY_BYTES (4u << 20)
#define LIMIT_BATCH_NODES    200000u /* JSON values in PutLogEvents and PutMetricData. */

#define LIMIT_PAGE 100
