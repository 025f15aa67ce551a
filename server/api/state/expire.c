/* Expire: forgetting what has ended, in small steps. */
#include <errno.h>

#include "server/api/operator/api.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/quota.h"
#include "server/api/state/tables_write.h"

enum {
    EXPIRE_MAX = 1000, /* Tasks, and tokens, of one command: keeps the turn short. */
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

static int forget(struct apply *a, uint64_t seq)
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

/* ---- workers that were deregistered */

struct look {
    uint64_t seqs[EXPIRE_MAX];
    size_t count;
    size_t limit;
    bool more;
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct look *look = context;

    (void)txn;
    look->more = look->count == look->limit;
    if (look->more)
        return 1;
    look->seqs[look->count++] = seq;
    return 0;
}

/* Forget a worker that was deregistered. Its record is kept while its agent calls, since that would
 * register it anew; and for good if the operator has removed it, since its key must stay refused.
 */
static int forget_worker(struct apply *a, uint64_t seq, uint64_t before_ms)
{
    State__Worker *worker = NULL;
    State__WorkerUsage *usage = NULL;
    int r = table_worker(a->txn, seq, &worker);

    if (r == 0 && worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE &&
        worker->removed_ms == 0 && worker->deregistered_ms < before_ms) {
        r = table_worker_usage(a->txn, seq, &usage);
        if (r == 0 && !usage->connected && usage->running_tasks + usage->pending_tasks == 0) {
            apply_changed(a, CHANGE_WORKER, seq);
            r = table_del_worker(a->txn, worker);
        }
    }
    state__worker__free_unpacked(worker, NULL);
    state__worker_usage__free_unpacked(usage, NULL);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static int forget_workers(struct apply *a, const Command__Expire *body, size_t limit)
{
    struct look look = {.limit = limit};
    int r = table_all_workers(a->txn, body->after_worker_seq, each_worker, &look);

    for (size_t i = 0; i < look.count && r == 0; i++)
        r = forget_worker(a, look.seqs[i], body->stopped_before_ms);
    if (r == 0 && look.more && look.count > 0)
        a->result->seq = look.seqs[look.count - 1];
    return err_up(r);
}

/* This reads every secret, so it is left to the last of the commands that follow each other while
 * tasks are due. */
static int forget_secrets(struct apply *a, const struct due *due)
{
    uint32_t level = 0;
    int r = due->more ? apply_level(a, &level) : 0;

    return err_up(r < 0 || level >= LEVEL_QUOTAS ? r : secrets_forget(a, due->limit));
}

int apply_expire(struct apply *a, const void *message)
{
    const Command__Expire *body = message;
    struct due due = {.limit = body->limit < EXPIRE_MAX ? body->limit : EXPIRE_MAX};
    int r = table_tasks_stopped(a->txn, body->stopped_before_ms, each_due, &due);

    for (size_t i = 0; i < due.count && r == 0; i++)
        r = forget(a, due.seqs[i]);
    if (r == 0)
        r = table_del_tokens(a->txn, body->tokens_before_ms, (uint32_t)due.limit);
    if (r == 0)
        r = join_tokens_forget(a, body->tokens_before_ms, (uint32_t)due.limit);
    if (r == 0)
        r = forget_secrets(a, &due);
    if (r == 0)
        r = forget_workers(a, body, due.limit);
    a->result->goes_on = due.more;
    return err_up(r);
}
