#include <check.h>

#include "server/model/task/task_phase.h"
#include "tests/unit/cases.h"

#define STATE(name) STATE__TASK_STATE__TASK_##name

enum { STOP = 1, DRAIN = 2, SILENT = 4, ABSENT = 8, LEAVING = 16, HEALTH_TOLD = 32, ALL = 63 };

static State__TaskStatus status_of(int state, unsigned flags)
{
    return (State__TaskStatus){.state = (State__TaskState)state,
                               .desired_stopped = !!(flags & STOP),
                               .drain_until_ms = flags & DRAIN ? 5000 : 0,
                               .silent = !!(flags & SILENT),
                               .absent = !!(flags & ABSENT),
                               .leaving = !!(flags & LEAVING),
                               .health_told = !!(flags & HEALTH_TOLD)};
}

static const struct {
    const char *why;
    State__TaskState state;
    unsigned flags;
    const char *phase;
} stored[] = {
    {"it was placed", STATE(PENDING), 0, "STARTING"},
    {"it is moved before it runs", STATE(ACTIVATING), LEAVING, "STARTING"},
    {"a member's worker is lost during its start", STATE(PENDING), SILENT, "STARTING_SILENT"},
    {"it runs", STATE(RUNNING), 0, "RUNNING"},
    {"it is replaced for its health", STATE(RUNNING), LEAVING | HEALTH_TOLD, "RUNNING"},
    {"a standalone task's worker is lost", STATE(RUNNING), SILENT, "RUNNING_SILENT"},
    {"a service's task has a grace time", STATE(RUNNING), STOP | SILENT | ABSENT, "ABSENT"},
    {"its targets drain", STATE(DEACTIVATING), STOP | DRAIN, "DRAINING"},
    {"a silent target is stopped", STATE(DEACTIVATING), STOP | DRAIN | SILENT, "DRAINING_SILENT"},
    {"its targets have drained", STATE(DEACTIVATING), STOP, "STOPPING"},
    {"it is stopped before it runs", STATE(PENDING), STOP, "STOPPING"},
    {"a silent task is stopped", STATE(RUNNING), STOP | SILENT, "STOPPING_SILENT"},
    {"a stopping member's worker is lost", STATE(STOPPING), STOP | SILENT, "STOPPING_SILENT"},
    {"its marks stay", STATE(STOPPED), STOP | LEAVING | HEALTH_TOLD, "STOPPED"},
};

TEST(a_stored_status_has_its_phase, .rows = ROWS(stored))
{
    const State__TaskStatus status = status_of((int)stored[_i].state, stored[_i].flags);

    ck_assert_msg(task_status_is_valid(&status), "%s", stored[_i].why);
    ck_assert_str_eq(task_phase_name(task_phase(&status)), stored[_i].phase);
}

/* The table, restated as one rule for each flag. */
static bool is_possible(int state, unsigned flags)
{
    if (state < 0 || state > STATE(STOPPED))
        return false;
    if (!(flags & STOP) && state > STATE(RUNNING))
        return false;
    if (flags & DRAIN && state != STATE(DEACTIVATING))
        return false;
    if (flags & SILENT && state == STATE(STOPPED))
        return false;
    if (flags & ABSENT && (state != STATE(RUNNING) || !(flags & STOP) || !(flags & SILENT)))
        return false;
    return !(flags & HEALTH_TOLD) || state >= STATE(RUNNING);
}

TEST(exactly_the_possible_combinations_are_valid)
{
    for (int state = -1; state <= STATE(STOPPED) + 1; state++) {
        for (unsigned flags = 0; flags <= ALL; flags++) {
            const State__TaskStatus status = status_of(state, flags);

            ck_assert_msg(task_status_is_valid(&status) == is_possible(state, flags),
                          "state %d, flags %u", state, flags);
        }
    }
}

TEST(the_predicates_agree_with_the_flags_of_every_valid_status)
{
    for (int state = 0; state <= STATE(STOPPED); state++) {
        for (unsigned flags = 0; flags <= ALL; flags++) {
            const State__TaskStatus status = status_of(state, flags);

            if (!is_possible(state, flags))
                continue;
            ck_assert_int_eq(task_is_wanted(&status), !status.desired_stopped);
            ck_assert_int_eq(task_is_silent(&status), status.silent);
            ck_assert_int_eq(task_is_absent(&status), status.absent);
            ck_assert_int_eq(task_drains(&status), status.drain_until_ms != 0);
            ck_assert_int_eq(task_serves(&status), state == STATE(RUNNING) && !(flags & STOP));
        }
    }
}

/* The event of an earlier change is rendered from today's flags with the state and desired status
 * of that time. */
TEST(the_desired_status_outranks_the_flags_of_a_later_phase)
{
    const State__TaskStatus absent = status_of(STATE(RUNNING), SILENT | ABSENT);
    const State__TaskStatus draining = status_of(STATE(PENDING), DRAIN);

    ck_assert(task_is_wanted(&absent));
    ck_assert(task_is_wanted(&draining));
}
