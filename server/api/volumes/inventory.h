/*
 * Compares a worker's inventory with the records of its copies (docs/dev/volumes.md). Apply writes
 * the differences, and the leader proposes an inventory only if there are any.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "server/api/volumes/tables.h"

/* A difference. The list owns its contents. */
struct copy_edit {
    Volume__Copy *copy; /* The record to write, or to delete. */
    bool is_gone;
    char *new_name; /* Set if the worker has no record yet; copy->volume_seq is then 0. */
};

struct copy_edits {
    struct copy_edit *items;
    size_t count;
};

/* Return NULL, or a static string that says why the inventory is malformed. Its names must be valid
 * and in ascending strcmp() order. */
const char *inventory_problem(const Volume__Inventory *inventory);

/* List the differences for an inventory that has passed inventory_problem(). Call copy_edits_fini()
 * on *out also after a failure. */
int inventory_compare(struct txn *txn, const State__Worker *worker,
                      const Volume__Inventory *inventory, uint64_t now_ms, struct copy_edits *out);

/* Set response->digest to a hash of everything in the tables that inventory_compare() depends on,
 * or 0 if the worker has no copies. When it changes, the worker must send its inventory again.
 * Raise response->index to the newest change of its copies, and add the removals. */
int inventory_expect(struct txn *txn, uint64_t worker_seq, Volume__SyncResponse *response);

void copy_edits_fini(struct copy_edits *edits);

static inline void copy_edits_fini_scoped(struct copy_edits *edits)
{
    copy_edits_fini(edits);
}
