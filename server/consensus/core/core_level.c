/*
 * The cluster's level (proto/level/level.h): how this manager uses it, what the other managers
 * support, and when the leader raises it.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "server/api/ecs/service/tag_rules.h"
#include "server/api/operation.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_internal.h"
#include "server/consensus/members/member_changes.h"
#include "server/system/log.h"

/* ---- the cluster's level */

static bool is_possible(const struct core *core, uint64_t level)
{
    return level >= core->config.levels.lowest && level <= core->config.highest_level;
}

int core_find_level(const struct core *core, struct txn *txn, uint32_t *out)
{
    State__Settings *settings = NULL;
    int r = table_settings(txn, &settings);

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    if (is_possible(core, settings->level))
        *out = settings->level;
    else
        r = err_new(-ENOPKG);
    state__settings__free_unpacked(settings, NULL);
    return r;
}

int core_load_level(struct core *core, struct txn *txn)
{
    int r;

    core->level.now = core->level.proposed = 0;
    r = core_find_level(core, txn, &core->level.now);
    core->level.is_known = r == 0;
    return r < 0 ? err_up(r) : 0;
}

int core_set_level(struct core *core, uint64_t level)
{
    if (!is_possible(core, level))
        return err_new(-ENOPKG);
    /* From now on, joining managers get a snapshot, because a later version may not understand the
     * log's old entries. */
    if (core->level.is_known) {
        log_info("level.raised from=%u to=%llu", core->level.now, (unsigned long long)level);
        raft_node_require_snapshots(core->turn.raft);
    }
    core->level.now = (uint32_t)level;
    core->level.is_known = true;
    return 0;
}

bool core_level_has(const struct core *core, uint32_t change)
{
    return core_level_now(core) >= change;
}

bool core_is_upgrading(const struct core *core)
{
    return core->level.is_known && core->level.now < core->config.levels.previous;
}

/* ---- the managers' levels */

static struct manager_level *find(struct core *core, uint64_t id)
{
    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        if (core->level.managers[i].id == id)
            return &core->level.managers[i];
    return NULL;
}

void core_peer_hello(struct core *core, uint64_t peer, const Peer__Hello *hello)
{
    struct manager_level *level = find(core, peer);

    calls_doubt_leader(core, peer);
    if (!hello && level)
        *level = (struct manager_level){0};
    if (!level)
        level = find(core, 0);
    if (!hello || !level)
        return;
    level->id = peer;
    level->highest = hello->highest_level;
    snprintf(level->release, sizeof level->release, "%s", hello->release);
}

uint32_t core_level_now(const struct core *core)
{
    return core->level.now;
}

struct manager_level core_level_of(const struct core *core, uint64_t id)
{
    const struct manager_level *reported = find((struct core *)core, id);
    struct manager_level ours = {.id = id, .highest = core->config.highest_level};

    if (id != core->config.id)
        return reported ? *reported : (struct manager_level){0};
    snprintf(ours.release, sizeof ours.release, "%s", levels_known.release);
    return ours;
}

/* List the members that may not support `level`: they have not reported it, or are disconnected. */
static size_t members_below(const struct core *core, uint32_t level,
                            struct member out[LIMIT_MANAGERS])
{
    size_t count, found = 0;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);

    for (size_t i = 0; i < count; i++)
        if (core_level_of(core, members[i].id).highest < level)
            out[found++] = members[i];
    return found;
}

/* ---- requests that are too new for the level */

/* Like level_needed(), which knows only fields, but also for the tags that are settings. */
static uint32_t level_of(const struct core *core, const ProtobufCMessage *message,
                         const char **out_field)
{
    uint32_t level = level_needed(&core->config.levels, message, out_field);

    if (tag_rules_level(message) <= level)
        return level;
    *out_field = "tags";
    return tag_rules_level(message);
}

bool core_level_allows(const struct core *core, const ProtobufCMessage *message)
{
    const char *field;

    return core->level.now >= core->config.levels.highest ||
           level_of(core, message, &field) <= core->level.now;
}

Command__Command *core_level_trimmed(const struct core *core, const Command__Command *command)
{
    ProtobufCMessage *copy;

    /* Bootstrap precedes any level, and contains nothing beyond the level that it sets. */
    if (command->body_case == COMMAND__COMMAND__BODY_BOOTSTRAP ||
        core_level_allows(core, &command->base))
        return NULL;
    copy = message_copy(&command->base);
    level_trim(&core->config.levels, core->level.now, copy);
    return (Command__Command *)copy;
}

/* Return the API's name for the operation, or for a field of its request. The caller frees the
 * result. */
static char *name_of(const struct call *call, const char *field)
{
    struct buffer out = {0};

    if (field) {
        json_name_append(call->request->descriptor, field, &out);
        buffer_append_text(&out, " of ");
    }
    buffer_append(&out, call->operation->name, strlen(call->operation->name) + 1);
    return (char *)out.base;
}

Command__Problem *core_level_problem(const struct core *core, const struct call *call)
{
    struct member below[LIMIT_MANAGERS];
    Command__Problem *problem;
    const char *field;
    uint32_t level = level_of(core, call->request, &field);
    size_t count = members_below(core, level, below);
    char *names = count > 0 ? manage_names(below, count) : NULL;
    char *what = name_of(call, field);

    if (names)
        problem = problem_new(COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                              "%s has to wait until all managers support it: upgrade %s, or start "
                              "%s without --max-level.",
                              what, names, count > 1 ? "them" : "it");
    else
        problem = problem_new(
            COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
            "%s is about to become available, because all managers now support it: try again.",
            what);
    free(names);
    free(what);
    return problem;
}

/* ---- the leader's part */

static void on_level_raised(void *context, struct proposal *proposal,
                            const Command__CommandResult *result)
{
    struct core *core = context;

    (void)proposal, (void)result;
    core->level.proposed = 0;
}

/* Return the highest level that all members support. */
static uint32_t lead_common_level(const struct core *core)
{
    struct member below[LIMIT_MANAGERS];
    uint32_t level = core->config.highest_level;

    while (level > core->level.now && members_below(core, level, below) > 0)
        level--;
    return level;
}

void lead_level_turn(struct core *core)
{
    uint32_t level = lead_common_level(core);
    Command__Command *command;

    if (!core->level.is_known || core->level.proposed != 0 || level <= core->level.now)
        return;
    command = command_new(core);
    command->body_case = COMMAND__COMMAND__BODY_RAISE_LEVEL;
    command->raise_level = mem_new(Command__RaiseLevel);
    command__raise_level__init(command->raise_level);
    command->raise_level->level = level;
    core->level.proposed = level;
    propose(core, command, on_level_raised, core);
}

char *core_level_check_join(const struct core *core, const Peer__Join *join)
{
    uint32_t level = core->level.proposed ? core->level.proposed : core->level.now;

    if (join->highest_level < level)
        return mem_format("its version is older than the cluster's: it supports level %u, and "
                          "level %u is needed; start a newer version, without --max-level",
                          join->highest_level, level);
    if (join->lowest_level > core->level.now)
        return mem_format("its version is much newer than the cluster's, which is at level %u: "
                          "upgrade the cluster's managers first",
                          core->level.now);
    return NULL;
}
