/*
 * Requests that wait for a busy server, in an order that gives each caller an equal share of bytes
 * (start-time fair queueing). A caller with nothing waiting goes ahead of the others' backlogs, and
 * what is shed is the backlog of whoever has the longest.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/list.h"

enum { FAIR_ITEM_BYTES = 512 }; /* What a request weighs besides its own bytes. */

struct fair_item {
    uint64_t caller; /* 0: the server itself, whose requests are never shed. */
    size_t bytes;

    struct list link; /* This and the rest are the queue's. */
    uint64_t start;   /* In bytes that a caller with a backlog has been served by then. */
    uint64_t added_ms;
};

struct fair_queue {
    struct list items; /* By ascending start. */
    uint64_t served;   /* The start of the item that was taken last. */
    size_t bytes;
};

void fair_queue_init(struct fair_queue *queue);

/* Borrows the item until it is taken or shed. */
void fair_queue_add(struct fair_queue *queue, struct fair_item *item, uint64_t now_ms);

/* Remove the item whose turn it is. NULL: none waits. */
struct fair_item *fair_queue_take(struct fair_queue *queue);

/* Move to the list `out` what has waited for wait_ms, and the last items while more than max_bytes
 * wait. */
void fair_queue_shed(struct fair_queue *queue, uint64_t now_ms, uint64_t wait_ms, size_t max_bytes,
                     struct list *out);
