/*
 * Limits on what workers send, and on connections between processes.
 */
#pragma once

/* Worker RPC. */
#define LIMIT_RPC_BYTES       (4u << 20) /* One message, as gRPC's default. */
#define LIMIT_RPC_CONNECTIONS 8192u
#define LIMIT_RPC_STREAMS     16u   /* Concurrent calls on one connection. */
#define LIMIT_REPORTS         1000u /* Task reports in one call. */

/* Tasks' connections to the API, which their workers carry (server/net/tunnel.h). */
#define LIMIT_TUNNELS        3072u /* To one manager: more than may poll, less than its API takes. */
#define LIMIT_WORKER_TUNNELS 256u  /* Of one worker. */
#define LIMIT_TASK_TUNNELS   64u   /* Of one task, or of all in the machine's network. */
#define LIMIT_TUNNEL_IDLE_S  30u   /* One without traffic is closed. */
#define LIMIT_ATTRIBUTES     64u
#define LIMIT_RESOURCES      16u   /* Kinds of countable resources, such as GPUs, of a worker. */
#define LIMIT_PIECES         1000u /* Of one kind, on a worker or for a container. */

/* Connections. */
#define LIMIT_STREAM_QUEUED_BYTES                                                                  \
    (32u << 20) /* Bytes queued for a peer that does not read: several frames. */
