/*
 * A task's phase: what its state and the flags of state.TaskStatus mean together. Apply writes the
 * fields. Readers use task_phase() or the predicates below.
 *
 *   phase            state               flags                  next, besides STOPPED
 *   STARTING         before RUNNING      -                      STARTING_SILENT, RUNNING, STOPPING
 *   STARTING_SILENT  before RUNNING      silent                 STARTING, RUNNING, STOPPING*
 *   RUNNING          RUNNING             -                      RUNNING_SILENT, ABSENT, DRAINING,
 *                                                               STOPPING
 *   RUNNING_SILENT   RUNNING             silent                 RUNNING, ABSENT, DRAINING_SILENT,
 *                                                               STOPPING*
 *   ABSENT           RUNNING             stop, silent, absent   RUNNING, STOPPING
 *   DRAINING         DEACTIVATING        stop, drain            DRAINING_SILENT, STOPPING
 *   DRAINING_SILENT  DEACTIVATING        stop, drain, silent    DRAINING, STOPPING*
 *   STOPPING         any but STOPPED     stop                   STOPPING_SILENT
 *   STOPPING_SILENT  any but STOPPED     stop, silent           STOPPING
 *   STOPPED          STOPPED             stop                   none
 *
 * "stop" is desired_stopped, "drain" is a drain_until_ms other than 0, and STOPPING* is both
 * STOPPING and STOPPING_SILENT. A task begins as STARTING, and these events move it:
 *
 *   - Its worker's report advances the state, and ends the silence.
 *   - A request to stop it leads to DRAINING if it has targets to drain, or else to STOPPING. The
 *     end of the drain leads to STOPPING. Neither ends the silence.
 *   - The loss of its worker makes it silent, ABSENT or STOPPED (server/api/ecs/task/lost.h).
 * ABSENT is the only phase from which its desired status can become RUNNING again.
 *
 * Two flags are marks, which do not affect the phase and outlast it. `leaving` is set while the
 * task is wanted, and is never cleared. `health_told` changes while the task has targets, so it is
 * not set before the state RUNNING.
 *
 * The verifier refuses all other combinations, also in a backup, so a row can only be narrowed
 * together with a migration. The simulator checks each transition (tests/sim/task_phases.c).
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"

enum task_phase {
    TASK_PHASE_STARTING,
    TASK_PHASE_STARTING_SILENT,
    TASK_PHASE_RUNNING,
    TASK_PHASE_RUNNING_SILENT,
    TASK_PHASE_ABSENT,
    TASK_PHASE_DRAINING,
    TASK_PHASE_DRAINING_SILENT,
    TASK_PHASE_STOPPING,
    TASK_PHASE_STOPPING_SILENT,
    TASK_PHASE_STOPPED,
};

enum { TASK_PHASE_COUNT = TASK_PHASE_STOPPED + 1 };

/* Derive the phase. An invalid status has one too, so that no reader needs a case for it. */
static inline enum task_phase task_phase(const State__TaskStatus *status)
{
    if (status->state == STATE__TASK_STATE__TASK_STOPPED)
        return TASK_PHASE_STOPPED;
    if (!status->desired_stopped && status->state < STATE__TASK_STATE__TASK_RUNNING)
        return status->silent ? TASK_PHASE_STARTING_SILENT : TASK_PHASE_STARTING;
    if (!status->desired_stopped && status->state == STATE__TASK_STATE__TASK_RUNNING)
        return status->silent ? TASK_PHASE_RUNNING_SILENT : TASK_PHASE_RUNNING;
    if (status->absent)
        return TASK_PHASE_ABSENT;
    if (status->drain_until_ms != 0)
        return status->silent ? TASK_PHASE_DRAINING_SILENT : TASK_PHASE_DRAINING;
    return status->silent ? TASK_PHASE_STOPPING_SILENT : TASK_PHASE_STOPPING;
}

/* Return whether the status is a row of the table above. */
bool task_status_is_valid(const State__TaskStatus *status);

/* Return the phase's name as in the table above. */
const char *task_phase_name(enum task_phase phase);

/* Return whether the task's worker is lost, so that it is not known whether the task runs. */
static inline bool task_phase_is_silent(enum task_phase phase)
{
    return phase == TASK_PHASE_STARTING_SILENT || phase == TASK_PHASE_RUNNING_SILENT ||
           phase == TASK_PHASE_ABSENT || phase == TASK_PHASE_DRAINING_SILENT ||
           phase == TASK_PHASE_STOPPING_SILENT;
}

static inline bool task_is_silent(const State__TaskStatus *status)
{
    return task_phase_is_silent(task_phase(status));
}

/* Return whether the task's desired status is RUNNING. */
static inline bool task_is_wanted(const State__TaskStatus *status)
{
    return task_phase(status) <= TASK_PHASE_RUNNING_SILENT;
}

/* Return whether the task is wanted and RUNNING, so that its targets receive requests. */
static inline bool task_serves(const State__TaskStatus *status)
{
    const enum task_phase phase = task_phase(status);

    return phase == TASK_PHASE_RUNNING || phase == TASK_PHASE_RUNNING_SILENT;
}

/* Return whether the task is to stop, but keeps running until its targets have drained. */
static inline bool task_drains(const State__TaskStatus *status)
{
    const enum task_phase phase = task_phase(status);

    return phase == TASK_PHASE_DRAINING || phase == TASK_PHASE_DRAINING_SILENT;
}

/* Return whether the task's service replaces it, although it may return with its lost worker. */
static inline bool task_is_absent(const State__TaskStatus *status)
{
    return task_phase(status) == TASK_PHASE_ABSENT;
}
