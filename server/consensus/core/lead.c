/*
 * The ready leader's own work in each turn: the initial settings, members, plans and the removal of
 * old records. Time, random numbers and ids are put into commands here, before they are proposed.
 */
#include <sys/param.h>

#include "proto/limits/ecs.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_internal.h"

enum {
    EXPIRE_INTERVAL_MS = 60000,
    /* The interval while more is due: 5,000 tasks/s, an eighth of the core's time. */
    EXPIRE_AGAIN_MS = 50,
    EXPIRE_TASKS = 250,
};

/* Return the time `ms` ago, or 0, because a clock that was never set is near 0. */
static uint64_t ago(const struct core *core, uint64_t ms)
{
    return core->turn.wall_ms > ms ? core->turn.wall_ms - ms : 0;
}

/* The next Expire continues where this one ended. */
static void expire_applied(void *context, struct proposal *proposal,
                           const Command__CommandResult *result)
{
    struct core *core = context;

    (void)proposal;
    core->expired_worker_seq = result && !result->problem ? result->seq : 0;
    if (result && result->goes_on)
        core->expire_at_ms = core->turn.now_ms + EXPIRE_AGAIN_MS;
}

static void expire(struct core *core)
{
    Command__Command *command;
    Command__Expire *body;

    if (core->turn.now_ms < core->expire_at_ms)
        return;
    core->expire_at_ms = core->turn.now_ms + EXPIRE_INTERVAL_MS;
    command = command_new(core);
    body = mem_new(Command__Expire);
    command__expire__init(body);
    body->stopped_before_ms = ago(core, core->config.retention_ms ?: LIMIT_TASK_KEPT_MS);
    body->tokens_before_ms = ago(core, core->config.retention_ms ?: LIMIT_TOKEN_KEPT_MS);
    body->limit = EXPIRE_TASKS;
    body->after_worker_seq = core->expired_worker_seq;
    command->body_case = COMMAND__COMMAND__BODY_EXPIRE;
    command->expire = body;
    propose(core, command, expire_applied, core);
}

int lead_turn(struct core *core)
{
    int r;

    if (core->turn.upgrading)
        lead_level_turn(core);
    if (!core->turn.ready)
        return 0;
    r = lead_bootstrap(core);
    if (r < 0)
        return err_up(r);
    r = lead_members_turn(&core->membership);
    if (r < 0)
        return err_up(r);
    r = reservations_turn(&core->planning);
    if (r < 0)
        return err_up(r);
    lead_level_turn(core);
    expire(core);
    planning_turn(&core->planning);
    return 0;
}

void lead_on_leadership_lost(struct core *core)
{
    planning_on_leadership_lost(&core->planning);
    core->settings_proposed = false;
}

uint64_t lead_deadline(const struct core *core)
{
    return core->turn.ready ? MIN(core->expire_at_ms, planning_deadline(&core->planning))
                            : UINT64_MAX;
}
