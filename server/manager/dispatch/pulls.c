#include "server/manager/dispatch/pulls.h"

#include "server/base/err.h"
#include "server/manager/dispatch/assignments.h"
#include "server/manager/dispatch/worker_timeouts.h"

enum {
    RESPONSES_PER_MS = 1,
    RESPONSE_BURST = 250,
};

/* Adds the managers' addresses if they changed since this worker last got them, because all the
 * managers that it knows may be replaced while it stays registered. */
static void answer(struct dispatch *dispatch, struct session *session,
                   Worker__PullResponse *response)
{
    uint64_t members = dispatch_managers_index(dispatch);

    if (session->members != members)
        dispatch_add_managers(dispatch, response);
    session->members = members;
    worker_timeouts_set_extra(dispatch, session, response);
    list_remove(&session->queued);
    core_answer_rpc(dispatch->core, steal(session->pull), &response->base);
}

static void answer_nothing_new(struct dispatch *dispatch, struct session *session)
{
    Worker__PullResponse *response = dispatch_pull_response(dispatch, WORKER__OUTCOME__OK);

    response->version = session->version;
    answer(dispatch, session, response);
}

void pulls_end(struct dispatch *dispatch, struct session *session, Worker__Outcome outcome)
{
    if (session->pull)
        dispatch_answer_outcome(dispatch, steal(session->pull), outcome);
}

/* ---- new orders */

static const Worker__PullRequest *request_of(const struct session *session)
{
    return (const Worker__PullRequest *)session->pull->request;
}

static bool has_new_orders(const struct session *session)
{
    return session->pull && (session->version == 0 || session->pending.newest > session->version ||
                             request_of(session)->n_deferred);
}

static int send_orders(struct dispatch *dispatch, struct session *session)
{
    Worker__PullResponse *response;
    int r = dispatch_orders(dispatch, session->worker_seq, request_of(session), &session->pending,
                            &response);

    if (r < 0)
        return err_up(r);
    if (response)
        answer(dispatch, session, response);
    else
        pulls_end(dispatch, session, WORKER__OUTCOME__NOT_LEADER);
    return 0;
}

static void enqueue(struct dispatch *dispatch, struct session *session)
{
    if (has_new_orders(session) && list_is_empty(&session->queued))
        list_append(&dispatch->pulls.sessions, &session->queued);
}

void pulls_accept(struct dispatch *dispatch, struct session *session, struct rpc *rpc)
{
    const Worker__PullRequest *request = (const Worker__PullRequest *)rpc->request;

    if (session->pull) /* Its connection broke, and it is retrying. */
        answer_nothing_new(dispatch, session);
    session->pull = rpc;
    session->is_rejoining = false;
    session->version = request->version;
    pending_orders_acknowledge(&session->pending, request->version);
    rpc->deadline_ms = dispatch->turn->now_ms + dispatch->config->worker_heartbeat_ms;
    enqueue(dispatch, session);
}

void pulls_add_order(struct dispatch *dispatch, struct session *session, uint64_t index,
                     uint64_t task_seq)
{
    pending_orders_add(&session->pending, index, task_seq);
    enqueue(dispatch, session);
}

void pulls_expire(const struct dispatch *dispatch, struct session *session)
{
    if (session->pull)
        session->pull->deadline_ms = dispatch->turn->now_ms;
}

int pulls_heartbeat(struct dispatch *dispatch, struct session *session)
{
    if (!session->pull || dispatch->turn->now_ms < session->pull->deadline_ms)
        return 0;
    if (has_new_orders(session))
        return err_up(send_orders(dispatch, session));
    session->liveness.prompted_ms = dispatch->turn->now_ms;
    answer_nothing_new(dispatch, session);
    return 0;
}

int pulls_turn(struct dispatch *dispatch)
{
    uint64_t budget = dispatch->pulls.budget +
                      RESPONSES_PER_MS * (dispatch->turn->now_ms - dispatch->pulls.since_ms);

    dispatch->pulls.budget = budget < RESPONSE_BURST ? budget : RESPONSE_BURST;
    dispatch->pulls.since_ms = dispatch->turn->now_ms;
    list_each (link, &dispatch->pulls.sessions) {
        struct session *session = list_entry(link, struct session, queued);
        int r;

        if (dispatch->pulls.budget == 0)
            return 0;
        list_remove(link);
        if (!has_new_orders(session))
            continue;
        dispatch->pulls.budget--;
        r = send_orders(dispatch, session);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}
