/*
 * Limits on what workers send, and on connections between processes.
 */
#pragma once

/* Worker RPC. */
#define LIMIT_RPC_BYTES       (4u << 20) /* One message, as gRPC's default. */
#define LIMIT_RPC_CONNECTIONS 16384u
#define LIMIT_RPC_STREAMS     16u   /* Concurrent calls on one connection. */
#define LIMIT_REPORTS         1000u /* Task reports in one call. */

/* Tasks' connections to the API, tunnelled through their workers (server/net/tunnel.h). */
/* Per manager: above LIMIT_API_POLLS, below LIMIT_API_CONNECTIONS. */
#define LIMIT_TUNNELS        3072u
#define LIMIT_WORKER_TUNNELS 256u /* Per worker. */
#define LIMIT_TASK_TUNNELS   64u  /* Per task, or for all tasks on the host network together. */
#define LIMIT_TUNNEL_IDLE_S  30u  /* An idle tunnel is closed after this. */
#define LIMIT_ATTRIBUTES     64u
#define LIMIT_RESOURCES      16u   /* Kinds of countable resources, such as GPUs, per worker. */
#define LIMIT_RESOURCE_UNITS 1000u /* Units of one countable resource, per worker or container. */

/* Connections. */
#define LIMIT_STREAM_QUEUED_BYTES                                                                  \
    (32u << 20) /* Bytes queued for a peer that does not read: several frames. */
