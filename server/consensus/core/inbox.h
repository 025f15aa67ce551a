/*
 * Queue that holds calls from other threads (call.h, rpc.h), in order, until the core's next turn.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>

#include "server/base/list.h"

struct inbox {
    pthread_mutex_t lock;
    struct list calls; /* struct call, from the API. */
    struct list rpcs;  /* struct rpc, from workers. */
    bool closed;
};

void inbox_init(struct inbox *inbox);
void inbox_fini(struct inbox *inbox);

/* Append `link` to `to`, one of the inbox's two lists. Thread-safe. Returns false if the inbox is
 * closed. */
bool inbox_add(struct inbox *inbox, struct list *to, struct list *link);

/* Move the queued items to the ends of the caller's lists. If `rpcs` is NULL, worker calls stay
 * queued. */
void inbox_take(struct inbox *inbox, struct list *calls, struct list *rpcs);

/* Accept no more items. */
void inbox_close(struct inbox *inbox);
