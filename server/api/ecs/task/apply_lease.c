/* ExpireLeases: exclusive tasks whose leases have run out become STOPPED (docs/dev/leases.md). */
#include <errno.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/task/apply.h"
#include "server/model/task/interruption.h"

static int add_expiry_event(struct apply *a, const State__Task *task, const char *reason)
{
    struct loaded *service;
    int r = load_service(a, task->service_seq, &service);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return err_up(service_add_event(a, service, "",
                                    apply_text(a, "(service %s) (task %s) stopped: %s",
                                               service->service->name, task->id, reason)));
}

static int expire_task(struct apply *a, const struct task_pair *pair)
{
    const char *reason = apply_text(
        a,
        LEASE_EXPIRED_PREFIX "its worker could reach no manager to renew the task's lease of "
                             "%u s, so the task was killed (cais:exclusive).",
        pair->task->lease_ms / 1000);
    int r = task_give_up(a, pair, reason);

    return err_up(r < 0 ? r : add_expiry_event(a, pair->task, reason));
}

int apply_expire_leases(struct apply *a, const void *message)
{
    const Command__ExpireLeases *body = message;

    for (size_t i = 0; i < body->n_task_seqs; i++) {
        struct task_pair pair = {0};
        int r = task_load(a, body->task_seqs[i], &pair);

        if (r == 0 && pair.task->lease_ms && pair.status->state != STATE__TASK_STATE__TASK_STOPPED)
            r = expire_task(a, &pair);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}
