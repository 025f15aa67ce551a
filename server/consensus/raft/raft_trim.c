/*
 * Log compaction (Raft 5.1). The tables are the snapshot. The log retains a tail of the entries
 * that they contain, for followers that lag slightly. Followers that lag further fetch a snapshot
 * (snapshot_fetch.h). Entries can be large, so the tail is short while no member needs it.
 */
#include <errno.h>
#include <sys/param.h>

#include "server/base/err.h"
#include "server/base/must.h"
#include "server/consensus/raft/raft_internal.h"

enum { SHORT_TAIL_ENTRIES = 512 };

uint64_t raft_node_replicated_index(const struct raft_node *node)
{
    uint64_t index = node->commit_index;

    if (!raft_node_leads(node))
        return node->replicated_index;
    for (size_t i = 0; i < node->member_count; i++)
        if (node->members[i].id != node->config.self)
            index = MIN(index, raft_node_match(node, node->members[i].id));
    return index;
}

/* Return how many applied entries to retain. */
static uint64_t tail_entries(const struct raft_node *node)
{
    uint64_t replicated = raft_node_replicated_index(node);
    uint64_t needed = node->applied.index - MIN(node->applied.index, replicated);

    return MIN(needed + SHORT_TAIL_ENTRIES, node->config.keep_entries);
}

/* Return the last entry that may be trimmed: everything applied, except the tail and the entries
 * after a snapshot that is being fetched from this node. */
static uint64_t trim_limit(const struct raft_node *node, uint64_t keep)
{
    uint64_t to = node->applied.index > keep ? node->applied.index - keep : node->must_trim_first;

    return to < node->hold_index ? to : node->hold_index;
}

/* Tell libraft that the state as of the newest applied entry can be sent instead of entries. It is
 * durable by the time this turn sends anything. */
static int report_snapshot(struct raft_node *node, uint64_t to)
{
    struct raft_event event = {.type = RAFT_SNAPSHOT};
    struct raft_snapshot_metadata *metadata = &event.snapshot.metadata;
    struct bytes stored;
    int r = log_configuration_get(node->txn, &stored);

    if (r != 0)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    /* libraft takes ownership. */
    r = raft_node_configuration_decode(stored, &metadata->configuration);
    if (r < 0)
        return err_up(r);
    metadata->index = node->applied.index;
    metadata->term = node->applied.term;
    metadata->configuration_index = node->applied.configuration_index;
    event.snapshot.trailing = (unsigned)(node->applied.index - to);
    node->trim_to = to;
    return err_up(raft_node_step(node, &event));
}

/* Trim rarely, and in steps: a follower's response must not wait for a large deletion. */
int raft_node_trim(struct raft_node *node)
{
    uint64_t keep = tail_entries(node), limit = trim_limit(node, keep);
    uint64_t slack = node->must_trim_first && node->trim_to == 0 ? 0 : keep / 8;
    uint64_t removed;
    int r;

    node->must_trim_first = false;
    if (limit > node->trim_to + slack && limit >= node->first_index) {
        r = report_snapshot(node, limit);
        if (r < 0)
            return err_up(r);
    }
    if (node->first_index > node->trim_to)
        return 0;
    r = log_trim(node->txn, node->trim_to, LIMIT_TRIM_ENTRIES, &removed);
    if (r < 0)
        return err_up(r);
    node->first_index += removed;
    return 0;
}

void raft_node_require_snapshots(struct raft_node *node)
{
    node->must_trim_first = true;
}

void raft_node_retain_after(struct raft_node *node, uint64_t index)
{
    node->hold_index = index;
}

int raft_node_may_install(struct raft_node *node, uint64_t index, uint64_t term, bool *out)
{
    uint64_t ours = 0;
    int r = index > node->commit_index ? raft_node_term_at(node, index, &ours) : 0;

    *out = index > node->commit_index && ours != term;
    return err_up(r);
}

bool raft_node_snapshot_wanted(const struct raft_node *node, uint64_t *out_leader,
                               uint64_t *out_index)
{
    if (node->wanted.index <= node->commit_index || node->wanted.term != raft_node_term(node) ||
        node->wanted.leader != raft_node_leader(node))
        return false;
    *out_leader = node->wanted.leader;
    *out_index = node->wanted.index;
    return true;
}
