/* Workers and their resource usage. */
#include <errno.h>

#include "server/api/ecs/references.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/api/volumes/policy.h"
#include "storage/record.h"

const struct record_table worker_table = {.id = TABLE_WORKER, &state__worker__descriptor};
const struct record_table worker_usage_table = {.id = TABLE_WORKER_USAGE,
                                                &state__worker_usage__descriptor};

int table_worker(struct txn *txn, uint64_t worker_seq, State__Worker **out)
{
    return table_get(txn, &worker_table, key_number(worker_seq), out);
}

int table_worker_in(ProtobufCAllocator *memory, struct txn *txn, uint64_t worker_seq,
                    State__Worker **out)
{
    struct key key;
    int r;

    key_seq(&key, worker_seq);
    r = record_get_in(memory, txn, TABLE_WORKER, &key, &state__worker__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_worker_seq(struct txn *txn, const char *worker_id, uint64_t *out)
{
    struct key key;
    int r;

    if (!key_id(&key, worker_id))
        return TABLE_ABSENT;
    r = record_get_seq(txn, TABLE_WORKER_ID, &key, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_worker_usage(struct txn *txn, uint64_t worker_seq, State__WorkerUsage **out)
{
    return table_get(txn, &worker_usage_table, key_number(worker_seq), out);
}

int table_workers(struct txn *txn, uint64_t cluster_seq, uint64_t after_seq, table_each_seq each,
                  void *context)
{
    struct key key;

    key_seq(&key, cluster_seq);
    return err_up(record_walk_seqs(txn, TABLE_WORKER_OF_CLUSTER, &key, after_seq, each, context));
}

int table_all_workers(struct txn *txn, uint64_t after_seq, table_each_seq each, void *context)
{
    struct key none = {0};

    return err_up(record_walk_seqs(txn, TABLE_WORKER, &none, after_seq, each, context));
}

int table_put_worker(struct txn *txn, const State__Worker *worker)
{
    int r = table_put_at(txn, &worker_table, key_number(worker->seq), worker);

    return err_up(r < 0 ? r : references_update(txn, REFERRER_WORKER, worker->seq));
}

int table_put_worker_usage(struct txn *txn, uint64_t worker_seq, const State__WorkerUsage *usage)
{
    return err_up(table_put_at(txn, &worker_usage_table, key_number(worker_seq), usage));
}

int table_add_worker(struct txn *txn, const State__Worker *worker, const State__WorkerUsage *usage)
{
    struct key key;
    int r = table_put_worker(txn, worker);

    if (r < 0)
        return err_up(r);
    r = table_put_worker_usage(txn, worker->seq, usage);
    if (r < 0)
        return err_up(r);
    must_do(key_id(&key, worker->id));
    r = record_put_seq(txn, TABLE_WORKER_ID, &key, worker->seq);
    if (r < 0)
        return err_up(r);
    key_seqs(&key, worker->cluster_seq, worker->seq);
    return err_up(record_mark(txn, TABLE_WORKER_OF_CLUSTER, &key));
}

int table_del_worker(struct txn *txn, const State__Worker *worker)
{
    struct key key;
    int r;

    key_seq(&key, worker->seq);
    r = record_drop(txn, TABLE_WORKER, &key);
    if (r == 0)
        r = record_drop(txn, TABLE_WORKER_USAGE, &key);
    if (r == 0)
        r = references_update(txn, REFERRER_WORKER, worker->seq);
    if (r < 0)
        return err_up(r);
    must_do(key_id(&key, worker->id));
    r = record_drop(txn, TABLE_WORKER_ID, &key);
    if (r < 0)
        return err_up(r);
    key_seqs(&key, worker->cluster_seq, worker->seq);
    return err_up(record_drop(txn, TABLE_WORKER_OF_CLUSTER, &key));
}

/* ---- searches */

struct search {
    const char *text;
    table_each_seq each;
    void *context;
};

static int each_record(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct search *search = context;

    if (!memmem(value.base, value.len, search->text, strlen(search->text)))
        return 0;
    return search->each(search->context, txn, be64_get(key.base));
}

int table_workers_containing(struct txn *txn, const char *text, table_each_seq each, void *context)
{
    return err_up(record_walk(txn, TABLE_WORKER, &(struct key){0}, 0, each_record,
                              &(struct search){text, each, context}));
}

static int is_daemon(struct txn *txn, uint64_t service_seq, bool *out)
{
    State__Service *service;
    int r = service_seq ? table_service(txn, service_seq, &service) : TABLE_ABSENT;

    *out = false;
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    *out = daemon_requested(service->spec);
    state__service__free_unpacked(service, NULL);
    return 0;
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    bool *is_idle = context;
    State__Task *task;
    int r = table_task(txn, seq, &task);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    r = is_daemon(txn, task->service_seq, is_idle);
    state__task__free_unpacked(task, NULL);
    return r < 0 ? err_up(r) : !*is_idle;
}

int worker_is_idle(struct txn *txn, const State__Worker *worker, bool *out)
{
    bool holds = false;
    int r;

    *out = true;
    r = table_tasks_of_worker(txn, worker->seq, 0, each_task, out);
    if (r == 0 && *out)
        r = policy_holds_on_worker(txn, worker, &holds);
    *out &= !holds;
    return err_up(r);
}
