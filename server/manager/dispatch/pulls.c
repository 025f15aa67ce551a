#include "server/manager/dispatch/pulls.h"

#include "proto/base/err.h"
#include "server/manager/dispatch/assignments.h"

enum {
    RESPONSES_PER_MS = 1,
    RESPONSE_BURST = 250,
};

/* Adds the managers' addresses if they changed since this worker last got them, because all the
 * managers that it knows may be replaced while it stays registered. */
static void answer(struct core *core, struct session *session, Worker__PullResponse *response)
{
    uint64_t members = dispatch_managers_index(core);

    if (session->members != members)
        dispatch_add_managers(core, response);
    session->members = members;
    core_answer_rpc(core, steal(session->pull), &response->base);
}

static void answer_nothing_new(struct core *core, struct session *session)
{
    Worker__PullResponse *response = dispatch_pull_response(core, WORKER__OUTCOME__OK);

    response->version = session->version;
    answer(core, session, response);
}

void pulls_end(struct core *core, struct session *session, Worker__Outcome outcome)
{
    if (session->pull)
        dispatch_answer_outcome(core, steal(session->pull), outcome);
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

static int send_orders(struct core *core, struct session *session)
{
    Worker__PullResponse *response;
    int r = dispatch_orders(core, session->worker_seq, request_of(session), &session->pending,
                            &response);

    if (r < 0)
        return err_up(r);
    if (response)
        answer(core, session, response);
    else
        pulls_end(core, session, WORKER__OUTCOME__NOT_LEADER);
    return 0;
}

static void enqueue(struct core *core, struct session *session)
{
    if (has_new_orders(session) && list_is_empty(&session->queued))
        list_append(&core->dispatch.pulls.sessions, &session->queued);
}

void pulls_accept(struct core *core, struct session *session, struct rpc *rpc)
{
    const Worker__PullRequest *request = (const Worker__PullRequest *)rpc->request;

    if (session->pull) /* Its connection broke, and it is retrying. */
        answer_nothing_new(core, session);
    session->pull = rpc;
    session->is_rejoining = false;
    session->version = request->version;
    pending_orders_acknowledge(&session->pending, request->version);
    rpc->deadline_ms = core->now_ms + core->config.worker_heartbeat_ms;
    enqueue(core, session);
}

void pulls_add_order(struct core *core, struct session *session, uint64_t index, uint64_t task_seq)
{
    pending_orders_add(&session->pending, index, task_seq);
    enqueue(core, session);
}

void pulls_expire(const struct core *core, struct session *session)
{
    if (session->pull)
        session->pull->deadline_ms = core->now_ms;
}

int pulls_heartbeat(struct core *core, struct session *session)
{
    if (!session->pull || core->now_ms < session->pull->deadline_ms)
        return 0;
    if (has_new_orders(session))
        return err_up(send_orders(core, session));
    session->liveness.prompted_ms = core->now_ms;
    answer_nothing_new(core, session);
    return 0;
}

int pulls_turn(struct core *core)
{
    uint64_t budget = core->dispatch.pulls.budget +
                      RESPONSES_PER_MS * (core->now_ms - core->dispatch.pulls.since_ms);

    core->dispatch.pulls.budget = budget < RESPONSE_BURST ? budget : RESPONSE_BURST;
    core->dispatch.pulls.since_ms = core->now_ms;
    list_each (link, &core->dispatch.pulls.sessions) {
        struct session *session = list_entry(link, struct session, queued);
        int r;

        if (core->dispatch.pulls.budget == 0)
            return 0;
        list_remove(link);
        if (!has_new_orders(session))
            continue;
        core->dispatch.pulls.budget--;
        r = send_orders(core, session);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}
