/*
 * Checks that a queue delivered its messages correctly. The history holds what clients sent,
 * received and deleted until the queue was empty, with the start and return time of each call.
 *
 * A call takes effect at some moment between these times, so the history is wrong only if no choice
 * of moments explains it. Receives whose response was lost are not in the history; they appear as
 * gaps in a message's attempts.
 *
 * Messages never expire, move to a dead letter queue, or have their visibility changed. The
 * messages of a FIFO group are sent one at a time and numbered in that order.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define DELIVERY_UNKNOWN UINT64_MAX /* Return time of a call whose outcome is unknown. */

enum delivery_kind { DELIVERY_SEND, DELIVERY_RECEIVE, DELIVERY_DELETE };

/* What a call did with one message. The operations of one call share its times and are listed in
 * its order. */
struct delivery_op {
    enum delivery_kind kind;
    uint64_t message;
    uint64_t group; /* Message group of a send to a FIFO queue; otherwise 0. */
    /* The ApproximateReceiveCount of a receive, or of the receive that a delete refers to. */
    uint64_t attempt;
    uint64_t hidden;            /* Visibility timeout of a receive. */
    uint64_t invoked, returned; /* On one clock, in the unit of `hidden`. */
};

enum delivery_verdict {
    DELIVERY_OK,
    DELIVERY_INVENTED,     /* Received without having been sent. */
    DELIVERY_WHILE_HIDDEN, /* Redelivered within a receive's visibility timeout. */
    DELIVERY_AFTER_DELETE, /* Redelivered after a delete with a valid handle was acknowledged. */
    DELIVERY_LOST,         /* Gone, although no delete was requested for its last receive. */
    /* Delivered while its predecessor in the group was still in the queue. */
    DELIVERY_OUT_OF_ORDER,
};

/* Check a history. Borrows `ops`. If it is wrong, *out_index is the operation that shows it. */
enum delivery_verdict delivery_check(const struct delivery_op *ops, size_t count,
                                     size_t *out_index);

/* Return a static name such as "lost" or "out of order". */
const char *delivery_verdict_name(enum delivery_verdict verdict);
