/*
 * Messages about a full disk or map, for operators who must free space.
 */
#include "proto/codec/problem.h"
#include "server/base/err.h"
#include "server/consensus/core/core_internal.h"
#include "server/manager/identity.h"
#include "server/system/log.h"

static unsigned long long limit_mb(const struct core *core)
{
    return (unsigned long long)env_mapped(core->config.env) >> 20;
}

/* Return this manager's name, from its stored identity if the Raft node has never been open. */
static const char *name(const struct core *core, struct manager_identity *self)
{
    if (*core->full_name)
        return core->full_name;
    return manager_identity_load(core->config.env, self) == 0 ? self->member.name : "";
}

void core_log_full(const struct core *core)
{
    if (env_map_is_full(core->config.env))
        log_warning("core.map_full trace=\"%s\" again_in_ms=%u limit_mb=%llu help=\"start this "
                    "manager with a larger --map-mb, or without it\"",
                    err_trace(), core->reload_ms, limit_mb(core));
    else
        log_warning("core.disk_full trace=\"%s\" again_in_ms=%u", err_trace(), core->reload_ms);
}

Command__Problem *core_short_problem(const char *manager)
{
    return problem_new(COMMAND__ERROR_CODE__ERROR_SERVER,
                       "The disk of manager %s is full except for its reserve: nothing was done.",
                       manager);
}

Command__Problem *core_full_problem(const struct core *core, bool submitted)
{
    struct manager_identity self;
    const char *done = submitted ? "this may or may not have been done" : "nothing was done";

    if (env_map_is_full(core->config.env))
        return problem_new(COMMAND__ERROR_CODE__ERROR_SERVER,
                           "The state of manager %s has reached its limit, %llu MiB (--map-mb): "
                           "%s.",
                           name(core, &self), limit_mb(core), done);
    return problem_new(COMMAND__ERROR_CODE__ERROR_SERVER, "The disk of manager %s is full: %s.",
                       name(core, &self), done);
}
