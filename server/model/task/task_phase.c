#include "server/model/task/task_phase.h"

#define STATE(name) STATE__TASK_STATE__TASK_##name

enum { STOP = 1, DRAIN = 2, SILENT = 4, ABSENT = 8 };

/* clang-format off */
static const struct phase_row {
    const char *name;
    State__TaskState first, last;
    unsigned flags;
} phase_rows[TASK_PHASE_COUNT] = {
#define ROW(name, first, last, flags) [TASK_PHASE_##name] = {#name, STATE(first), STATE(last), flags}
    ROW(STARTING,        PROVISIONING, ACTIVATING,     0),
    ROW(STARTING_SILENT, PROVISIONING, ACTIVATING,     SILENT),
    ROW(RUNNING,         RUNNING,      RUNNING,        0),
    ROW(RUNNING_SILENT,  RUNNING,      RUNNING,        SILENT),
    ROW(ABSENT,          RUNNING,      RUNNING,        STOP | SILENT | ABSENT),
    ROW(DRAINING,        DEACTIVATING, DEACTIVATING,   STOP | DRAIN),
    ROW(DRAINING_SILENT, DEACTIVATING, DEACTIVATING,   STOP | DRAIN | SILENT),
    ROW(STOPPING,        PROVISIONING, DEPROVISIONING, STOP),
    ROW(STOPPING_SILENT, PROVISIONING, DEPROVISIONING, STOP | SILENT),
    ROW(STOPPED,         STOPPED,      STOPPED,        STOP),
#undef ROW
};
/* clang-format on */

static unsigned flags_of(const State__TaskStatus *status)
{
    return (status->desired_stopped ? STOP : 0) | (status->drain_until_ms ? DRAIN : 0) |
           (status->silent ? SILENT : 0) | (status->absent ? ABSENT : 0);
}

bool task_status_is_valid(const State__TaskStatus *status)
{
    const struct phase_row *row = &phase_rows[task_phase(status)];

    if (status->health_told && status->state < STATE(RUNNING))
        return false;
    return status->state >= row->first && status->state <= row->last &&
           flags_of(status) == row->flags;
}

const char *task_phase_name(enum task_phase phase)
{
    return phase_rows[phase].name;
}
