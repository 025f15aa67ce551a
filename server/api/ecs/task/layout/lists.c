#include "server/api/ecs/task/layout/lists.h"

#include <errno.h>

#include "server/api/ecs/task/leased.h"
#include "server/base/err.h"
#include "server/model/task/task_phase.h"
#include "storage/short_number.h"

/* These are part of the stored format. */
enum {
    BLOCK_SEQS = 64,       /* The bits of one bitmap. */
    STRIPE_SEQS = 1 << 14, /* So many consecutive seqs are in the same partition. */
    PARTITIONS = 16,
};

size_t task_lists_of(const State__Task *task, const State__TaskStatus *status,
                     struct task_list out[TASK_LISTS_MAX])
{
    size_t count = 0;

    out[count++] = (struct task_list){
        task_is_wanted(status) ? TASKS_DESIRED_RUNNING : TASKS_DESIRED_STOPPED, task->cluster_seq};
    if (task_is_listed_by_service(task))
        out[count++] = (struct task_list){TASKS_OF_SERVICE, task->service_seq};
    if (status->state == STATE__TASK_STATE__TASK_STOPPED)
        return count;
    out[count++] = (struct task_list){TASKS_OF_WORKER, task->worker_seq};
    if (task->lease_ms)
        out[count++] = (struct task_list){TASKS_OF_WORKER, LEASED_TASKS_SEQ};
    return count;
}

/* ---- keys */

static enum table flat_prefix(struct task_list list, struct key *out)
{
    key_seq(out, list.owner_seq);
    if (list.kind == TASKS_OF_SERVICE)
        return TABLE_TASK_OF_SERVICE;
    if (list.kind == TASKS_OF_WORKER)
        return TABLE_TASK_OF_WORKER;
    key_add_byte(out, (uint8_t)list.kind);
    return TABLE_TASK_OF_CLUSTER;
}

static enum table flat_key(struct task_list list, uint64_t seq, struct key *out)
{
    enum table table = flat_prefix(list, out);

    key_add_u64(out, seq);
    return table;
}

/* `first` is the kind or the partition. Returns the length of the key without `number`. */
static size_t compact_key(uint8_t first, uint64_t owner_seq, uint64_t number, struct key *out)
{
    size_t prefix_len;

    out->len = 0;
    key_add_byte(out, first);
    short_number_add(out, owner_seq);
    prefix_len = out->len;
    short_number_add(out, number);
    return prefix_len;
}

static void worker_key(uint64_t worker_seq, uint64_t seq, struct key *out)
{
    compact_key(seq / STRIPE_SEQS % PARTITIONS, worker_seq, seq, out);
}

static bool parse_compact_key(struct bytes key, uint64_t *out_owner_seq, uint64_t *out_number)
{
    struct bytes left = {(const uint8_t *)key.base + 1, key.len - 1}; /* LMDB has no empty keys. */

    return short_number_take(&left, out_owner_seq) && short_number_take(&left, out_number) &&
           left.len == 0;
}

/* ---- bitmaps */

static uint64_t bit_of(uint64_t seq)
{
    return UINT64_C(1) << seq % BLOCK_SEQS;
}

/* Empty bitmaps are not stored. */
static int read_bitmap(struct txn *txn, struct task_list list, uint64_t block, struct key *out_key,
                       uint64_t *out)
{
    int r;

    *out = 0;
    compact_key((uint8_t)list.kind, list.owner_seq, block, out_key);
    r = record_get_seq(txn, TABLE_TASK_BITMAP, out_key, out);
    return r < 0 ? err_up(r) : 0;
}

static int set_bits(struct txn *txn, const struct pending_bitmap *pending)
{
    struct key key;
    uint64_t bits;
    int r = read_bitmap(txn, pending->list, pending->block, &key, &bits);

    return err_up(r < 0 ? r : record_put_seq(txn, TABLE_TASK_BITMAP, &key, bits | pending->bits));
}

/* ---- walks */

struct walk {
    uint64_t after_seq;
    table_each_seq each;
    void *context;
    bool is_stopped;
};

static int visit(void *context, struct txn *txn, uint64_t seq)
{
    struct walk *walk = context;
    int r = seq > walk->after_seq ? walk->each(walk->context, txn, seq) : 0;

    walk->is_stopped = r != 0;
    return r;
}

static int visit_bitmap(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    uint64_t owner_seq, block;
    int r = 0;

    if (!parse_compact_key(key, &owner_seq, &block) || value.len != sizeof(uint64_t))
        return err_new(-EUCLEAN);
    for (uint64_t bits = be64_get(value.base); bits && r == 0; bits &= bits - 1)
        r = visit(context, txn, block * BLOCK_SEQS + (unsigned)__builtin_ctzll(bits));
    return r;
}

/* Merges a worker's keys from all partitions. */
struct merge {
    struct cursor *cursor;
    uint64_t worker_seq;
    uint64_t next_seqs[PARTITIONS]; /* 0: the partition has no more. */
    size_t landed;                  /* The partition that the cursor is in, or PARTITIONS. */
};

/* Find the worker's next task in a partition. */
static int merge_advance(struct merge *merge, size_t partition, uint64_t after_seq)
{
    struct bytes key, value;
    uint64_t worker_seq, seq;
    struct key from;
    int r;

    compact_key((uint8_t)partition, merge->worker_seq, after_seq + 1, &from);
    merge->next_seqs[partition] = 0;
    merge->landed = PARTITIONS;
    r = cursor_seek(merge->cursor, key_bytes(&from), &key, &value);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (!parse_compact_key(key, &worker_seq, &seq))
        return err_new(-EUCLEAN);
    merge->landed = *(const uint8_t *)key.base;
    if (merge->landed == partition && worker_seq == merge->worker_seq)
        merge->next_seqs[partition] = seq;
    return 0;
}

/* Return the partition with the lowest seq, or PARTITIONS if all are exhausted. */
static size_t merge_lowest(const struct merge *merge)
{
    size_t lowest = PARTITIONS;

    for (size_t i = 0; i < PARTITIONS; i++)
        if (merge->next_seqs[i] &&
            (lowest == PARTITIONS || merge->next_seqs[i] < merge->next_seqs[lowest]))
            lowest = i;
    return lowest;
}

static int walk_worker(struct txn *txn, uint64_t worker_seq, struct walk *walk)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    int r = cursor_open_keys(txn, TABLE_TASK_ON_WORKER, &cursor);
    struct merge merge = {.cursor = cursor, .worker_seq = worker_seq};
    size_t at;

    for (at = 0; at < PARTITIONS && r == 0; at++)
        if (at >= merge.landed) /* Otherwise a seek has passed over it, so it is empty. */
            r = merge_advance(&merge, at, walk->after_seq);
    while (r == 0 && (at = merge_lowest(&merge)) < PARTITIONS) {
        r = visit(walk, txn, merge.next_seqs[at]);
        if (r == 0)
            r = merge_advance(&merge, at, merge.next_seqs[at]);
    }
    return r < 0 ? err_up(r) : 0;
}

int task_list_walk(struct txn *txn, struct task_list list, uint64_t after_seq, table_each_seq each,
                   void *context)
{
    struct walk walk = {.after_seq = after_seq, .each = each, .context = context};
    struct key key;
    size_t prefix_len;
    enum table flat = flat_prefix(list, &key);
    int r = record_walk_seqs(txn, flat, &key, after_seq, visit, &walk);

    if (r < 0 || walk.is_stopped || after_seq == UINT64_MAX)
        return err_up(r);
    if (list.kind == TASKS_OF_WORKER)
        return err_up(walk_worker(txn, list.owner_seq, &walk));
    prefix_len = compact_key((uint8_t)list.kind, list.owner_seq, after_seq / BLOCK_SEQS, &key);
    return err_up(record_walk(txn, TABLE_TASK_BITMAP, &key, prefix_len, visit_bitmap, &walk));
}

static int store_seq(void *context, struct txn *txn, uint64_t seq)
{
    (void)txn;
    *(uint64_t *)context = seq;
    return 1;
}

int task_list_first(struct txn *txn, struct task_list list, uint64_t *out)
{
    *out = 0;
    return err_up(task_list_walk(txn, list, 0, store_seq, out));
}

/* ---- entries */

/* Where a task's entry is stored. */
struct entry {
    enum table table;
    struct key key;
    uint64_t other_bits; /* Of its bitmap. */
};

static int find_entry(struct txn *txn, struct task_list list, uint64_t seq, struct entry *out)
{
    struct bytes value;
    uint64_t bits = 0;
    int r;

    if (list.kind == TASKS_OF_WORKER) {
        out->table = TABLE_TASK_ON_WORKER;
        worker_key(list.owner_seq, seq, &out->key);
        r = txn_peek(txn, out->table, key_bytes(&out->key), &value);
    } else {
        out->table = TABLE_TASK_BITMAP;
        r = read_bitmap(txn, list, seq / BLOCK_SEQS, &out->key, &bits);
        if (r == 0 && !(bits & bit_of(seq)))
            r = TABLE_ABSENT;
    }
    out->other_bits = r == 0 ? bits & ~bit_of(seq) : 0;
    if (r > 0) {
        out->table = flat_key(list, seq, &out->key);
        r = txn_peek(txn, out->table, key_bytes(&out->key), &value);
    }
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int task_list_find(struct txn *txn, struct task_list list, uint64_t seq, enum table *out)
{
    struct entry entry;
    int r = find_entry(txn, list, seq, &entry);

    if (r == 0)
        *out = entry.table;
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

static int add_bit(struct txn *txn, struct task_list_writer *writer, struct task_list list,
                   uint64_t seq)
{
    const struct pending_bitmap added = {list, seq / BLOCK_SEQS, bit_of(seq)};

    for (size_t i = writer->count; i-- > 0;) {
        struct pending_bitmap *pending = &writer->pending[i];

        if (pending->list.kind == list.kind && pending->list.owner_seq == list.owner_seq &&
            pending->block == added.block) {
            pending->bits |= added.bits;
            return 0;
        }
    }
    writer->pending[writer->count++] = added;
    return writer->count < TASK_BITMAPS_PENDING ? 0 : err_up(task_lists_flush(txn, writer));
}

int task_list_add(struct txn *txn, struct task_list_writer *writer, struct task_list list,
                  uint64_t seq)
{
    enum table table = TABLE_TASK_ON_WORKER;
    struct key key;

    if (!writer->is_compact)
        table = flat_key(list, seq, &key);
    else if (list.kind == TASKS_OF_WORKER)
        worker_key(list.owner_seq, seq, &key);
    else
        return err_up(add_bit(txn, writer, list, seq));
    return err_up(record_mark(txn, table, &key));
}

int task_lists_flush(struct txn *txn, struct task_list_writer *writer)
{
    int r = 0;

    for (size_t i = 0; i < writer->count && r == 0; i++)
        r = set_bits(txn, &writer->pending[i]);
    writer->count = 0;
    return err_up(r);
}

static int remove_entry(struct txn *txn, struct task_list list, uint64_t seq, bool *out_was_compact)
{
    struct entry entry;
    int r = find_entry(txn, list, seq, &entry);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out_was_compact = task_list_is_compact(entry.table);
    return err_up(entry.other_bits ? record_put_seq(txn, entry.table, &entry.key, entry.other_bits)
                                   : record_drop(txn, entry.table, &entry.key));
}

int task_list_remove(struct txn *txn, struct task_list list, uint64_t seq)
{
    return err_up(remove_entry(txn, list, seq, &(bool){false}));
}

int task_list_move(struct txn *txn, struct task_list from, struct task_list to, uint64_t seq)
{
    struct task_list_writer writer = {0};
    int r = remove_entry(txn, from, seq, &writer.is_compact);

    if (r == 0)
        r = task_list_add(txn, &writer, to, seq);
    return err_up(r < 0 ? r : task_lists_flush(txn, &writer));
}
