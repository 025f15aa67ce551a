/* Checks every change of a task against the table in server/model/task/task_phase.h. Scans of the
 * tables would miss the phases that a task has only briefly. */
#include <stdio.h>

#include "server/api/state/tables_write.h"
#include "server/base/must.h"
#include "server/model/task/task_phase.h"

#define TO(phase) (1u << TASK_PHASE_##phase)

/* A task may also stay in its phase, or become STOPPED. */
static const unsigned next_phases[TASK_PHASE_COUNT] = {
    [TASK_PHASE_STARTING] = TO(STARTING_SILENT) | TO(RUNNING) | TO(STOPPING),
    [TASK_PHASE_STARTING_SILENT] = TO(STARTING) | TO(RUNNING) | TO(STOPPING) | TO(STOPPING_SILENT),
    [TASK_PHASE_RUNNING] = TO(RUNNING_SILENT) | TO(ABSENT) | TO(DRAINING) | TO(STOPPING),
    [TASK_PHASE_RUNNING_SILENT] =
        TO(RUNNING) | TO(ABSENT) | TO(DRAINING_SILENT) | TO(STOPPING) | TO(STOPPING_SILENT),
    [TASK_PHASE_ABSENT] = TO(RUNNING) | TO(STOPPING),
    [TASK_PHASE_DRAINING] = TO(DRAINING_SILENT) | TO(STOPPING),
    [TASK_PHASE_DRAINING_SILENT] = TO(DRAINING) | TO(STOPPING) | TO(STOPPING_SILENT),
    [TASK_PHASE_STOPPING] = TO(STOPPING_SILENT),
    [TASK_PHASE_STOPPING_SILENT] = TO(STOPPING),
};

/* NOLINTBEGIN(bugprone-reserved-identifier) */
__typeof__(table_put_task_status) __wrap_table_put_task_status, __real_table_put_task_status;

int __wrap_table_put_task_status(struct txn *txn, const State__Task *task,
                                 const State__TaskStatus *before, const State__TaskStatus *status)
{
    const enum task_phase from = task_phase(before), to = task_phase(status);
    const bool may_move = to == from || to == TASK_PHASE_STOPPED || next_phases[from] & 1u << to;

    if (!may_move)
        fprintf(stderr, "task %s moves from %s to %s\n", task->id, task_phase_name(from),
                task_phase_name(to));
    must(may_move);
    must(task_status_is_valid(status));
    must_imply(before->leaving, status->leaving);
    return __real_table_put_task_status(txn, task, before, status);
}
/* NOLINTEND(bugprone-reserved-identifier) */
