/*
 * Handling of a nearly full disk (docs/dev/decisions/0014). Users' writes are refused while there
 * is still space for what keeps the cluster alive: votes, reports and the bookkeeping of reads. A
 * manager is short of space when less is free than its reserve, counting the headroom of its data
 * file, or when it had to spend the reserve. It reports that in each Append result. A leader that
 * is short of space transfers leadership to a voter that is not, and refuses writes for which no
 * majority has space.
 */
#include <errno.h>
#include <string.h>

#include "server/base/err.h"
#include "server/consensus/core/core_internal.h"
#include "server/system/log.h"

enum {
    CHECK_INTERVAL_MS = 250,
    TRANSFER_INTERVAL_MS = 1000,
};

/* ---- this manager's disk */

static bool has_reserve(struct core *core)
{
    const struct core_config *config = &core->config;
    uint64_t want = config->reserve_bytes, free_bytes;
    uint64_t headroom =
        config->headroom_bytes ? env_keep_headroom(config->env, config->headroom_bytes) : 0;

    if (env_space(config->env, &free_bytes) < 0)
        return !core->space.is_short; /* Unknown, so keep the last result. */
    if (free_bytes + headroom < want)
        return false;
    return !core->space.spent || (free_bytes >= 2 * want && env_reserve(config->env, want) == 0);
}

void core_check_space(struct core *core)
{
    bool was_short = core->space.is_short;

    if (core->config.reserve_bytes == 0 || core->turn.now_ms < core->space.check_at_ms)
        return;
    core->space.check_at_ms = core->turn.now_ms + CHECK_INTERVAL_MS;
    core->space.is_short = !has_reserve(core);
    if (!core->space.is_short)
        core->space.spent = false;
    if (core->space.is_short && !was_short)
        log_warning("core.disk_short reserve_mb=%llu",
                    (unsigned long long)core->config.reserve_bytes >> 20);
    else if (was_short && !core->space.is_short)
        log_info("core.disk_has_space");
}

/* Without space for it, the reserve counts as spent. Once spent, it is allocated again only when
 * there is plenty of space. */
int core_allocate_reserve(struct core *core)
{
    int r = 0;

    if (core->config.reserve_bytes > 0 && !core->space.spent)
        r = env_reserve(core->config.env, core->config.reserve_bytes);
    if (r < 0 && r != -ENOSPC)
        return err_up(r);
    core->space.spent = core->space.spent || r == -ENOSPC;
    core->space.check_at_ms = 0;
    core_check_space(core);
    return 0;
}

bool core_spend_reserve(struct core *core)
{
    if (core->config.reserve_bytes == 0 || env_map_is_full(core->config.env) ||
        !env_release_reserve(core->config.env))
        return false;
    core->space.spent = true;
    core->space.check_at_ms = 0;
    core_check_space(core);
    return true;
}

/* ---- other managers' disks */

void core_note_space(struct core *core, uint64_t peer, bool is_short)
{
    struct peer_space *free_slot = NULL;

    for (size_t i = 0; i < LIMIT_MANAGERS; i++) {
        struct peer_space *slot = &core->space.peers[i];

        if (slot->id == peer) {
            slot->is_short = is_short;
            return;
        }
        if (!free_slot && (slot->id == 0 || raft_node_last_seen_ms(core->turn.raft, slot->id) == 0))
            free_slot = slot;
    }
    if (free_slot)
        *free_slot = (struct peer_space){.id = peer, .is_short = is_short};
}

bool core_is_short_of_space(const struct core *core, uint64_t id)
{
    if (id == core->config.id)
        return core->space.is_short;
    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        if (core->space.peers[i].id == id)
            return core->space.peers[i].is_short;
    return false;
}

bool core_lacks_space(const struct core *core, const char **out_name)
{
    size_t count, voters = 0, with_space = 0;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);

    for (size_t i = 0; i < count; i++) {
        if (members[i].role != MEMBER_VOTER)
            continue;
        voters++;
        if (core_is_short_of_space(core, members[i].id))
            *out_name = members[i].name;
        else
            with_space++;
    }
    return with_space <= voters / 2 && with_space < voters;
}

/* ---- the leader */

static uint64_t best_voter_with_space(const struct core *core)
{
    uint64_t best = 0, best_match = 0;
    size_t count;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);

    for (size_t i = 0; i < count; i++) {
        uint64_t match = raft_node_match(core->turn.raft, members[i].id);

        if (members[i].role == MEMBER_VOTER && !core_is_short_of_space(core, members[i].id) &&
            match > best_match)
            best = members[i].id, best_match = match;
    }
    return best;
}

int lead_space_turn(struct core *core)
{
    uint64_t to;
    int r;

    if (!core->turn.ready || !core->space.is_short ||
        core->turn.now_ms < core->space.transfer_at_ms || raft_node_transferring(core->turn.raft))
        return 0;
    core->space.transfer_at_ms = core->turn.now_ms + TRANSFER_INTERVAL_MS;
    to = best_voter_with_space(core);
    if (to == 0)
        return 0;
    r = raft_node_transfer(core->turn.raft, to);
    if (r == 0)
        log_info("core.hands_on to=%llu reason=\"the disk is nearly full\"",
                 (unsigned long long)to);
    return r < 0 ? err_up(r) : 0;
}
