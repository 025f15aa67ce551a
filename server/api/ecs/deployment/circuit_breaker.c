/*
 * How failed tasks affect their deployment: a back-off before new ones start, and the deployment
 * circuit breaker.
 *
 * Starts are delayed when tasks stop without having been RUNNING, and the delay doubles each time.
 * Until a task of the deployment has been healthy, the breaker counts every task that exits too
 * soon; after that, only those whose health checks fail. During a rollback it counts nothing,
 * because there is nothing better to return to.
 */
#include <errno.h>

#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/deployment/breaker_limits.h"

/* ---- failures */

static void apply_back_off(const struct apply *a, State__Deployment *deployment,
                           enum task_failure failure)
{
    switch (failure) {
    case FAILURE_START:
        deployment->consecutive_failures++;
        deployment->start_after_ms =
            a->now_ms + breaker_back_off_ms(deployment->consecutive_failures);
        break;
    /* The task did run, so the delay does not grow; it only keeps tasks from restarting in a tight
     * loop. */
    case FAILURE_SOON:
        deployment->start_after_ms = a->now_ms + BACK_OFF_FIRST_MS;
        break;
    case FAILURE_HEALTH:
        break;
    case FAILURE_LATE:
        deployment->consecutive_failures = 0;
        deployment->start_after_ms = 0;
        break;
    }
}

static bool counts_for_breaker(const State__Deployment *deployment, enum task_failure failure)
{
    if (failure == FAILURE_HEALTH)
        return true;
    return !deployment->proven && failure != FAILURE_LATE;
}

static int count_failure(struct apply *a, struct loaded *service, State__Deployment *deployment)
{
    uint32_t threshold = breaker_threshold(service->service);
    const struct rollout_failure failure = {
        .cause = "ECS deployment circuit breaker",
        .what = "tasks failed to start",
        .roll_back = breaker_rolls_back(service->service),
    };
    bool triggered = ++deployment->breaker_failures >= threshold;
    int r = record_breaker(a, deployment, threshold, triggered);

    return r < 0 || !triggered ? err_up(r) : err_up(rollout_fail(a, service, &failure));
}

int deployment_failure(struct apply *a, const State__Task *task, enum task_failure failure)
{
    struct loaded *service, *deployment;
    int r = load_deployment(a, task->service_seq, task->deployment_seq, &deployment);

    if (r == 0)
        r = load_service(a, task->service_seq, &service);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    deployment->changed = true;
    deployment->deployment->failed_tasks++;
    apply_back_off(a, deployment->deployment, failure);
    if (!counts_for_breaker(deployment->deployment, failure) ||
        !breaker_watches(service->service, deployment->deployment))
        return 0;
    return err_up(count_failure(a, service, deployment->deployment));
}

int deployment_failing(struct apply *a, const State__Task *task)
{
    uint64_t after_ms = a->now_ms + BACK_OFF_FIRST_MS;
    struct loaded *deployment;
    int r = load_deployment(a, task->service_seq, task->deployment_seq, &deployment);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (deployment->deployment->start_after_ms < after_ms) {
        deployment->deployment->start_after_ms = after_ms;
        deployment->changed = true;
    }
    return 0;
}

/* ---- recovery */

void deployment_reset_backoff(State__Deployment *deployment)
{
    deployment->consecutive_failures = 0;
    deployment->start_after_ms = 0;
}

int deployment_healthy(struct apply *a, const struct loaded *service, uint64_t deployment_seq)
{
    State__Deployment *record;
    struct loaded *deployment;
    int r = load_deployment(a, service->seq, deployment_seq, &deployment);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    record = deployment->deployment;
    deployment->changed = true;
    deployment_reset_backoff(record);
    record->failed_tasks = 0;
    record->proven = true;
    if (!breaker_watches(service->service, record) || !breaker_resets(service->service))
        return 0;
    record->breaker_failures = 0;
    return err_up(record_breaker(a, record, breaker_threshold(service->service), false));
}
