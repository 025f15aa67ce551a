/* Tasks: their statuses, and the indexes by id and by stop time. The rest is in layout/. */
#include <errno.h>

#include "server/api/ecs/references.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/layout/records.h"
#include "server/api/state/tables_write.h"
#include "server/base/err.h"
#include "server/model/task/short_id.h"
#include "server/model/task/task_phase.h"
#include "storage/record.h"

const struct record_table task_status_table = {.id = TABLE_TASK_STATUS,
                                               &state__task_status__descriptor};

static struct task_list cluster_list(uint64_t cluster_seq, bool desired_stopped)
{
    return (struct task_list){desired_stopped ? TASKS_DESIRED_STOPPED : TASKS_DESIRED_RUNNING,
                              cluster_seq};
}

int table_task_status(struct txn *txn, uint64_t task_seq, State__TaskStatus **out)
{
    struct key key;
    int r;

    key_seq(&key, task_seq);
    r = record_get(txn, TABLE_TASK_STATUS, &key, &state__task_status__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_task_status_in(ProtobufCAllocator *memory, struct txn *txn, uint64_t task_seq,
                         State__TaskStatus **out)
{
    struct key key;
    int r;

    key_seq(&key, task_seq);
    r = record_get_in(memory, txn, TABLE_TASK_STATUS, &key, &state__task_status__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_task_seq(struct txn *txn, const char *task_id, uint64_t *out)
{
    struct key key;
    int r;

    if (!key_id(&key, task_id))
        return TABLE_ABSENT;
    r = record_get_seq(txn, TABLE_TASK_ID, &key, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct prefix_search {
    int odd_digit; /* The prefix's last hex digit if its length is odd, else -1. */
    size_t whole_bytes;
    size_t count;
    uint64_t seq;
};

static int each_prefix_match(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct prefix_search *prefix_search = context;

    (void)txn;
    if (key.len != KEY_ID_BYTES || value.len != sizeof(uint64_t))
        return err_new(-EUCLEAN);
    if (prefix_search->odd_digit >= 0 &&
        ((const uint8_t *)key.base)[prefix_search->whole_bytes] >> 4 != prefix_search->odd_digit)
        return 0;
    prefix_search->seq = be64_get(value.base);
    return ++prefix_search->count > 1;
}

int table_task_seq_by_prefix(struct txn *txn, const char *prefix, uint64_t *out)
{
    size_t len = strlen(prefix);
    struct prefix_search prefix_search = {.odd_digit = -1, .whole_bytes = len / 2};
    struct key key = {0};
    int r;

    if (len == 0 || len > (size_t)2 * KEY_ID_BYTES)
        return TABLE_ABSENT;
    for (size_t i = 0; i < len; i++) {
        int digit = key_hex_digit(prefix[i]);

        if (digit < 0)
            return TABLE_ABSENT;
        if (i % 2)
            key.at[key.len - 1] |= (uint8_t)digit;
        else
            key_add_byte(&key, (uint8_t)(digit << 4));
        prefix_search.odd_digit = i % 2 ? -1 : digit;
    }
    r = record_walk(txn, TABLE_TASK_ID, &key, prefix_search.whole_bytes, each_prefix_match,
                    &prefix_search);
    if (r < 0)
        return err_up(r);
    if (prefix_search.count != 1)
        return prefix_search.count ? TABLE_SEVERAL : TABLE_ABSENT;
    *out = prefix_search.seq;
    return 0;
}

struct suffix_search {
    const char *suffix;
    size_t len, count;
    uint64_t seq;
};

static int each_suffix_match(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct suffix_search *search = context;

    (void)txn;
    if (key.len != KEY_ID_BYTES || value.len != sizeof(uint64_t))
        return err_new(-EUCLEAN);
    for (size_t i = 0; i < search->len; i++) {
        uint8_t byte = ((const uint8_t *)key.base)[KEY_ID_BYTES - 1 - i / 2];

        if ((i % 2 ? byte >> 4 : byte & 0xf) != key_hex_digit(search->suffix[search->len - 1 - i]))
            return 0;
    }
    search->seq = be64_get(value.base);
    return ++search->count > 1;
}

int table_task_seq_by_short_id(struct txn *txn, const char *typed, uint64_t *out)
{
    struct suffix_search search = {.suffix = typed, .len = strspn(typed, "0123456789abcdef")};
    struct key key = {0};
    int r = table_task_seq_by_prefix(txn, typed, out);

    if (r != TABLE_ABSENT || typed[search.len] || search.len < SHORT_ID_CHARS ||
        search.len >= (size_t)2 * KEY_ID_BYTES)
        return r < 0 ? err_up(r) : r;
    r = record_walk(txn, TABLE_TASK_ID, &key, 0, each_suffix_match, &search);
    if (r < 0)
        return err_up(r);
    if (search.count != 1)
        return search.count ? TABLE_SEVERAL : TABLE_ABSENT;
    *out = search.seq;
    return 0;
}

int table_tasks_of_cluster(struct txn *txn, uint64_t cluster_seq, bool desired_stopped,
                           uint64_t after_seq, table_each_seq each, void *context)
{
    return err_up(
        task_list_walk(txn, cluster_list(cluster_seq, desired_stopped), after_seq, each, context));
}

int table_tasks_of_service(struct txn *txn, uint64_t service_seq, uint64_t after_seq,
                           table_each_seq each, void *context)
{
    const struct task_list list = {TASKS_OF_SERVICE, service_seq};

    return err_up(task_list_walk(txn, list, after_seq, each, context));
}

int table_tasks_of_worker(struct txn *txn, uint64_t worker_seq, uint64_t after_seq,
                          table_each_seq each, void *context)
{
    const struct task_list list = {TASKS_OF_WORKER, worker_seq};

    return err_up(task_list_walk(txn, list, after_seq, each, context));
}

int table_all_tasks(struct txn *txn, uint64_t after_seq, table_each_seq each, void *context)
{
    struct key none = {0};

    return err_up(record_walk_seqs(txn, TABLE_TASK, &none, after_seq, each, context));
}

struct stopped_walk {
    uint64_t before_ms;
    table_each_seq each;
    void *context;
};

static int each_stopped(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct stopped_walk *walk = context;

    (void)value;
    if (key.len != 16)
        return err_new(-EUCLEAN);
    if (be64_get(key.base) >= walk->before_ms)
        return 1;
    return walk->each(walk->context, txn, be64_get((const uint8_t *)key.base + 8));
}

int table_tasks_stopped(struct txn *txn, uint64_t before_ms, table_each_seq each, void *context)
{
    struct stopped_walk walk = {before_ms, each, context};
    struct key first = {0};

    return err_up(record_walk(txn, TABLE_TASK_STOPPED, &first, 0, each_stopped, &walk));
}

static int put_status(struct txn *txn, uint64_t task_seq, const State__TaskStatus *status)
{
    struct key key;

    key_seq(&key, task_seq);
    return err_up(record_put(txn, TABLE_TASK_STATUS, &key, &status->base));
}

static int update_references(struct txn *txn, const State__Task *task)
{
    return task->service_seq || !task->attachment
               ? 0
               : err_up(references_update(txn, REFERRER_TASK, task->seq));
}

int table_add_task(struct txn *txn, struct task_writer *writer, const State__Task *task,
                   const State__TaskStatus *status)
{
    struct key key;
    int r = task_record_write(txn, writer, task, status);

    must(status->state != STATE__TASK_STATE__TASK_STOPPED);
    must_do(key_id(&key, task->id));
    if (r == 0)
        r = record_put_seq(txn, TABLE_TASK_ID, &key, task->seq);
    if (r == 0)
        r = put_status(txn, task->seq, status);
    return err_up(r < 0 ? r : update_references(txn, task));
}

static int reindex_stopped(struct txn *txn, const State__Task *task,
                           const State__TaskStatus *before, uint64_t stopped_ms)
{
    struct task_list lists[TASK_LISTS_MAX];
    size_t count = task_lists_of(task, before, lists);
    struct key key;
    int r = 0;

    for (size_t i = 0; i < count && r == 0; i++)
        if (lists[i].kind == TASKS_OF_WORKER)
            r = task_list_remove(txn, lists[i], task->seq);
    if (r == 0)
        r = update_references(txn, task);
    key_seqs(&key, stopped_ms, task->seq);
    return err_up(r < 0 ? r : record_mark(txn, TABLE_TASK_STOPPED, &key));
}

int table_put_task_status(struct txn *txn, const State__Task *task, const State__TaskStatus *before,
                          const State__TaskStatus *status)
{
    bool was_stopped = before->state == STATE__TASK_STATE__TASK_STOPPED;
    int r = put_status(txn, task->seq, status);

    must(!was_stopped); /* A STOPPED task never changes. */
    if (r == 0 && task_is_wanted(before) != task_is_wanted(status))
        r = task_list_move(txn, cluster_list(task->cluster_seq, !task_is_wanted(before)),
                           cluster_list(task->cluster_seq, !task_is_wanted(status)), task->seq);
    if (r == 0 && status->state == STATE__TASK_STATE__TASK_STOPPED)
        r = reindex_stopped(txn, task, before, status->stopped_ms);
    return err_up(r);
}

int table_del_task(struct txn *txn, const State__Task *task, const State__TaskStatus *status)
{
    struct task_list lists[TASK_LISTS_MAX];
    size_t count = task_lists_of(task, status, lists);
    struct key key;
    int r;

    must(status->state == STATE__TASK_STATE__TASK_STOPPED);
    key_seqs(&key, status->stopped_ms, task->seq);
    r = record_drop(txn, TABLE_TASK_STOPPED, &key);
    key_seq(&key, task->seq);
    if (r == 0)
        r = task_record_remove(txn, task->seq);
    if (r == 0)
        r = record_drop(txn, TABLE_TASK_STATUS, &key);
    must_do(key_id(&key, task->id));
    if (r == 0)
        r = record_drop(txn, TABLE_TASK_ID, &key);
    for (size_t i = 0; i < count && r == 0; i++)
        r = task_list_remove(txn, lists[i], task->seq);
    return err_up(r);
}
