#include "server/consensus/core/lead_timers.h"

#include "server/api/state/timers.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_internal.h"

enum {
    STEPS = 500,
    /* Pause between commands, so that timers share a command and clients get most of the time. */
    PAUSE_MS = 10,
};

static void on_advanced(void *context, struct proposal *proposal,
                        const Command__CommandResult *result)
{
    struct core *core = context;

    (void)proposal, (void)result;
    core->timers.is_proposed = false;
    core->timers.resume_ms = core->turn.now_ms + PAUSE_MS;
}

static void advance(struct core *core)
{
    Command__Command *command = command_new(core);

    command->body_case = COMMAND__COMMAND__BODY_ADVANCE_QUEUES;
    command->advance_queues = mem_new(Command__AdvanceQueues);
    command__advance_queues__init(command->advance_queues);
    command->advance_queues->steps = STEPS;
    core->timers.is_proposed = true;
    propose(core, command, on_advanced, core);
}

int lead_timers_turn(struct core *core)
{
    struct state_timer first = {.due_ms = 0};
    int r = core->turn.ready ? state_timer_first(core->turn.txn, &first) : 0;

    if (r < 0)
        return err_up(r);
    core->timers.due_ms = first.due_ms;
    if (lead_timers_deadline(core) <= core->turn.now_ms)
        advance(core);
    return 0;
}

uint64_t lead_timers_deadline(const struct core *core)
{
    const struct lead_timers *clock = &core->timers;
    uint64_t at = core->turn.now_ms;

    if (!core->turn.ready || clock->due_ms == 0 || clock->is_proposed)
        return UINT64_MAX;
    if (clock->due_ms > core->turn.wall_ms)
        at += clock->due_ms - core->turn.wall_ms;
    return at > clock->resume_ms ? at : clock->resume_ms;
}
