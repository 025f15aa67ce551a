/*
 * Handles workers' calls on the leader: finds the caller's session and passes the call on
 * (register.h, pulls.h, reports.h, leases.h, prefetch_calls.h). Responses are built in
 * assignments.h, and the leader's per-worker state is in sessions.h.
 */
#include "server/manager/dispatch/dispatch.h"

#include <sys/param.h>

#include "proto/lease.pb-c.h"
#include "proto/prefetch.pb-c.h"
#include "server/api/state/apply.h"
#include "server/base/err.h"
#include "server/base/text.h"
#include "server/manager/detection/clock_vote.h"
#include "server/manager/dispatch/assignments.h"
#include "server/manager/dispatch/leader_calls.h"
#include "server/manager/dispatch/machine_probes.h"
#include "server/manager/dispatch/prefetch_calls.h"
#include "server/manager/dispatch/pulls.h"
#include "server/manager/dispatch/register.h"
#include "server/manager/dispatch/reports.h"
#include "server/manager/dispatch/worker_health.h"
#include "server/manager/dispatch/worker_timeouts.h"

enum {
    REQUEST_BYTES = LIMIT_COMMAND_BYTES -
                    4096, /* Maximum request size; a request becomes one slightly larger command. */
};

void dispatch_init(struct dispatch *dispatch, struct core *core, const struct core_config *config,
                   const struct turn *turn)
{
    *dispatch = (struct dispatch){.core = core, .config = config, .turn = turn};
    list_init(&dispatch->pulls.sessions);
    list_init(&dispatch->reports.rpcs);
    list_init(&dispatch->leader_calls.rpcs);
    leases_init(&dispatch->leases);
}

size_t dispatch_awaited(const struct dispatch *dispatch)
{
    return dispatch->awaited;
}

bool dispatch_has_crowd(const struct dispatch *dispatch)
{
    return dispatch->connected > SESSIONS_CROWD;
}

static bool is_voters_address(const struct dispatch *dispatch, const char *address)
{
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);

    for (size_t i = 0; i < count; i++)
        if (members[i].role == MEMBER_VOTER && text_equals(address, members[i].host))
            return true;
    return false;
}

void dispatch_add_clocks(const struct dispatch *dispatch, struct clock_vote *vote)
{
    for (size_t seq = 0; seq < dispatch->sessions.count; seq++) {
        const struct session *session = dispatch->sessions.items[seq];

        if (!session || session->clock_origin_ms == 0 ||
            dispatch->turn->now_ms >
                session->last_seen_ms + 2 * (uint64_t)dispatch->config->worker_heartbeat_ms ||
            is_voters_address(dispatch, session->probe_address))
            continue;
        if (!clock_vote_add(vote, session->clock_origin_ms))
            return;
    }
}

void dispatch_register_again(struct dispatch *dispatch)
{
    for (size_t seq = 0; seq < dispatch->sessions.count; seq++)
        if (dispatch->sessions.items[seq])
            dispatch->sessions.items[seq]->is_outdated = true;
}

/* ---- calls */

/* Find the caller's session. If there is none, the worker is told to register and *out is NULL. */
static int identify(struct dispatch *dispatch, struct rpc *rpc, const char *worker_id,
                    uint64_t number, struct session **out)
{
    int r = sessions_identify(&dispatch->sessions, dispatch->turn->txn, worker_id, number, out);

    if (r < 0)
        return err_up(r);
    if (*out) {
        (*out)->last_seen_ms = dispatch->turn->now_ms;
        (*out)->is_back = true;
        liveness_agent_called(&(*out)->liveness, dispatch->turn->now_ms);
    } else {
        dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__REGISTER);
    }
    return 0;
}

static int handle_pull(struct dispatch *dispatch, struct rpc *rpc)
{
    const Worker__PullRequest *request = (const Worker__PullRequest *)rpc->request;
    struct session *session;
    int r = identify(dispatch, rpc, request->worker_id, request->session, &session);

    if (r < 0 || !session)
        return err_up(r);
    session->clock_origin_ms =
        request->wall_ms ? clock_origin_ms(request->wall_ms, dispatch->turn->now_ms) : 0;
    if (request->examined || health_is_agent_silent(session))
        health_record(dispatch, session, request->impairment);
    /* A delayed Register call may have ended a loss of which the agent knows nothing. */
    session->was_lost = session->was_lost && request->version != 0;
    if (session->is_outdated || session->was_lost)
        dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__REGISTER);
    else
        pulls_accept(dispatch, session, rpc);
    return 0;
}

static int handle_report(struct dispatch *dispatch, struct rpc *rpc, struct list *reports)
{
    const Worker__ReportRequest *request = (const Worker__ReportRequest *)rpc->request;
    struct session *session;
    int r = identify(dispatch, rpc, request->worker_id, request->session, &session);

    if (r == 0 && session)
        r = leases_filter_reports(dispatch, session->worker_seq, rpc);
    if (r == 0 && session)
        r = dispatch_report_add(dispatch, session, rpc, reports);
    return err_up(r);
}

static int handle_renew(struct dispatch *dispatch, struct rpc *rpc)
{
    const Lease__RenewRequest *request = (const Lease__RenewRequest *)rpc->request;
    struct session *session;
    int r = identify(dispatch, rpc, request->worker_id, request->session, &session);

    if (r == 0 && session)
        r = leases_accept(dispatch, session->worker_seq, rpc);
    return err_up(r);
}

/* This call is no sign of life: it also comes from an agent that takes no orders. */
static int handle_prefetch(struct dispatch *dispatch, struct rpc *rpc)
{
    const Prefetch__PrefetchRequest *request = (const Prefetch__PrefetchRequest *)rpc->request;
    struct session *session;
    int r = sessions_identify(&dispatch->sessions, dispatch->turn->txn, request->worker_id,
                              request->session, &session);

    if (r == 0 && session)
        r = prefetch_calls_answer(dispatch, session->worker_seq, rpc);
    else if (r == 0)
        dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__REGISTER);
    return err_up(r);
}

static int handle_rpc(struct dispatch *dispatch, struct rpc *rpc, struct list *reports)
{
    rpc->deadline_ms = dispatch->turn->now_ms + DISPATCH_APPLY_MS;
    if (!dispatch->turn->ready && !(dispatch->turn->upgrading && rpc->kind == RPC_REGISTER))
        dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__NOT_LEADER);
    else if (protobuf_c_message_get_packed_size(rpc->request) > REQUEST_BYTES)
        dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__REFUSED);
    else if (rpc->kind == RPC_REGISTER)
        return err_up(dispatch_register(dispatch, rpc));
    else if (rpc->kind == RPC_CERTIFY)
        return err_up(dispatch_certify(dispatch, rpc));
    else if (rpc->kind == RPC_RENEW)
        return err_up(handle_renew(dispatch, rpc));
    else if (rpc->kind == RPC_PREFETCH)
        return err_up(handle_prefetch(dispatch, rpc));
    else
        return err_up(rpc->kind == RPC_PULL ? handle_pull(dispatch, rpc)
                                            : handle_report(dispatch, rpc, reports));
    return 0;
}

int dispatch_accept(struct dispatch *dispatch, struct list *arrived)
{
    struct list reports;
    int r = 0;

    list_init(&reports);
    while (r == 0 && !list_is_empty(arrived)) {
        struct rpc *rpc = list_entry(arrived->next, struct rpc, link);

        list_remove(&rpc->link);
        if (rpc->kind == RPC_AWAIT_LEADER)
            leader_calls_accept(dispatch, rpc);
        else
            r = handle_rpc(dispatch, rpc, &reports);
    }
    dispatch_report(dispatch, &reports);
    return err_up(r);
}

static void expire_proposed(struct dispatch *dispatch)
{
    struct list overdue;

    list_init(&overdue);
    proposals_take_overdue_rpcs(dispatch->core, &overdue);
    list_each (link, &overdue) {
        list_remove(link);
        dispatch_answer_outcome(dispatch, list_entry(link, struct rpc, link),
                                WORKER__OUTCOME__NOT_LEADER);
    }
}

/* ---- the turn */

int dispatch_turn(struct dispatch *dispatch)
{
    int r;

    leader_calls_turn(dispatch);
    if (!dispatch->turn->ready)
        return 0;
    if (worker_timeouts_are_due(dispatch)) {
        r = worker_timeouts_check(dispatch);
        if (r < 0)
            return err_up(r);
        expire_proposed(dispatch);
    }
    r = leases_turn(dispatch);
    return err_up(r < 0 ? r : pulls_turn(dispatch));
}

uint64_t dispatch_deadline(const struct dispatch *dispatch)
{
    if (!dispatch->turn->ready)
        return UINT64_MAX;
    if (reports_are_due(dispatch))
        return dispatch->turn->now_ms;
    if (!list_is_empty(&dispatch->pulls.sessions))
        return dispatch->turn->now_ms + 1;
    return MIN(worker_timeouts_deadline(dispatch), leases_deadline(dispatch));
}

static int worker_changed(struct dispatch *dispatch, struct session *session)
{
    int r = session_refresh(session, dispatch->turn->txn, dispatch->turn->now_ms);

    return err_up(r < 0 ? r : losses_refresh(dispatch, session));
}

int dispatch_changed(struct dispatch *dispatch, uint64_t index, const struct change *change)
{
    uint64_t seq = change->kind == CHANGE_TASK ? change->task.worker_seq : change->seq;
    struct session *session = sessions_find(&dispatch->sessions, seq);

    leases_changed(&dispatch->leases, change);
    if (change->kind == CHANGE_WORKER && dispatch->turn->ready)
        return err_up(worker_changed(dispatch, sessions_get(&dispatch->sessions, seq)));
    if (!session)
        return 0;
    if (change->kind == CHANGE_TASK && change->task.is_order) {
        pulls_add_order(dispatch, session, index, change->seq);
    } else if (change->kind == CHANGE_WORKER_LOST) {
        session->connected = false;
        session->was_lost = true;
        reports_drop_queued(dispatch, seq);
        pulls_end(dispatch, session, WORKER__OUTCOME__REGISTER);
    }
    return 0;
}

/* ---- leadership */

int dispatch_lead(struct dispatch *dispatch)
{
    int r = sessions_begin(&dispatch->sessions, dispatch->turn->txn, dispatch->turn->now_ms);

    dispatch->awaited = dispatch->connected = sessions_connected(&dispatch->sessions);
    worker_timeouts_begin(dispatch);
    machine_probes_begin(dispatch);
    return err_up(r < 0 ? r : leases_lead(dispatch));
}

void dispatch_lose(struct dispatch *dispatch)
{
    for (size_t i = 0; i < dispatch->sessions.count; i++)
        if (dispatch->sessions.items[i])
            pulls_end(dispatch, dispatch->sessions.items[i], WORKER__OUTCOME__NOT_LEADER);
    list_init(&dispatch->pulls.sessions);
    reports_abandon(dispatch);
    sessions_clear(&dispatch->sessions);
    leases_lose(dispatch);
    leader_calls_end(dispatch);
    machine_probes_forget(dispatch);
}
