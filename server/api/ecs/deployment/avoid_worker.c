/*
 * Tracks workers on which a deployment's tasks keep failing.
 *
 * A machine with a full disk or a broken runtime fails every task it gets. It therefore has the
 * fewest tasks, and would get the next one too. So a deployment records its recent failures by
 * worker, and the scheduler avoids a worker with many of them for a while. This is per deployment,
 * because another revision may work fine there.
 */
#include <errno.h>
#include <string.h>

#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/base/mem.h"
#include "server/model/task/cluster_policies.h"

enum {
    FAILURES_TO_AVOID = 3, /* Number of failures after which a worker is avoided. */
    FAILURES_WITHIN_MS = 5 * 60 * 1000,
    AVOIDED_MS = 5 * 60 * 1000, /* How long a worker is avoided after its last failure. */
    WORKERS_MAX = 16,
};

static void free_worker(State__FailingWorker *worker)
{
    state__failing_worker__free_unpacked(worker, NULL);
}

static State__FailingWorker *remove_entry(State__Deployment *deployment, size_t at)
{
    State__FailingWorker **all = deployment->failing_workers;
    State__FailingWorker *taken = all[at];

    memmove(all + at, all + at + 1, (--deployment->n_failing_workers - at) * sizeof *all);
    return taken;
}

static State__FailingWorker *new_worker(uint64_t seq)
{
    State__FailingWorker *worker = mem_new(State__FailingWorker);

    state__failing_worker__init(worker);
    worker->worker_seq = seq;
    return worker;
}

/* Find or create the worker's entry and move it to the end of the list, where the newest is. */
static State__FailingWorker *move_to_newest(State__Deployment *deployment, uint64_t worker_seq)
{
    State__FailingWorker *worker = NULL;
    size_t count;

    for (size_t i = 0; i < deployment->n_failing_workers && !worker; i++)
        if (deployment->failing_workers[i]->worker_seq == worker_seq)
            worker = remove_entry(deployment, i);
    if (!worker)
        worker = new_worker(worker_seq);
    while (deployment->n_failing_workers >= WORKERS_MAX)
        free_worker(remove_entry(deployment, 0));
    count = ++deployment->n_failing_workers;
    deployment->failing_workers =
        mem_resize(deployment->failing_workers, count, sizeof *deployment->failing_workers);
    deployment->failing_workers[count - 1] = worker;
    return worker;
}

static void add_failure(State__FailingWorker *worker, uint64_t now_ms)
{
    if (worker->n_failed_ms >= FAILURES_TO_AVOID)
        memmove(worker->failed_ms, worker->failed_ms + 1,
                --worker->n_failed_ms * sizeof *worker->failed_ms);
    worker->failed_ms =
        mem_resize(worker->failed_ms, worker->n_failed_ms + 1, sizeof *worker->failed_ms);
    worker->failed_ms[worker->n_failed_ms++] = now_ms;
}

static bool keeps_failing(const State__FailingWorker *worker, uint64_t now_ms)
{
    return worker->n_failed_ms >= FAILURES_TO_AVOID &&
           worker->failed_ms[0] + FAILURES_WITHIN_MS >= now_ms;
}

static int report_avoided(struct apply *a, struct loaded *service, uint64_t worker_seq)
{
    scope(text_free) char *text = NULL;
    const State__Worker *worker;
    int r = read_worker(a, worker_seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    text = mem_format("(service %s) avoids (container-instance %s) for %d minutes: %d tasks failed "
                      "there.",
                      service->service->name, worker->id, AVOIDED_MS / 60000, FAILURES_TO_AVOID);
    return err_up(service_add_event(a, service, "", text));
}

int deployment_avoid(struct apply *a, const State__Task *task)
{
    struct loaded *service, *deployment;
    State__FailingWorker *worker;
    const State__Settings *settings;
    bool was_avoided;
    int r = load_deployment(a, task->service_seq, task->deployment_seq, &deployment);

    if (r == 0)
        r = apply_settings(a, &settings);
    if (r == 0)
        r = load_service(a, task->service_seq, &service);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (daemon_requested(service->service->spec)) /* A daemon's tasks cannot run elsewhere. */
        return 0;
    if (!cluster_policies_of(settings).avoids_workers)
        return 0;
    worker = move_to_newest(deployment->deployment, task->worker_seq);
    add_failure(worker, a->now_ms);
    deployment->changed = true;
    if (!keeps_failing(worker, a->now_ms))
        return 0;
    was_avoided = a->now_ms < worker->avoided_until_ms;
    worker->avoided_until_ms = a->now_ms + AVOIDED_MS;
    if (was_avoided ||
        deployment->deployment->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_FAILED)
        return 0; /* A failed deployment starts no more tasks. */
    return err_up(report_avoided(a, service, task->worker_seq));
}

void deployment_clear_avoided(State__Deployment *deployment)
{
    for (size_t i = 0; i < deployment->n_failing_workers; i++)
        free_worker(deployment->failing_workers[i]);
    free(deployment->failing_workers);
    deployment->failing_workers = NULL;
    deployment->n_failing_workers = 0;
}
