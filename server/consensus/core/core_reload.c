/*
 * Recovery from a full disk. As with any storage failure, memory is then ahead of the disk; but
 * this failure is temporary, and reads can continue. So the turn is rolled back, waiting writes are
 * answered, and the Raft node and the view are reopened from the durable state, as a restart would
 * do, until that succeeds (docs/dev/decisions/0014).
 */
#include <errno.h>
#include <stdio.h>

#include "server/base/err.h"
#include "server/consensus/core/core_internal.h"
#include "server/consensus/raft/snapshot_fetch.h"
#include "server/consensus/raft/snapshot_serve.h"
#include "server/manager/dispatch/worker_timeouts.h"
#include "storage/log.h"

enum {
    RELOAD_FIRST_MS = 100,
    RELOAD_MAX_MS = 2000,
};

/* Create the journal. If a full disk has no space for it, turns that write commit instead. */
static int ensure_journal(struct core *core)
{
    int r = core->config.journal_bytes == 0
                ? 0
                : env_journal_enable(core->config.env, core->config.journal_bytes);

    return r == -ENOSPC ? 0 : err_up(r);
}

static int load(struct core *core)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct raft_node_config raft = {
        .self = core->config.id,
        .first = core->config.first,
        .first_count = core->config.first_count,
        .keep_entries = core->config.keep_entries,
        .election_ms = core->config.election_ms,
        .election_min_ms = core->config.election_min_ms,
        .election_max_ms = core->config.election_max_ms,
        .heartbeat_ms = core->config.raft_heartbeat_ms,
        .seed = rng_next(&core->rng),
        .send = core_hold_for_raft,
        .context = core,
    };
    const struct feed_time time = core_feed_time(core);
    bool fed;
    int r;

    core->turn.view = snapshot_fetch_take_view(core);
    fed = core->turn.view != NULL;
    if (!fed)
        core->turn.view = view_new();
    planning_view_changed(&core->planning);
    r = ensure_journal(core);
    if (r == 0)
        r = core_allocate_reserve(core);
    if (r == 0)
        r = env_write(core->config.env, &txn);
    if (r < 0)
        return err_up(r);
    r = log_format(txn);
    if (r == 0)
        r = core_load_level(core, txn);
    if (r == 0)
        r = log_owner(txn, core->config.id);
    if (r == 0 && core->config.record)
        r = log_self_put(
            txn, &(struct log_self){core->config.id, core->config.cluster, core->config.record});
    if (r == 0)
        r = raft_node_open(&raft, txn, core->turn.now_ms, &core->turn.raft);
    if (r == 0 && !fed)
        r = view_feed_all(core->turn.view, txn, &time);
    if (r == 0)
        r = core_quarantine_load(core, txn);
    if (r == 0)
        r = worker_timeouts_load(&core->dispatch, txn);
    if (r < 0)
        return err_up(r);
    core->visible_index = raft_node_applied_index(core->turn.raft);
    polls_wake_all(core);
    core_fatal_load(core);
    snapshot_serve_hold_log(core);
    return err_up(txn_commit(steal(txn)));
}

/* The node is still as the failed turn left it, so only its member names may be used. */
static void save_name(struct core *core)
{
    size_t count;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);
    const struct member *self = member_find(members, count, core->config.id);

    snprintf(core->full_name, sizeof core->full_name, "%s", self ? self->name : "");
}

/* Roll back the turn, and close `raft` and `view`. Waiting writes are answered, with a full disk as
 * the reason if `full`; reads keep waiting. */
static void shut(struct core *core, bool full)
{
    txn_abort(steal(core->turn.txn));
    outbox_drop(&core->outbox); /* They may promise what was not stored. */
    calls_requeue_reads(core);
    if (full)
        save_name(core);
    core->shutting = full;
    proposals_abandon(core);
    dispatch_lose(&core->dispatch);
    proposals_finish(core);
    core->shutting = false;
    admission_stop(&core->membership);
    calls_complete(core);
    core_complete_rpcs(core);
    core_send_held(core); /* Responses to calls from other managers. */
    core_drop_frames(core);
    raft_node_free(steal(core->turn.raft));
    view_free(steal(core->turn.view));
    core->changes.count = 0;
    core->lost_count = 0;
    core->behind = core->reader_waits = core->commit_wanted = false;
    core->uncommitted_since_ms = 0;
    core->calls.known_leader = 0;
    core->leads = core->turn.ready = core->turn.upgrading = core->settings_proposed = false;
}

static void schedule_reload(struct core *core)
{
    core->reload_ms = core->reload_ms ? 2 * core->reload_ms : RELOAD_FIRST_MS;
    if (core->reload_ms > RELOAD_MAX_MS)
        core->reload_ms = RELOAD_MAX_MS;
    core->reload_at_ms = core->turn.now_ms + core->reload_ms;
}

int core_handle_result(struct core *core, int r)
{
    if (r == -ESTALE) /* Our tables differ from the other managers' (core_fatal.c). */
        return err_up(core_reopen(core));
    if (r != -ENOSPC)
        return r < 0 ? err_up(r) : 0;
    schedule_reload(core);
    if (core_spend_reserve(core))
        core->reload_at_ms = core->turn.now_ms;
    core_log_full(core);
    shut(core, true);
    return 0;
}

int core_try_load(struct core *core)
{
    int r = load(core);

    if (r == 0)
        return 0;
    raft_node_free(steal(core->turn.raft));
    view_free(steal(core->turn.view));
    if (r != -ENOSPC)
        return err_up(r);
    schedule_reload(core);
    return 0;
}

int core_reopen(struct core *core)
{
    shut(core, false);
    return err_up(core_try_load(core));
}

int core_turn_while_full(struct core *core)
{
    core_drop_frames(core);
    core->lost_count = 0;
    calls_shut_turn(core);
    if (core->turn.now_ms < core->reload_at_ms)
        return 0;
    return err_up(core_try_load(core));
}
