/*
 * API calls in the core. A call is on exactly one list, or in one proposal:
 *
 *   arrived ──> parked ──┬─ leading: proposal (writes), reading ──> a round (reads) ──> answered
 *      │        ▲ ▲      └─ following: forwarded ──> applying (until applied here) ──> answered
 *      ▼        │ └── leadership changed before anything was done
 *   waiting ────┘ (clients' writes)
 */
#include <stdlib.h>
#include <string.h>

#include "proto/limits/api.h"
#include "server/api/operation.h"
#include "server/api/volumes/departure.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_internal.h"
#include "server/consensus/core/forward.h"
#include "server/consensus/core/reads.h"
#include "server/consensus/members/member_changes.h"

enum { CHECK_INTERVAL_MS = 100 }; /* Interval between deadline checks. */

void call_finish(struct core *core, struct call *call, enum call_outcome outcome)
{
    call->outcome = outcome;
    list_append(&core->answered, &call->link);
}

void call_refuse(struct core *core, struct call *call, Command__Problem *problem)
{
    call->result = mem_new(Command__CommandResult);
    command__command_result__init(call->result);
    call->result->problem = problem;
    call_finish(core, call, CALL_DONE);
}

static void refuse(struct core *core, struct call *call, Command__Problem *problem)
{
    call->index = core->turn.raft ? raft_node_applied_index(core->turn.raft) : core->visible_index;
    call_refuse(core, call, problem);
}

/* Refuse a call because the disk is full: it was not executed, or the turn that executed it
 * failed. */
static void refuse_full(struct core *core, struct call *call, bool submitted)
{
    refuse(core, call, core_full_problem(core, submitted));
}

static bool knows_leader(const struct core *core)
{
    return core->turn.raft && raft_node_leader(core->turn.raft) != 0;
}

/* Return whether a client's call has had the same working leader since it arrived. If such a call
 * is late, the cause is overload and not a failure. */
static bool has_kept_leader(const struct core *core, const struct call *call)
{
    return call->share.caller && knows_leader(core) &&
           (core->turn.ready || !raft_node_leads(core->turn.raft)) &&
           core->calls.doubted_ms + LIMIT_API_TIMEOUT_MS < call->deadline_ms;
}

/* A write that may be done cannot be throttled, but a slow leader will still tell its result. The
 * operator's commands do not wait that long. */
static bool is_expired(const struct core *core, const struct call *call, bool may_be_done)
{
    bool awaits_result =
        may_be_done && call->write && !call->share.is_urgent && has_kept_leader(core, call);

    return core->turn.now_ms >= call->deadline_ms + (awaits_result ? LIMIT_API_OVERTIME_MS : 0);
}

/* A core without a Raft node is waiting for disk space. */
static void expire_call(struct core *core, struct call *call, bool may_be_done)
{
    if (!core->turn.raft && call->write && !may_be_done)
        refuse_full(core, call, false);
    else if (may_be_done && call->write)
        call_finish(core, call, CALL_UNKNOWN);
    else
        call_finish(core, call,
                    has_kept_leader(core, call) && !core_is_upgrading(core) ? CALL_THROTTLED
                                                                            : CALL_NO_LEADER);
}

void calls_complete(struct core *core)
{
    list_each (link, &core->answered) {
        struct call *call = list_entry(link, struct call, link);

        call->is_followed = call->owner && link->next != &core->answered &&
                            list_entry(link->next, struct call, link)->owner == call->owner;
        list_remove(link);
        core->calls.count--;
        core->calls.admitted_bytes -= call->weight;
        call->done(call);
    }
}

static void read_locally(struct core *core, struct call *call)
{
    if (core->stopped || !core->turn.raft) {
        call_finish(core, call, CALL_NO_LEADER);
        return;
    }
    call->index = raft_node_applied_index(core->turn.raft);
    reads_finish(core, call);
}

/* ---- arriving */

static bool can_admit(const struct calls *calls)
{
    return calls->admitted_bytes < CALLS_WINDOW_BYTES && !list_is_empty(&calls->waiting.items);
}

static void admit(struct calls *calls)
{
    while (can_admit(calls)) {
        struct call *call = list_entry(fair_queue_take(&calls->waiting), struct call, share);

        call->weight = call->share.bytes + FAIR_ITEM_BYTES;
        calls->admitted_bytes += call->weight;
        list_append(&calls->parked, &call->link);
    }
}

/* Without a leader the window is full because nothing completes, so callers are not throttled. */
static void shed(struct core *core, uint64_t wait_ms)
{
    struct list calls;

    list_init(&calls);
    fair_queue_shed(&core->calls.waiting, core->turn.now_ms, wait_ms, CALLS_WAITING_BYTES, &calls);
    list_each (link, &calls) {
        struct call *call = list_entry(link, struct call, share.link);

        if (core->stopped)
            call_finish(core, call, CALL_NO_LEADER);
        else if (knows_leader(core))
            call_finish(core, call, CALL_THROTTLED);
        else
            expire_call(core, call, false);
    }
}

void calls_add(struct core *core, struct call *call)
{
    call->weight = 0;
    if (call->wall_ms >
        core->turn.wall_ms) /* A resource's timestamp must not precede its request. */
        core->turn.wall_ms = call->wall_ms;
    if (polls_handles(call)) {
        polls_add(core, call);
        return;
    }
    core->calls.count++;
    call->deadline_ms = core->turn.now_ms + (call->timeout_ms ?: LIMIT_API_TIMEOUT_MS);
    if (call->stale && !core_is_upgrading(core))
        call_finish(core, call, CALL_STALE);
    else if (call->local)
        read_locally(core, call);
    else if (core->stopped)
        call_finish(core, call, CALL_NO_LEADER);
    else if (core->calls.count > LIMIT_API_CALLS)
        call_finish(core, call,
                    call->share.caller && knows_leader(core) ? CALL_THROTTLED : CALL_NO_LEADER);
    else if (call->write && call->share.caller)
        fair_queue_add(&core->calls.waiting, &call->share, core->turn.now_ms);
    else
        list_append(&core->calls.parked, &call->link);
    admit(&core->calls);
}

void calls_accept(struct core *core, struct list *arrived)
{
    list_each (link, arrived) {
        list_remove(link);
        calls_add(core, list_entry(link, struct call, link));
    }
    admit(&core->calls);
    shed(core, CALLS_WAIT_MS);
}

/* ---- leading */

static void call_applied(void *context, struct proposal *proposal,
                         const Command__CommandResult *result)
{
    struct core *core = context;
    struct call *call = proposal->call;

    (void)result;
    view_release(core->turn.view, proposal->token, 0);
    planning_view_changed(&core->planning);
    if (!call)
        return; /* The call timed out and was already answered. */
    if (!proposal->result && core->shutting) {
        refuse_full(core, call, proposal->submitted);
        return;
    }
    if (!proposal->result) {
        call_finish(core, call, proposal->submitted ? CALL_UNKNOWN : CALL_NO_LEADER);
        return;
    }
    call->result = steal(proposal->result);
    call->index = proposal->index;
    call_finish(core, call, CALL_DONE);
}

void call_collect(struct core *core, struct call *call, const Command__CommandResult *result)
{
    if (call->collect && result && !result->problem)
        call->collect(call, result, core->turn.txn);
}

static int propose_run_task(struct core *core, struct call *call)
{
    Command__Command *command = command_new(core);
    Command__Problem *problem = NULL;
    struct proposal *proposal;
    uint64_t token = 0;
    int r = planning_run_task(&core->planning, (const Ecs__RunTaskRequest *)call->request, command,
                              &token, &problem);

    if (r < 0 || problem) {
        command__command__free_unpacked(command, NULL);
        if (problem)
            refuse(core, call, problem);
        return err_up(r);
    }
    proposal = propose(core, command, call_applied, core);
    proposal->call = call;
    proposal->token = token;
    return 0;
}

static int propose_volume_job(struct core *core, struct call *call)
{
    Command__Command *command = command_new(core);
    Command__Problem *problem = NULL;
    int r;

    command_wrap_request(command, call->request, &core->rng);
    r = planning_volume_target(&core->planning, command->change_volume, &problem);
    if (r == 0 && !problem) {
        propose(core, command, call_applied, core)->call = call;
        return 0;
    }
    command__command__free_unpacked(command, NULL);
    if (problem)
        refuse(core, call, problem);
    return err_up(r);
}

static int propose_call(struct core *core, struct call *call)
{
    const struct operation *operation = call->operation;
    struct stamp stamp = {.time_ms = core->turn.wall_ms, .rng = &core->rng};
    Command__Problem *problem = NULL;
    Command__Command *command;
    const char *full;
    int r;

    if (operation->grows && core_lacks_space(core, &full)) {
        refuse(core, call, core_short_problem(full));
        return 0;
    }
    if (operation->kind == OPERATION_PLACES)
        return err_up(propose_run_task(core, call));
    if (planning_chooses_target(call->request))
        return err_up(propose_volume_job(core, call));
    if (operation->kind == OPERATION_MANAGES)
        return err_up(manage_begin(&core->membership, call));
    r = departure_check(core->turn.txn, call->request, &problem);
    if (problem)
        refuse(core, call, problem);
    if (r < 0 || problem)
        return err_up(r);
    command = command_build(operation, call->request, &stamp);
    propose_copy(core, command, call_applied, core)->call = call;
    command_release(command, call->request);
    return 0;
}

void call_requeue(struct core *core, struct call *call)
{
    list_remove(&call->link);
    list_append(&core->calls.parked, &call->link);
}

void calls_leadership(struct core *core)
{
    uint64_t leader = raft_node_leader(core->turn.raft);

    if (leader != core->calls.known_leader && core->calls.known_leader != 0)
        forward_leader_changed(core, core->calls.known_leader);
    if (leader != 0)
        forward_leader_known(core, leader);
    if (leader != core->calls.known_leader)
        core->calls.doubted_ms = core->turn.now_ms;
    core->calls.known_leader = leader;
    if (!core->turn.ready)
        reads_requeue(core);
}

void calls_doubt_leader(struct core *core, uint64_t peer)
{
    if (peer == core->calls.known_leader)
        core->calls.doubted_ms = core->turn.now_ms;
}

/* ---- the turn */

static int route(struct core *core)
{
    uint64_t leader = raft_node_leader(core->turn.raft);
    bool may_forward = leader != 0 && leader != core->config.id &&
                       !raft_node_leads(core->turn.raft) &&
                       core->turn.now_ms >= core->forwarding.after_ms;

    list_each (link, &core->calls.parked) {
        struct call *call = list_entry(link, struct call, link);
        int r = 0;

        if (!core->turn.ready && !core->turn.upgrading && !may_forward)
            continue;
        if (core_is_upgrading(core) && !(call->write && call->operation->kind == OPERATION_MANAGES))
            continue;
        if (call->write && raft_node_transferring(core->turn.raft))
            continue; /* The next leader will propose it. */
        list_remove(link);
        if (call->write && !core_level_allows(core, call->request)) {
            refuse(core, call, core_level_problem(core, call));
            continue;
        }
        if (may_forward)
            forward_call(core, call, leader);
        else if (call->write)
            r = propose_call(core, call);
        else
            reads_add(core, call);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}

static void finish_applied(struct core *core, struct call *call)
{
    list_remove(&call->link);
    if (call->write) {
        call_collect(core, call, call->result);
        call_finish(core, call, CALL_DONE);
    } else {
        reads_finish(core, call);
    }
}

/* The leader responds to writes in log order. check_applying() finds any call that this misses. */
void calls_applied(struct core *core, uint64_t index)
{
    list_each (link, &core->calls.applying) {
        struct call *call = list_entry(link, struct call, link);

        if (call->index > index)
            return;
        finish_applied(core, call);
    }
}

static void check_applying(struct core *core)
{
    uint64_t applied = raft_node_applied_index(core->turn.raft);

    list_each (link, &core->calls.applying) {
        struct call *call = list_entry(link, struct call, link);

        if (call->index <= applied)
            finish_applied(core, call);
    }
}

static void expire_list(struct core *core, struct list *head, bool may_be_done)
{
    list_each (link, head) {
        struct call *call = list_entry(link, struct call, link);

        if (!is_expired(core, call, may_be_done))
            continue;
        list_remove(link);
        if (call->result)
            command__command_result__free_unpacked(steal(call->result), NULL);
        expire_call(core, call, may_be_done);
    }
}

static void expire_proposed(struct core *core)
{
    list_each (link, &core->proposals.proposed) {
        struct proposal *proposal = list_entry(link, struct proposal, link);

        if (!proposal->call || !is_expired(core, proposal->call, true))
            continue;
        call_finish(core, steal(proposal->call), CALL_UNKNOWN);
    }
}

static void expire(struct core *core)
{
    if (core->turn.now_ms < core->calls.checked_ms + CHECK_INTERVAL_MS)
        return;
    core->calls.checked_ms = core->turn.now_ms;
    expire_list(core, &core->calls.parked, false);
    expire_list(core, &core->calls.reading, false);
    list_each (link, &core->calls.rounds)
        expire_list(core, &list_entry(link, struct read_round, link)->calls, false);
    expire_list(core, &core->forwarding.calls, true);
    expire_list(core, &core->calls.applying, true);
    expire_list(core, &core->calls.managing, true);
    expire_proposed(core);
}

int calls_turn(struct core *core)
{
    int r = route(core);

    if (r < 0)
        return err_up(r);
    r = reads_turn(core);
    if (r < 0)
        return err_up(r);
    check_applying(core);
    manage_turn(&core->membership);
    expire(core);
    return 0;
}

uint64_t calls_deadline(const struct core *core)
{
    if (core->calls.count == 0)
        return UINT64_MAX;
    if (can_admit(&core->calls))
        return core->turn.now_ms;
    if (!list_is_empty(&core->calls.parked) && core->forwarding.after_ms > core->turn.now_ms)
        return core->forwarding.after_ms;
    return core->calls.checked_ms + CHECK_INTERVAL_MS;
}

static void stop_list(struct core *core, struct list *head, enum call_outcome outcome)
{
    list_each (link, head) {
        struct call *call = list_entry(link, struct call, link);

        list_remove(link);
        if (call->result)
            command__command_result__free_unpacked(steal(call->result), NULL);
        call_finish(core, call, outcome);
    }
}

void calls_stop(struct core *core)
{
    reads_requeue(core);
    shed(core, 0);
    stop_list(core, &core->calls.parked, CALL_NO_LEADER);
    stop_list(core, &core->calls.reading, CALL_NO_LEADER);
    stop_list(core, &core->forwarding.calls, CALL_UNKNOWN);
    stop_list(core, &core->calls.applying, CALL_UNKNOWN);
    stop_list(core, &core->calls.managing, CALL_UNKNOWN);
}

void calls_requeue_reads(struct core *core)
{
    list_each (link, &core->answered) {
        struct call *call = list_entry(link, struct call, link);

        if (call->local) /* Its thread must not wait until the disk has space again. */
            call->outcome = CALL_NO_LEADER;
        if (call->write || call->outcome != CALL_DONE || forward_is_remote(call))
            continue;
        list_remove(link);
        list_append(&core->calls.parked, link);
    }
    reads_requeue(core);
}

void calls_shut_turn(struct core *core)
{
    struct list calls;

    list_init(&calls);
    inbox_take(&core->inbox, &calls, NULL);
    calls_accept(core, &calls);
    polls_shut_turn(core);
    expire(core);
    calls_complete(core);
}
