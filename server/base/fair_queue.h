/*
 * A queue of requests for a busy server that gives each caller an equal share of bytes (start-time
 * fair queueing). A caller with nothing waiting goes ahead of other callers' backlogs, and the
 * longest backlog is shed first.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/list.h"

enum { FAIR_ITEM_BYTES = 512 }; /* Fixed cost of a request, added to its own size. */

struct fair_item {
    uint64_t caller; /* 0: the server itself, whose requests are never shed. */
    size_t bytes;
    bool is_urgent; /* It goes ahead of all other callers, unless its own has items waiting. */

    struct list link; /* This and the following fields are private to the queue. */
    uint64_t start;   /* Virtual start time, in bytes served to a backlogged caller. */
    uint64_t added_ms;
};

struct fair_queue {
    struct list items; /* Sorted by ascending start. */
    uint64_t served;   /* Virtual time: the start of the item that was taken last. */
    size_t bytes;
};

void fair_queue_init(struct fair_queue *queue);

/* Add an item. Borrows `item` until it is taken or shed. */
void fair_queue_add(struct fair_queue *queue, struct fair_item *item, uint64_t now_ms);

/* Remove and return the next item, or NULL if the queue is empty. */
struct fair_item *fair_queue_take(struct fair_queue *queue);

/* Move to the list `out` the items that have waited for wait_ms, and items from the tail while more
 * than max_bytes are queued. */
void fair_queue_shed(struct fair_queue *queue, uint64_t now_ms, uint64_t wait_ms, size_t max_bytes,
                     struct list *out);
