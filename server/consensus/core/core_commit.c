/*
 * When the core commits, and why it may wait (docs/dev/decisions/0003):
 *
 * S1  What leaves the process depends on this disk only through term, vote and log entries. A turn
 *     that stores one of these makes it durable, with one journal write, before anything leaves.
 * S2  Applied state is a function of entries that a majority has on disk. Responses may use it
 *     immediately: a crash loses the tables' newest state, and applying again reproduces it.
 * S3  Other threads see committed state only. A read that was promised an index completes when
 *     that index is visible, and what they see never goes backwards, not even across a crash.
 * S4  A turn that changes a table that is not deferred (storage/databases.h) commits before
 *     anything leaves. Threads that read deferred tables choose whether to wait (visibility.h).
 *
 * Any other turn keeps its transaction open for the next one, which saves a commit per write.
 * keep_until_ms() and KEEP_ENTRIES bound the delay, and a full journal also forces a commit.
 */
#include <errno.h>
#include <string.h>

#include "server/base/err.h"
#include "server/consensus/core/core_internal.h"
#include "server/system/log.h"
#include "storage/databases.h"

enum {
    KEEP_MORE_MS = 100, /* Maximum that changes add to the commit delay. */
    KEEP_CHANGES = 10, /* Changes or entries that add 1 ms, because committing them takes longer. */
    KEEP_ENTRIES = 4096,
    MAP_SIZE_CHECK_MS = 100, /* Interval between checks of how full the map is. */
    /* The interval after a failed wait for a reader, because waiting blocks the core. */
    MAP_BUSY_MS = 5000,
};

int core_begin(struct core *core)
{
    return core->turn.txn ? 0 : err_up(env_write(core->config.env, &core->turn.txn));
}

static uint64_t keep_until_ms(const struct core *core)
{
    uint64_t entries = raft_node_applied_index(core->turn.raft) - core->visible_index;
    uint64_t more_ms = (core->uncommitted_changes + entries) / KEEP_CHANGES;

    return core->uncommitted_since_ms + core->config.commit_delay_ms +
           (more_ms < KEEP_MORE_MS ? more_ms : KEEP_MORE_MS);
}

/* Return whether the transaction has been open long enough, by entries or by time. */
static bool is_open_too_long(const struct core *core)
{
    if (!txn_changed(core->turn.txn))
        return false;
    return core->config.commit_delay_ms == 0 ||
           raft_node_applied_index(core->turn.raft) >= core->visible_index + KEEP_ENTRIES ||
           (core->uncommitted_since_ms != 0 && core->turn.now_ms >= keep_until_ms(core));
}

static bool commit_is_needed(const struct core *core)
{
    return raft_node_must_publish(core->turn.raft) || core->commit_wanted || core->reader_waits ||
           tables_need_commit(core->turn.txn);
}

static bool commit_is_due(const struct core *core)
{
    return commit_is_needed(core) || is_open_too_long(core);
}

/* S2: the flush is only for later entries, or for tables that are deferred. Other kinds of
 * responses wait for it. */
bool core_may_answer_early(const struct core *core)
{
    return raft_node_may_send_early(core->turn.raft) && core->config.commit_delay_ms != 0 &&
           !commit_is_needed(core) && list_is_empty(&core->answered);
}

bool core_must_flush(const struct core *core)
{
    return raft_node_must_secure(core->turn.raft) || commit_is_due(core);
}

int core_flush(struct core *core)
{
    int r = commit_is_due(core) ? ENV_JOURNAL_FULL : txn_sync_journal(core->turn.txn);

    if (r == ENV_JOURNAL_FULL)
        return err_up(core_commit(core));
    if (r == 0)
        core_keep_open(core);
    return err_up(r);
}

int core_commit(struct core *core)
{
    bool changed = txn_changed(core->turn.txn);
    int r = txn_commit(steal(core->turn.txn));

    if (r < 0)
        return err_up(r);
    core->visible_index = raft_node_applied_index(core->turn.raft);
    if (changed)
        core->reload_ms = 0;
    core->uncommitted_since_ms = 0;
    core->uncommitted_changes = 0;
    core->commit_wanted = core->reader_waits = false;
    return 0;
}

void core_keep_open(struct core *core)
{
    if (!txn_changed(core->turn.txn))
        txn_abort(steal(core->turn.txn));
    else if (core->uncommitted_since_ms == 0)
        core->uncommitted_since_ms = core->turn.now_ms;
}

uint64_t core_commit_deadline(const struct core *core)
{
    return core->turn.txn ? keep_until_ms(core) : UINT64_MAX;
}

int core_grow_map(struct core *core)
{
    int r;

    if (!core->config.map_grows || core->turn.now_ms < core->map_check_at_ms)
        return 0;
    core->map_check_at_ms = core->turn.now_ms + MAP_SIZE_CHECK_MS;
    if (!env_map_is_nearly_full(core->config.env))
        return 0;
    r = core->turn.txn ? core_commit(core) : 0;
    if (r == 0)
        r = env_grow_if_needed(core->config.env);
    if (r != -EBUSY)
        return err_up(r);
    core->map_check_at_ms = core->turn.now_ms + MAP_BUSY_MS;
    return 0;
}

void core_final_commit(struct core *core)
{
    int r = core->turn.txn ? core_commit(core) : 0;

    if (r < 0) /* Nothing is lost, because the log has it all. */
        log_warning("core.left_uncommitted error=\"%s\"", strerror(-r));
}
