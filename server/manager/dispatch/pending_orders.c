#include "server/manager/dispatch/pending_orders.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/sorted.h"

void pending_orders_reset(struct pending_orders *pending, uint64_t newest)
{
    pending->count = 0;
    pending->since = newest;
    pending->newest = newest;
}

void pending_orders_fini(struct pending_orders *pending)
{
    free(pending->items);
    *pending = (struct pending_orders){0};
}

void pending_orders_add(struct pending_orders *pending, uint64_t index, uint64_t task_seq)
{
    if (pending->count == PENDING_ORDERS_MAX) {
        pending_orders_reset(pending, index);
        return;
    }
    mem_reserve(pending->items, pending->count, pending->cap);
    pending->items[pending->count++] = (struct pending_order){index, task_seq};
    pending->newest = index;
}

/* Return the number of changes that `version` includes. */
static size_t count_until(const struct pending_orders *pending, uint64_t version)
{
    size_t count = 0;

    while (count < pending->count && pending->items[count].index <= version)
        count++;
    return count;
}

void pending_orders_acknowledge(struct pending_orders *pending, uint64_t version)
{
    size_t acknowledged = count_until(pending, version);

    if (acknowledged == 0)
        return;
    pending->since = pending->items[acknowledged - 1].index;
    pending->count -= acknowledged;
    memmove(pending->items, pending->items + acknowledged, pending->count * sizeof *pending->items);
}

bool pending_orders_after(const struct pending_orders *pending, uint64_t version, uint64_t **out,
                          size_t *out_count)
{
    size_t first = count_until(pending, version), count = 0;
    uint64_t *seqs;

    if (version < pending->since)
        return false;
    seqs = mem_new_array(uint64_t, pending->count - first);
    for (size_t i = first; i < pending->count; i++)
        seqs[i - first] = pending->items[i].task_seq;
    if (pending->count - first > 1)
        qsort(seqs, pending->count - first, sizeof *seqs, numbers_compare);
    for (size_t i = 0; i < pending->count - first; i++)
        if (i == 0 || seqs[i] != seqs[i - 1])
            seqs[count++] = seqs[i];
    *out = seqs;
    *out_count = count;
    return true;
}
