/*
 * What the core publishes to other threads: the members and its status.
 */
#include <stdio.h>
#include <string.h>

#include "server/consensus/core/core_internal.h"
#include "server/manager/planning/reservations.h"

/* Call with the status lock held. */
static void update_reachable(struct core *core)
{
    for (size_t i = 0; i < core->published_count; i++)
        core->published_reachable[i] =
            core->turn.raft && manage_is_reachable(&core->membership, &core->published_members[i]);
}

void core_publish_members(struct core *core)
{
    size_t count;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);

    if (count == core->published_count &&
        memcmp(members, core->published_members, count * sizeof *members) == 0)
        return;
    pthread_mutex_lock(&core->status_lock);
    memcpy(core->published_members, members, count * sizeof *members);
    core->published_count = count;
    update_reachable(core);
    pthread_mutex_unlock(&core->status_lock);
    if (core->config.members_changed)
        core->config.members_changed(core->config.context, members, count);
}

uint64_t core_removed_as_of(const struct core *core, uint64_t id)
{
    const struct member *members;
    uint64_t index, committed;
    size_t count;

    if (!core->turn.raft || !raft_node_ready(core->turn.raft))
        return 0;
    members = raft_node_members(core->turn.raft, &count, &index);
    committed = raft_node_commit_index(core->turn.raft);
    return index <= committed && !member_find(members, count, id) ? committed : 0;
}

bool core_is_goodbye_outdated(const struct core *core, uint64_t index)
{
    const struct member *members;
    uint64_t own_index;
    size_t count;

    if (!core->turn.raft || index == 0)
        return false;
    members = raft_node_members(core->turn.raft, &count, &own_index);
    return own_index > index && member_find(members, count, core->config.id);
}

void core_each_member(struct core *core,
                      void (*each)(void *context, const struct member *member, bool answers),
                      void *context)
{
    pthread_mutex_lock(&core->status_lock);
    for (size_t i = 0; i < core->published_count; i++)
        each(context, &core->published_members[i], core->published_reachable[i]);
    pthread_mutex_unlock(&core->status_lock);
}

static void count_member(const struct core *core, const struct member *member,
                         struct core_status *status)
{
    struct manager_count *count =
        member->role == MEMBER_VOTER ? &status->voters : &status->standbys;

    count->members++;
    if (status->leader == status->id && manage_is_reachable(&core->membership, member))
        count->reachable++;
}

static void add_members(const struct core *core, struct core_status *status)
{
    size_t count;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);
    const struct member *self = member_find(members, count, status->id);
    const struct member *leader = member_find(members, count, status->leader);

    status->role = self ? self->role : MEMBER_SPARE;
    for (size_t i = 0; i < count; i++)
        count_member(core, &members[i], status);
    if (leader)
        snprintf(status->leader_name, sizeof status->leader_name, "%s", leader->name);
}

void core_publish_status(struct core *core)
{
    struct core_status status = {.id = core->config.id,
                                 .level = core->level.now,
                                 .upgrading = core_is_upgrading(core),
                                 .disk_full = core->space.is_short,
                                 .applied_index = core->visible_index,
                                 .certificate_ends_s = core->certify.ends_s};

    if (core->turn.raft) {
        status.leader = raft_node_leader(core->turn.raft);
        status.term = raft_node_term(core->turn.raft);
        status.last_index = raft_node_last_index(core->turn.raft);
        status.commit_index = raft_node_commit_index(core->turn.raft);
        status.ready = raft_node_ready(core->turn.raft) && !status.upgrading;
        status.failed_over = raft_node_failed_over(core->turn.raft);
        status.is_clock_odd = core->clock.odd_since_ms != 0;
        status.clock_ahead_ms = core->clock.ahead_ms;
        status.workers_awaited = status.ready ? dispatch_awaited(&core->dispatch) : 0;
        add_members(core, &status);
    }
    pthread_mutex_lock(&core->status_lock);
    core->status = status;
    update_reachable(core);
    pthread_mutex_unlock(&core->status_lock);
}

void core_status(struct core *core, struct core_status *out)
{
    pthread_mutex_lock(&core->status_lock);
    *out = core->status;
    pthread_mutex_unlock(&core->status_lock);
}

bool core_managed_pool(struct core *core, size_t index, struct managed_pool *out)
{
    return reservations_get(&core->planning, index, out);
}

void core_reservations(struct core *core, struct buffer *out)
{
    reservations_print(&core->planning, out);
}
