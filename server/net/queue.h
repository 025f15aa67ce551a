/*
 * A bounded queue from any thread to a uv loop.
 *
 * Producers push list links under a mutex; the loop is woken once and takes all that are waiting.
 * Items from one thread arrive in the order they were pushed.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <uv.h>

#include "server/base/list.h"

struct queue;

struct queue_config {
    size_t max; /* Max links waiting at a time. */

    /* Called on the loop's thread with all waiting links, oldest first. The list head is borrowed;
     * the callback must remove every link from it, and then owns them. */
    void (*on_items)(void *context, struct list *items);
    void *context;
};

/* Release *out with queue_close(), and then queue_free(). */
int queue_open(uv_loop_t *loop, const struct queue_config *config, struct queue **out);

/* Pass a link to the loop, from any thread. Takes ownership of `item` on success; returns false if
 * the queue is full or closed. */
bool queue_push(struct queue *queue, struct list *item);

/* Close the queue on the loop's thread; later pushes fail. Links that are still waiting go to a
 * last on_items() in a later loop iteration. Then closed() is called, unless it is NULL. */
void queue_close(struct queue *queue, void (*closed)(void *context), void *context);

/* Free the queue after closed(), once no thread pushes any more. Accepts NULL. */
void queue_free(struct queue *queue);
