#include "tests/history/delivery.h"

#include <stdbool.h>
#include <stdlib.h>

#include "server/base/mem.h"

/* All operations on a message: its sends, then each receive followed by its deletes. */
struct message {
    const struct delivery_op *const *ops;
    size_t count;
    uint64_t deleted_from; /* When the first delete of its last receive began. */
};

struct finding {
    enum delivery_verdict verdict;
    const struct delivery_op *op;
};

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int by_message(const void *a, const void *b)
{
    const struct delivery_op *x = *(const struct delivery_op *const *)a;
    const struct delivery_op *y = *(const struct delivery_op *const *)b;
    int order = compare(x->message, y->message);

    order = order ? order : compare(x->attempt, y->attempt);
    order = order ? order : compare(x->kind, y->kind);
    return order ? order : compare(x->invoked, y->invoked);
}

static int by_group(const void *a, const void *b)
{
    const struct delivery_op *x = ((const struct message *)a)->ops[0];
    const struct delivery_op *y = ((const struct message *)b)->ops[0];

    return x->group != y->group ? compare(x->group, y->group) : compare(x->message, y->message);
}

/* ---- one message */

/* Check a redelivery. `deleted` is when a delete of the earlier receive first returned. That delete
 * had no effect if the message had been received again by then, which requires its visibility
 * timeout to have passed. */
static enum delivery_verdict check_redelivery(const struct delivery_op *earlier, uint64_t deleted,
                                              const struct delivery_op *later)
{
    uint64_t visible_from = earlier->invoked + earlier->hidden;
    bool is_next = later->attempt == earlier->attempt + 1;

    if (deleted < visible_from || (is_next && deleted < later->invoked))
        return DELIVERY_AFTER_DELETE;
    if (later->attempt == earlier->attempt || later->returned < visible_from)
        return DELIVERY_WHILE_HIDDEN;
    return DELIVERY_OK;
}

/* Check one message's operations, and set message->deleted_from. */
static struct finding check_message(struct message *message)
{
    const struct delivery_op *first = message->ops[0], *received = NULL;
    uint64_t deleted = DELIVERY_UNKNOWN;
    bool was_acknowledged = false;

    message->deleted_from = DELIVERY_UNKNOWN;
    if (first->kind != DELIVERY_SEND)
        return (struct finding){DELIVERY_INVENTED, first};
    for (size_t i = 0; i < message->count; i++) {
        const struct delivery_op *op = message->ops[i];

        if (op->kind == DELIVERY_SEND) {
            was_acknowledged |= op->returned != DELIVERY_UNKNOWN;
        } else if (op->kind == DELIVERY_RECEIVE) {
            enum delivery_verdict verdict =
                received ? check_redelivery(received, deleted, op) : DELIVERY_OK;

            if (op->returned < first->invoked)
                verdict = DELIVERY_INVENTED;
            if (verdict != DELIVERY_OK)
                return (struct finding){verdict, op};
            received = op;
            deleted = message->deleted_from = DELIVERY_UNKNOWN;
        } else if (received && op->attempt == received->attempt) {
            deleted = op->returned < deleted ? op->returned : deleted;
            if (message->deleted_from == DELIVERY_UNKNOWN)
                message->deleted_from = op->invoked;
        }
    }
    if ((was_acknowledged || received) && message->deleted_from == DELIVERY_UNKNOWN)
        return (struct finding){DELIVERY_LOST, received ? received : first};
    return (struct finding){DELIVERY_OK, NULL};
}

/* ---- groups */

/* Return whether the call that made `receive` also returned `message`, earlier in its response. */
static bool came_first(const struct message *message, const struct delivery_op *receive)
{
    for (size_t i = 0; i < message->count; i++) {
        const struct delivery_op *op = message->ops[i];

        if (op->kind == DELIVERY_RECEIVE && op->invoked == receive->invoked &&
            op->returned == receive->returned && op < receive)
            return true;
    }
    return false;
}

static struct finding check_order(const struct message *before, const struct message *message)
{
    for (size_t i = 0; i < message->count; i++) {
        const struct delivery_op *op = message->ops[i];

        if (op->kind == DELIVERY_RECEIVE && op->returned < before->deleted_from &&
            !came_first(before, op))
            return (struct finding){DELIVERY_OUT_OF_ORDER, op};
    }
    return (struct finding){DELIVERY_OK, NULL};
}

/* Check FIFO order. Each message has passed its own check, so one that was not deleted was never in
 * the queue. */
static struct finding check_groups(struct message *messages, size_t count)
{
    struct finding found = {DELIVERY_OK, NULL};
    const struct message *before = NULL;

    qsort(messages, count, sizeof *messages, by_group);
    for (size_t i = 0; i < count && !found.op; i++) {
        uint64_t group = messages[i].ops[0]->group;

        if (group == 0 || messages[i].deleted_from == DELIVERY_UNKNOWN)
            continue;
        if (before && before->ops[0]->group == group)
            found = check_order(before, &messages[i]);
        before = &messages[i];
    }
    return found;
}

/* ---- */

enum delivery_verdict delivery_check(const struct delivery_op *ops, size_t count, size_t *out_index)
{
    const struct delivery_op **sorted = mem_new_array(const struct delivery_op *, count + 1);
    struct message *messages = mem_new_array(struct message, count + 1);
    struct finding found = {DELIVERY_OK, NULL};
    size_t message_count = 0;

    for (size_t i = 0; i < count; i++)
        sorted[i] = &ops[i];
    qsort(sorted, count, sizeof(const struct delivery_op *), by_message);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || sorted[i]->message != sorted[i - 1]->message)
            messages[message_count++].ops = &sorted[i];
        messages[message_count - 1].count++;
    }
    for (size_t i = 0; i < message_count && !found.op; i++)
        found = check_message(&messages[i]);
    if (!found.op)
        found = check_groups(messages, message_count);
    if (found.op)
        *out_index = (size_t)(found.op - ops);
    free(messages);
    free(sorted);
    return found.verdict;
}

const char *delivery_verdict_name(enum delivery_verdict verdict)
{
    static const char *const names[] = {
        [DELIVERY_OK] = "right",
        [DELIVERY_INVENTED] = "invented",
        [DELIVERY_WHILE_HIDDEN] = "delivered while hidden",
        [DELIVERY_AFTER_DELETE] = "delivered after its delete",
        [DELIVERY_LOST] = "lost",
        [DELIVERY_OUT_OF_ORDER] = "out of order",
    };

    return names[verdict];
}
