/*
 * The index of the exclusive tasks that are not yet STOPPED, from which a leader loads its leases.
 */
#pragma once

#include "server/api/state/tables.h"

/* They are in the by-worker index a second time, under this seq, which no worker has. */
enum { LEASED_TASKS_SEQ = 0 };

static inline int table_leased_tasks(struct txn *txn, uint64_t after_seq, table_each_seq each,
                                     void *context)
{
    return table_tasks_of_worker(txn, LEASED_TASKS_SEQ, after_seq, each, context);
}
