/*
 * Admits a listener's TLS handshakes at the rate at which its thread can do them.
 *
 * Only a few start in each loop iteration, so established connections are served in between. The
 * newest client goes first, because it is the least likely to give up before its handshake ends. In
 * the order of arrival, a long queue would waste every handshake on a client that is about to
 * leave. A client that has waited for HANDSHAKE_WAIT_MS is refused, which tells it that the server
 * lives.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "server/base/list.h"

enum {
    HANDSHAKES_PER_ITERATION = 64,
    HANDSHAKE_WAIT_MS = 3000, /* Less than TLS_HANDSHAKE_MS. */
};

struct queued_handshake {
    struct list link; /* list_remove() takes the handshake out of the queue. */
    uint64_t since_ms;
    /* Called from the loop when the handshake has left the queue, to start or to be refused. */
    void (*on_turn)(struct queued_handshake *handshake, bool is_admitted);
};

struct handshake_queue {
    uv_idle_t idle; /* The owner closes it. Handshakes then stay in the queue. */
    struct list waiting;
};

void handshake_queue_init(struct handshake_queue *queue, uv_loop_t *loop);

/* The caller has set on_turn. */
void handshake_queue_add(struct handshake_queue *queue, struct queued_handshake *handshake);
