#include "server/consensus/raft/raft_tail.h"

#include <raft.h>
#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/log.h"

/* Copies of consecutive entries. */
struct tail {
    struct log_entry *entries;
    size_t count, capacity;
    bool (*is_void)(struct bytes command);
};

static void tail_fini(struct tail *tail)
{
    for (size_t i = 0; i < tail->count; i++)
        free((void *)tail->entries[i].data.base);
    free(tail->entries);
}

/* A barrier keeps the entry's index, and is not applied. */
static int copy_tail_entry(void *context, uint64_t index, const struct log_entry *entry)
{
    struct tail *tail = context;
    const bool is_void = entry->type == RAFT_COMMAND && tail->is_void(entry->data);

    (void)index;
    mem_reserve(tail->entries, tail->count, tail->capacity);
    tail->entries[tail->count++] = (struct log_entry){
        .term = entry->term,
        .type = is_void ? RAFT_BARRIER : entry->type,
        .data = {mem_copy(entry->data.base, entry->data.len), entry->data.len},
    };
    return 0;
}

int raft_tail_rewrite(struct txn *txn, bool (*is_void)(struct bytes command))
{
    struct tail tail = {.is_void = is_void};
    struct log_applied applied;
    uint64_t trimmed;
    int r = log_applied_get(txn, &applied);

    if (r == 0)
        r = log_walk(txn, applied.index + 1, copy_tail_entry, &tail);
    if (r == 0)
        r = log_truncate(txn, applied.index + 1);
    for (size_t i = 0; r == 0 && i < tail.count; i++)
        r = log_append(txn, applied.index + 1 + i, &tail.entries[i]);
    tail_fini(&tail);
    return err_up(r < 0 ? r : log_trim(txn, applied.index, UINT64_MAX, &trimmed));
}
