/* MoveTasks: marks tasks for replacement on other workers. */
#include "server/api/ecs/api.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/elbv2/task_targets.h"
#include "server/model/task/task_phase.h"

/* Mark one task, unless it is stopping or belongs to another service. */
static int move_one(struct apply *a, uint64_t service_seq, uint64_t task_seq)
{
    struct task_pair pair = {0};
    State__TaskStatus after;
    int r = task_load(a, task_seq, &pair);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    after = *pair.status;
    if (pair.task->service_seq != service_seq || !task_is_wanted(&after) || after.leaving)
        return 0;
    after.leaving = true;
    apply_result_task(a, pair.task->id);
    r = task_evaluate_health(a, &pair, &after); /* Its grace period may have ended by now. */
    return r < 0 ? err_up(r) : err_up(task_change(a, &pair, &after, false));
}

int apply_move_tasks(struct apply *a, const void *message)
{
    const Command__MoveTasks *body = message;
    struct loaded *service;
    int r = load_service(a, body->service_seq, &service);

    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND, "Service not found.");
    for (size_t i = 0; i < body->n_task_seqs && r == 0; i++)
        r = move_one(a, body->service_seq, body->task_seqs[i]);
    text_cut(body->reason, TEXT_REASON_BYTES);
    if (r == 0 && a->result->n_task_ids > 0 && *body->reason)
        r = service_add_event(a, service, body->event_id, body->reason);
    if (r == 0 && a->result->n_task_ids > 0)
        r = service_leave_steady_state(a, body->service_seq);
    return err_up(r);
}
