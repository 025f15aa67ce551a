/*
 * The core's turn. Correctness depends on its order: read frames and calls, run Raft, apply, make
 * the leader's plans, make the writes durable (core_commit.c), and only then send frames and
 * responses. Only those that do not depend on the sync go first.
 */
#include "server/consensus/core/core.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/core_internal.h"
#include "server/consensus/raft/snapshot_fetch.h"
#include "server/manager/dispatch/machine_probes.h"
#include "server/manager/dispatch/worker_timeouts.h"
#include "storage/databases.h"
#include "storage/log.h"

enum {
    /* Limits on what one turn applies, so that a manager that is far behind can still respond and
     * lead. */
    APPLY_ENTRIES = 512,
    APPLY_CHANGES = 500,
    APPLY_BYTES = 2 << 20,
    /* A turn that has to commit applies more, because later entries often change the same pages. */
    APPLY_CHANGES_COMMITTING = 3000,
};

/* ---- input */

void core_submit(struct core *core, struct call *call)
{
    list_init(&call->link);
    call->result = NULL;
    if (inbox_add(&core->inbox, &core->inbox.calls, &call->link)) {
        core->config.wake(core->config.context);
        return;
    }
    call->outcome = CALL_NO_LEADER;
    call->done(call);
}

void core_rpc(struct core *core, struct rpc *rpc)
{
    list_init(&rpc->link);
    rpc->response = NULL;
    if (inbox_add(&core->inbox, &core->inbox.rpcs, &rpc->link))
        core->config.wake(core->config.context);
    else
        rpc->done(rpc); /* No response: the connection ends with the process. */
}

void core_note_rpc_backlog(struct core *core)
{
    worker_timeouts_note_backlog(&core->dispatch);
}

void core_join(struct core *core, uint64_t guest, Peer__PeerFrame *frame)
{
    admission_add(&core->membership, guest, frame);
}

bool core_probe_answered(struct core *core, const struct machine_probe *probe, uint64_t now_ms)
{
    return machine_probes_answered(&core->dispatch, probe, now_ms);
}

static int drain_inbox(struct core *core)
{
    struct list calls, rpcs;

    list_init(&calls);
    list_init(&rpcs);
    inbox_take(&core->inbox, &calls, &rpcs);
    calls_accept(core, &calls);
    return err_up(dispatch_accept(&core->dispatch, &rpcs));
}

/* ---- apply */

static int follow_changes(struct core *core, uint64_t index)
{
    const struct feed_time time = core_feed_time(core);
    int r = view_feed(core->turn.view, core->turn.txn, &time, &core->changes);

    for (size_t i = 0; r == 0 && i < core->changes.count; i++) {
        const struct change *change = &core->changes.items[i];

        if (change->kind == CHANGE_LEVEL)
            r = core_set_level(core, change->seq);
        if (change->kind == CHANGE_DIFFERS)
            r = core_fatal_differs(core, index);
        if (r == 0)
            r = dispatch_changed(&core->dispatch, index, change);
        if (r == 0 && change->kind == CHANGE_QUEUE)
            polls_wake(core, change->seq, index);
        if (r == 0 && core->turn.ready && core->config.changed)
            r = core->config.changed(core->config.context, &core->turn, change);
    }
    if (core->changes.count > 0)
        planning_view_changed(&core->planning);
    core->changes.count = 0;
    return err_up(r);
}

/* Report to the core's owner which entry comes next, in case applying it crashes the process. */
static int report_applying(struct core *core, uint64_t index, uint64_t term)
{
    return core->config.applying ? err_up(core->config.applying(core->config.context, index, term))
                                 : 0;
}

static int apply_entry(struct core *core, uint64_t index, const struct log_entry *entry)
{
    Command__CommandResult *result = NULL;
    int r = report_applying(core, index, entry->term);

    if (r == 0)
        r = apply(core->turn.txn, index, entry->data, &core->changes, &result);
    if (r < 0)
        return err_up(r);
    core->uncommitted_changes += core->changes.count;
    r = follow_changes(core, index);
    proposals_applied(core, index, result);
    return r < 0 ? err_up(r) : err_up(report_applying(core, 0, 0));
}

static int skip_entry(struct core *core, uint64_t index, const struct log_entry *entry)
{
    int r = apply_passed(core->turn.txn, index, entry->term, entry->data);

    return r < 0 ? err_up(r) : err_up(core_quarantine_load(core, core->turn.txn));
}

static bool has_applied_enough(const struct core *core, size_t changes)
{
    return changes >= APPLY_CHANGES &&
           (changes >= APPLY_CHANGES_COMMITTING || !tables_need_commit(core->turn.txn));
}

static int apply_committed(struct core *core)
{
    struct log_entry entry;
    uint64_t index;
    size_t count = 0, changes = 0, bytes = 0;
    int r;

    core->behind = false;
    while ((r = raft_node_next(core->turn.raft, &index, &entry)) == 0) {
        size_t before = core->uncommitted_changes;

        bytes += entry.data.len;
        r = core_is_fatal(core, index) ? skip_entry(core, index, &entry)
                                       : apply_entry(core, index, &entry);
        if (r < 0)
            return err_up(r);
        if (core_fatal_applied(core, index))
            return 0;
        calls_applied(core, index);
        changes += core->uncommitted_changes - before;
        core->behind =
            ++count == APPLY_ENTRIES || bytes >= APPLY_BYTES || has_applied_enough(core, changes);
        if (core->behind)
            return 0;
    }
    return r == RAFT_NODE_NONE ? 0 : err_up(r);
}

/* ---- leadership */

static int notice_leadership(struct core *core)
{
    uint64_t term = raft_node_term(core->turn.raft);
    bool leads = raft_node_leads(core->turn.raft);
    bool ready = raft_node_ready(core->turn.raft) && !core_is_upgrading(core);
    bool lost = core->leads && (!leads || term != core->turn.term);
    bool gained = ready && (!core->turn.ready || term != core->turn.term);

    core->turn.term = term;
    core->leads = leads;
    core->turn.ready = ready;
    core->turn.upgrading = raft_node_ready(core->turn.raft) && !ready;
    if (lost) {
        proposals_abandon(core);
        dispatch_lose(&core->dispatch);
        lead_on_leadership_lost(core);
    }
    calls_leadership(core);
    return gained ? err_up(dispatch_lead(&core->dispatch)) : 0;
}

/* ---- the turn */

static int read_input(struct core *core)
{
    int r = raft_node_begin(core->turn.raft, core->turn.txn, core->turn.now_ms);

    if (r < 0)
        return err_up(r);
    r = core_handle_frames(core);
    if (r < 0)
        return err_up(r);
    core_handle_lost_peers(core);
    r = raft_node_tick(core->turn.raft);
    if (r < 0)
        return err_up(r);
    r = notice_leadership(core);
    if (r < 0)
        return err_up(r);
    return err_up(drain_inbox(core));
}

static int decide(struct core *core)
{
    int r = core_fatal_turn(core);

    if (r < 0)
        return err_up(r);
    r = apply_committed(core);
    if (r < 0)
        return err_up(r);
    r = notice_leadership(core); /* What was applied may have made this leader ready. */
    if (r < 0)
        return err_up(r);
    r = polls_turn(core);
    if (r < 0)
        return err_up(r);
    r = calls_turn(core);
    if (r < 0)
        return err_up(r);
    r = dispatch_turn(&core->dispatch);
    if (r < 0)
        return err_up(r);
    r = lead_turn(core);
    if (r < 0)
        return err_up(r);
    r = lead_timers_turn(core);
    if (r < 0)
        return err_up(r);
    r = lead_space_turn(core);
    if (r < 0)
        return err_up(r);
    r = lead_clock_turn(core);
    if (r < 0)
        return err_up(r);
    r = admission_turn(&core->membership);
    if (r < 0)
        return err_up(r);
    r = snapshot_fetch_turn(core);
    if (r < 0)
        return err_up(r);
    r = certify_turn(core);
    if (r < 0)
        return err_up(r);
    r = proposals_submit(core);
    if (r < 0)
        return err_up(r);
    return err_up(raft_node_end(core->turn.raft));
}

/* The API's threads then print these responses, and read the next requests, during the sync. */
static void answer_early(struct core *core)
{
    if (!core_may_answer_early(core) || !proposals_finish_calls(core))
        return;
    core_publish_status(core);
    calls_complete(core);
}

static int turn_once(struct core *core)
{
    int r = core_begin(core);

    if (r < 0)
        return err_up(r);
    r = read_input(core);
    if (r == 0)
        r = decide(core);
    if (r < 0) {
        txn_abort(steal(core->turn.txn));
        return err_up(r);
    }
    if (core_must_flush(core)) {
        core_send_appends(core);
        answer_early(core);
        r = core_flush(core);
        if (r < 0)
            return err_up(r);
    } else {
        core_keep_open(core);
    }
    core_send_held(core);
    core_publish_members(core);
    core_publish_status(core);
    proposals_finish(core);
    calls_complete(core);
    core_complete_rpcs(core);
    admission_finish(&core->membership);
    certify_finish(core);
    core_send_held(core); /* Responses to calls from other managers. */
    return 0;
}

/* A fetched snapshot replaces the whole state, so nothing may be uncommitted. */
static int adopt_snapshot(struct core *core)
{
    int r = core->turn.txn ? core_commit(core) : 0;

    if (r == 0)
        r = snapshot_fetch_adopt(core);
    if (r < 0 || !core->turn.raft)
        return err_up(r);
    core_publish_members(core);
    core_publish_status(core);
    calls_complete(core);
    return 0;
}

int core_turn(struct core *core, uint64_t now_ms, uint64_t wall_ms)
{
    must(!core->stopped);
    if (now_ms > core->turn.now_ms)
        core->turn.now_ms = now_ms;
    core->turn.wall_ms = wall_ms;
    do {
        int r = core->turn.raft ? core_handle_result(core, turn_once(core))
                                : core_turn_while_full(core);

        if (r < 0)
            return err_up(r);
    } while (core->turn.raft && raft_node_has_pending(core->turn.raft));
    if (core->turn.raft && snapshot_fetch_is_due(core))
        return err_up(core_handle_result(core, adopt_snapshot(core)));
    if (!core->turn.raft)
        core_publish_status(core);
    core_check_space(core);
    return core->turn.raft ? err_up(core_handle_result(core, core_grow_map(core))) : 0;
}

void core_poll_done(struct core *core, uint64_t now_ms)
{
    if (core->turn.raft)
        raft_node_turn_ended(core->turn.raft, now_ms);
}

static uint64_t sooner(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t core_deadline(const struct core *core)
{
    uint64_t at;

    if (!core->turn.raft)
        return sooner(core->reload_at_ms, sooner(calls_deadline(core), polls_deadline(core)));
    at = sooner(raft_node_deadline(core->turn.raft), core_commit_deadline(core));
    if (core->behind)
        return core->turn.now_ms;
    at = sooner(at, calls_deadline(core));
    at = sooner(at, polls_deadline(core));
    at = sooner(at, lead_timers_deadline(core));
    at = sooner(at, dispatch_deadline(&core->dispatch));
    at = sooner(at, snapshot_fetch_deadline(core));
    at = sooner(at, core_fatal_deadline(core));
    return sooner(at, lead_deadline(core));
}

/* ---- lifecycle */

static void init_lists(struct core *core)
{
    struct list *heads[] = {
        &core->frames,           &core->proposals.finished,  &core->answered,
        &core->answered_rpcs,    &core->proposals.proposing, &core->proposals.proposed,
        &core->calls.parked,     &core->calls.reading,       &core->calls.rounds,
        &core->forwarding.calls, &core->calls.applying,      &core->calls.managing,
    };

    for (size_t i = 0; i < sizeof heads / sizeof *heads; i++)
        list_init(heads[i]);
}

int core_open(const struct core_config *config, uint64_t now_ms, uint64_t wall_ms,
              struct core **out)
{
    struct core *core = mem_new(struct core);
    int r;

    core->config = *config;
    core->turn.now_ms = now_ms;
    core->turn.wall_ms = wall_ms;
    rng_seed(&core->rng, config->seed);
    core->forwarding.number = rng_next(&core->rng);
    inbox_init(&core->inbox);
    outbox_init(&core->outbox);
    pthread_mutex_init(&core->status_lock, NULL);
    init_lists(core);
    fair_queue_init(&core->calls.waiting);
    polls_init(&core->polls);
    dispatch_init(&core->dispatch, core, &core->config, &core->turn);
    planning_init(&core->planning, core, &core->config, &core->turn, &core->rng, &core->dispatch);
    membership_init(&core->membership, core, &core->config, &core->turn, &core->rng,
                    &core->calls.managing);
    core->snapshot_fetch = snapshot_fetch_new();
    core->fatal.entry = config->fatal;
    r = core_try_load(core);
    if (r < 0) {
        core_free(core);
        return err_up(r);
    }
    if (core->turn.raft && config->has_crashed)
        raft_node_restarted(core->turn.raft);
    if (core->turn.raft)
        core_publish_members(core);
    else
        core_log_full(core);
    core_publish_status(core);
    *out = core;
    return 0;
}

void core_reconfigure(struct core *core, const struct core_config *config)
{
    if (config->has_store != core->config.has_store) /* It decides an attribute of workers. */
        dispatch_register_again(&core->dispatch);
    core->config.registry = config->registry;
    core->config.has_store = config->has_store;
    core->config.worker_grace_ms = config->worker_grace_ms;
    core->config.healthy_after_ms = config->healthy_after_ms;
    core->config.manager_lost_ms = config->manager_lost_ms;
    core->config.voters = config->voters;
    core->config.worker_flapping_ms = config->worker_flapping_ms;
}

void core_stop(struct core *core)
{
    struct list calls, rpcs;

    list_init(&calls);
    list_init(&rpcs);
    core->stopped = true;
    inbox_close(&core->inbox);
    inbox_take(&core->inbox, &calls, &rpcs);
    calls_accept(core, &calls);
    list_splice(&core->answered_rpcs, &rpcs);
    proposals_abandon(core);
    proposals_finish(core);
    polls_stop(core);
    calls_stop(core);
    dispatch_lose(&core->dispatch);
    calls_complete(core);
    core_complete_rpcs(core);
    core_final_commit(core);
}

void core_free(struct core *core)
{
    if (!core)
        return;
    if (!core->stopped)
        core_stop(core);
    core_drop_frames(core);
    outbox_drop(&core->outbox);
    admission_stop(&core->membership);
    snapshot_fetch_free(core->snapshot_fetch);
    snapshot_serve_fini(&core->serving);
    certify_fini(core);
    core_quarantine_fini(core);
    raft_node_free(core->turn.raft);
    view_free(core->turn.view);
    changes_fini(&core->changes);
    inbox_fini(&core->inbox);
    pthread_mutex_destroy(&core->status_lock);
    planning_fini(&core->planning);
    free(core);
}
