#include "server/consensus/core/core_clock.h"

#include "server/base/err.h"
#include "server/consensus/core/core_internal.h"
#include "server/manager/detection/clock_vote.h"
#include "server/system/log.h"

enum {
    CHECK_INTERVAL_MS = 100,
    READING_VALID_MS = 3000,
    /* Frames that waited during a stall of this manager look like clocks that are behind. */
    CONFIRM_MS = 3000,
    TRANSFER_INTERVAL_MS = 30000, /* A transfer that fails delays writes. */
};

/* ---- readings */

void core_note_clock(struct core *core, uint64_t peer, uint64_t wall_ms)
{
    struct peer_clock *slot = core->clock.peers; /* The peer's, or else the oldest. */

    if (wall_ms == 0)
        return;
    for (size_t i = 1; i < LIMIT_MANAGERS && slot->id != peer; i++)
        if (core->clock.peers[i].id == peer || core->clock.peers[i].read_ms < slot->read_ms)
            slot = &core->clock.peers[i];
    *slot = (struct peer_clock){.id = peer,
                                .read_ms = core->turn.now_ms,
                                .origin_ms = clock_origin_ms(wall_ms, core->turn.now_ms)};
}

/* Return a peer's recent reading, or NULL. */
static const struct peer_clock *find_clock(const struct core *core, uint64_t id)
{
    for (size_t i = 0; i < LIMIT_MANAGERS; i++) {
        const struct peer_clock *clock = &core->clock.peers[i];

        if (clock->id == id && core->turn.now_ms < clock->read_ms + READING_VALID_MS)
            return clock;
    }
    return NULL;
}

/* ---- the leader */

static bool find_majority(const struct core *core, int64_t own_ms, int64_t *out_origin_ms)
{
    struct clock_vote vote = {0};
    size_t count;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);

    for (size_t i = 0; i < count; i++) {
        const struct peer_clock *clock = find_clock(core, members[i].id);

        if (members[i].role != MEMBER_VOTER)
            continue;
        if (members[i].id == core->config.id)
            clock_vote_add(&vote, own_ms);
        else if (clock)
            clock_vote_add(&vote, clock->origin_ms);
        else
            vote.unknown++;
    }
    if (clock_vote_decide(&vote, out_origin_ms))
        return true;
    dispatch_add_clocks(&core->dispatch, &vote);
    return clock_vote_decide(&vote, out_origin_ms);
}

/* Return the most recently heard voter whose clock is right, or 0. One whose disk is nearly full
 * would hand leadership back. */
static uint64_t find_successor(const struct core *core, int64_t majority_ms)
{
    const struct peer_clock *best = NULL;
    size_t count;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);

    for (size_t i = 0; i < count; i++) {
        const struct peer_clock *clock = find_clock(core, members[i].id);

        if (clock && members[i].role == MEMBER_VOTER &&
            clock_agrees(clock->origin_ms, majority_ms) &&
            !core_is_short_of_space(core, clock->id) && (!best || clock->read_ms > best->read_ms))
            best = clock;
    }
    return best ? best->id : 0;
}

static int hand_over(struct core *core, int64_t majority_ms)
{
    uint64_t to = find_successor(core, majority_ms);
    int r;

    if (to == 0 || core->turn.now_ms < core->clock.transfer_at_ms ||
        raft_node_transferring(core->turn.raft))
        return 0;
    r = raft_node_transfer(core->turn.raft, to);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    core->clock.transfer_at_ms = core->turn.now_ms + TRANSFER_INTERVAL_MS;
    log_info("core.hands_on to=%llu reason=\"its clock differs from the majority's\"",
             (unsigned long long)to);
    return 0;
}

static void clear_verdict(struct core_clock *clock)
{
    clock->odd_since_ms = 0;
    clock->ahead_ms = 0;
}

static int check_clock(struct core *core)
{
    struct core_clock *clock = &core->clock;
    int64_t own_ms = clock_origin_ms(core->turn.wall_ms, core->turn.now_ms), majority_ms;

    if (!find_majority(core, own_ms, &majority_ms) || !clock_is_odd(own_ms, majority_ms)) {
        clear_verdict(clock);
        return 0;
    }
    if (clock->odd_since_ms == 0)
        clock->odd_since_ms = core->turn.now_ms;
    if (core->turn.now_ms < clock->odd_since_ms + CONFIRM_MS)
        return 0;
    if (clock->ahead_ms == 0)
        log_warning("core.clock_off ahead_ms=%lld help=\"the clock differs from that of most "
                    "machines: synchronize the clocks of all machines, for example with chrony\"",
                    (long long)(own_ms - majority_ms));
    clock->ahead_ms = own_ms - majority_ms;
    return err_up(hand_over(core, majority_ms));
}

int lead_clock_turn(struct core *core)
{
    if (!core->turn.ready) {
        clear_verdict(&core->clock);
        return 0;
    }
    if (core->turn.now_ms < core->clock.check_at_ms)
        return 0;
    core->clock.check_at_ms = core->turn.now_ms + CHECK_INTERVAL_MS;
    return err_up(check_clock(core));
}
