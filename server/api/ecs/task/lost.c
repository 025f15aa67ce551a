#include "server/api/ecs/task/lost.h"

#include <errno.h>
#include <sys/param.h>

#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/task/tied.h"
#include "server/api/state/tables.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/service_tags.h"
#include "server/model/task/task_phase.h"

/* ---- lists of seqs, in buffers */

static int append_task(void *seqs, struct txn *txn, uint64_t seq)
{
    (void)txn;
    buffer_append(seqs, &seq, sizeof seq);
    return 0;
}

static int append_deployment(void *seqs, const State__Deployment *deployment)
{
    buffer_append(seqs, &deployment->seq, sizeof deployment->seq);
    return 0;
}

static size_t seq_count(const struct buffer *seqs)
{
    return seqs->len / sizeof(uint64_t);
}

static uint64_t seq_at(const struct buffer *seqs, size_t index)
{
    return ((const uint64_t *)(const void *)seqs->base)[index];
}

/* ---- a worker is lost */

/* A deployment that already has this many absent or stopping tasks gets no event for a further
 * loss. Otherwise a zone's hundreds of workers would push all other events out of its history. */
enum { REPORTED_TASKS_MAX = 25 };

/* The state of one pass over a worker's tasks. */
struct loss {
    const State__Worker *worker;
    const char *reason;
    struct buffer services; /* struct service_loss */
    uint32_t in_grace;
};

struct service_loss {
    uint64_t seq;
    uint32_t count; /* Tasks that have become absent. */
};

typedef int task_visitor(struct apply *a, struct loss *loss, const struct task_pair *pair);

/* The seqs are collected first, because a task that stops leaves the worker's list. */
static int visit_tasks(struct apply *a, struct loss *loss, task_visitor *visit)
{
    scope(buffer_fini) struct buffer seqs = {0};
    int r = table_tasks_of_worker(a->txn, loss->worker->seq, 0, append_task, &seqs);

    for (size_t i = 0; i < seq_count(&seqs) && r == 0; i++) {
        struct task_pair pair = {0};

        r = task_load(a, seq_at(&seqs, i), &pair);
        if (r == 0)
            r = visit(a, loss, &pair);
    }
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static int give_up(struct apply *a, struct loss *loss, const struct task_pair *pair)
{
    return pair->task->lease_ms ? 0 : err_up(task_give_up(a, pair, loss->reason));
}

static bool is_in_grace(const struct apply *a, const State__Worker *worker)
{
    return worker->grace_ms != 0 && worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE &&
           a->now_ms < worker->silent_ms + worker->grace_ms;
}

static void count_absent(struct loss *loss, const State__Deployment *deployment)
{
    struct service_loss *services = (void *)loss->services.base;
    const struct service_loss first = {deployment->service_seq, 1};

    for (size_t i = 0; i < loss->services.len / sizeof *services; i++) {
        if (services[i].seq == first.seq) {
            services[i].count++;
            return;
        }
    }
    if (deployment->stopping_count < REPORTED_TASKS_MAX)
        buffer_append(&loss->services, &first, sizeof first);
}

static int mark_absent(struct apply *a, struct loss *loss, const struct task_pair *pair)
{
    State__TaskStatus after = *pair->status;
    struct loaded *loaded;
    int r = load_deployment(a, pair->task->service_seq, pair->task->deployment_seq, &loaded);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    after.absent = after.desired_stopped = true;
    after.stopping_ms = a->now_ms;
    after.stopped_reason = (char *)loss->reason;
    count_absent(loss, loaded->deployment);
    return err_up(task_mark_silent(a, pair, &after));
}

static int lose_standalone_task(struct apply *a, struct loss *loss, const struct task_pair *pair)
{
    const State__Worker *worker = loss->worker;
    State__TaskStatus after = *pair->status;

    if (!task_is_wanted(&after) || !is_in_grace(a, worker))
        return err_up(task_give_up(a, pair, worker->grace_ms ? worker->lost_reason : loss->reason));
    if (task_phase(&after) != TASK_PHASE_RUNNING)
        return 0;
    return err_up(task_mark_silent(a, pair, &after));
}

/* A task that has not started yet is worth no more than its replacement, so it has no grace. */
static int lose_wanted_task(struct apply *a, struct loss *loss, const struct task_pair *pair)
{
    struct loaded *service;
    uint64_t lost_after_ms;
    int r = load_service(a, pair->task->service_seq, &service);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    lost_after_ms = service_tags_of(service->service->spec).lost_after_ms;
    if (lost_after_ms == SERVICE_TAG_NEVER || a->now_ms < loss->worker->silent_ms + lost_after_ms)
        return 0;
    if (lost_after_ms == 0 && !pair->task->lease_ms && is_in_grace(a, loss->worker) &&
        pair->status->state == STATE__TASK_STATE__TASK_RUNNING)
        return err_up(mark_absent(a, loss, pair));
    return err_up(give_up(a, loss, pair));
}

static int lose_task(struct apply *a, struct loss *loss, const struct task_pair *pair)
{
    bool is_tied;
    int r;

    if (pair->task->service_seq == 0)
        return err_up(lose_standalone_task(a, loss, pair));
    if (task_is_absent(pair->status))
        return is_in_grace(a, loss->worker) ? 0 : err_up(give_up(a, loss, pair));
    r = tied_lose(a, pair, loss->worker, &is_tied);
    if (r < 0 || is_tied)
        return err_up(r);
    return err_up(task_is_wanted(pair->status) ? lose_wanted_task(a, loss, pair)
                                               : give_up(a, loss, pair));
}

static int add_loss_event(struct apply *a, const struct loss *loss, const struct service_loss *lost)
{
    struct loaded *service;
    int r = load_service(a, lost->seq, &service);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return err_up(service_add_event(
        a, service, "",
        apply_text(a, "(service %s) has lost contact with %u tasks on worker %s. %s.",
                   service->service->name, lost->count, loss->worker->name, loss->reason)));
}

int lost_tasks_update(struct apply *a, const State__Worker *worker, const char *reason)
{
    struct loss loss = {.worker = worker, .reason = reason};
    int r = visit_tasks(a, &loss, lose_task);
    const struct service_loss *services = (const void *)loss.services.base;

    for (size_t i = 0; i < loss.services.len / sizeof *services && r == 0; i++)
        r = add_loss_event(a, &loss, &services[i]);
    buffer_fini(&loss.services);
    return err_up(r);
}

int lost_tasks_give_up(struct apply *a, const State__Worker *worker, const char *reason)
{
    return err_up(visit_tasks(a, &(struct loss){.worker = worker, .reason = reason}, give_up));
}

static int count_in_grace(struct apply *a, struct loss *loss, const struct task_pair *pair)
{
    (void)a;
    loss->in_grace += pair->task->service_seq == 0;
    return 0;
}

int lost_tasks_in_grace(struct apply *a, const State__Worker *worker, uint32_t *out)
{
    struct loss loss = {.worker = worker};
    int r = worker->grace_ms ? visit_tasks(a, &loss, count_in_grace) : 0;

    *out = loss.in_grace;
    return err_up(r);
}

/* ---- it returns */

/* Tasks whose desired status is RUNNING. */
struct wanted {
    uint64_t in_service;
    uint64_t in_largest; /* In the deployment that has the most. */
};

/* Uses the record cache, since this command may have revived other tasks already. */
static int count_wanted(struct apply *a, uint64_t service_seq, struct wanted *out)
{
    scope(buffer_fini) struct buffer seqs = {0};
    int r = table_deployments(a->txn, service_seq, append_deployment, &seqs);

    *out = (struct wanted){0};
    for (size_t i = 0; i < seq_count(&seqs) && r == 0; i++) {
        struct loaded *loaded;
        uint64_t count;

        r = load_deployment(a, service_seq, seq_at(&seqs, i), &loaded);
        if (r != 0)
            break;
        count = (uint64_t)loaded->deployment->running_count + loaded->deployment->pending_count;
        out->in_service += count;
        out->in_largest = MAX(out->in_largest, count);
    }
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

/* As in the scheduler, the limit applies to each of the deployments that do not replace each
 * other. A daemon's task has no replacement. */
static int has_room(struct apply *a, const State__Service *service, bool *out)
{
    uint64_t limit = (uint64_t)service->desired_count * MAX(service->maximum_percent, 100) / 100;
    bool is_independent = service->shifting_deployment_seq || service_is_external(service->spec);
    struct wanted wanted;
    int r = count_wanted(a, service->seq, &wanted);

    *out = service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE &&
           (daemon_requested(service->spec) ||
            (is_independent ? wanted.in_largest : wanted.in_service) < limit);
    return err_up(r);
}

int lost_task_return(struct apply *a, const struct task_pair *pair, State__TaskStatus *after,
                     bool *out_must_stop)
{
    struct loaded *service;
    const State__Settings *settings;
    bool goes_on = false;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = load_service(a, pair->task->service_seq, &service);
    if (r == 0 && cluster_policies_of(settings).revives_tasks)
        r = has_room(a, service->service, &goes_on);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    after->absent = false;
    *out_must_stop = !goes_on;
    if (goes_on) {
        after->desired_stopped = false;
        after->stopping_ms = 0;
        after->stopped_reason = "";
        service->service->has_returned = true;
    } else {
        after->stop_code = STATE__STOP_CODE__STOP_SERVICE_SCHEDULER_INITIATED;
    }
    service->service->steady = false;
    return err_up(service_add_event(
        a, service, "",
        apply_text(a, "(service %s) (task %s) is back with its worker, %s.", service->service->name,
                   pair->task->id,
                   goes_on ? "and keeps running"
                   : !cluster_policies_of(settings).revives_tasks
                       ? "but is stopped, as on AWS"
                       : "but is stopped because maximumPercent allows no further task")));
}

/* The note that reports the steady state may have been planned before a task returned. */
int lost_tasks_settle(struct apply *a, struct loaded *service)
{
    struct wanted wanted;
    int r;

    if (!service->service->has_returned)
        return 0;
    r = count_wanted(a, service->seq, &wanted);
    if (r == 0 && wanted.in_largest <= service->service->desired_count) {
        service->service->has_returned = false;
        service->changed = true;
    }
    return err_up(r);
}
