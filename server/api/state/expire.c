/* Expire: deletes the records of things that have ended, in small batches. */
#include <errno.h>

#include "server/api/ecs/task/apply.h"
#include "server/api/operator/api.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/quota.h"
#include "server/api/state/tables_write.h"
#include "server/api/volumes/apply.h"

enum {
    EXPIRE_MAX = 1000, /* Tasks, and tokens, per command. Keeps the turn short. */
};

struct due {
    uint64_t seqs[EXPIRE_MAX];
    size_t count;
    size_t limit;
    bool more;
};

static int each_due(void *context, struct txn *txn, uint64_t seq)
{
    struct due *due = context;

    (void)txn;
    due->more = due->count == due->limit;
    if (due->more)
        return 1;
    due->seqs[due->count++] = seq;
    return 0;
}

static int expire_task(struct apply *a, uint64_t seq)
{
    struct task_pair pair = {0};
    int r = task_load(a, seq, &pair);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    r = table_del_task(a->txn, pair.task, pair.status);
    if (r < 0)
        return err_up(r);
    apply_changed(a, CHANGE_TASK_GONE, seq);
    return 0;
}

/* ---- deregistered workers */

struct worker_batch {
    uint64_t seqs[EXPIRE_MAX];
    size_t count;
    size_t limit;
    bool more;
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct worker_batch *batch = context;

    (void)txn;
    batch->more = batch->count == batch->limit;
    if (batch->more)
        return 1;
    batch->seqs[batch->count++] = seq;
    return 0;
}

/* Delete a deregistered worker. Its record is kept while its agent is connected, because the agent
 * would register again, and while it has volumes, because services may wait for them. If the
 * operator removed the worker, it is kept permanently, because its key must stay revoked. */
static int expire_inactive(struct apply *a, const State__Worker *worker)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    bool has_volumes;
    int r = table_worker_usage(a->txn, worker->seq, &usage);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (usage->connected || usage->running_tasks + usage->pending_tasks > 0)
        return 0;
    r = volumes_release_worker(a, worker, &has_volumes);
    if (r < 0 || has_volumes || worker->removed_ms != 0)
        return err_up(r);
    apply_changed(a, CHANGE_WORKER, worker->seq);
    return err_up(table_del_worker(a->txn, worker));
}

static int expire_worker(struct apply *a, uint64_t seq, uint64_t before_ms)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(a->txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE ||
        (worker->removed_ms == 0 && worker->deregistered_ms >= before_ms))
        return 0;
    return err_up(expire_inactive(a, worker));
}

static int expire_workers(struct apply *a, const Command__Expire *body, size_t limit)
{
    struct worker_batch batch = {.limit = limit};
    int r = table_all_workers(a->txn, body->after_worker_seq, each_worker, &batch);

    for (size_t i = 0; i < batch.count && r == 0; i++)
        r = expire_worker(a, batch.seqs[i], body->stopped_before_ms);
    if (r == 0 && batch.more && batch.count > 0)
        a->result->seq = batch.seqs[batch.count - 1];
    return err_up(r);
}

/* This reads every secret, so while tasks are due it is left to the last command in the series. */
static int expire_secrets(struct apply *a, const struct due *due)
{
    return due->more && !apply_is_before(a, LEVEL_QUOTAS) ? 0
                                                          : err_up(secrets_expire(a, due->limit));
}

int apply_expire(struct apply *a, const void *message)
{
    const Command__Expire *body = message;
    struct due due = {.limit = body->limit < EXPIRE_MAX ? body->limit : EXPIRE_MAX};
    int r = table_tasks_stopped(a->txn, body->stopped_before_ms, each_due, &due);

    for (size_t i = 0; i < due.count && r == 0; i++)
        r = expire_task(a, due.seqs[i]);
    if (r == 0)
        r = table_del_tokens(a->txn, body->tokens_before_ms, (uint32_t)due.limit);
    if (r == 0)
        r = join_tokens_expire(a, body->tokens_before_ms, (uint32_t)due.limit);
    if (r == 0)
        r = expire_secrets(a, &due);
    if (r == 0)
        r = volumes_expire(a);
    if (r == 0)
        r = expire_workers(a, body, due.limit);
    a->result->goes_on = due.more;
    return err_up(r);
}
