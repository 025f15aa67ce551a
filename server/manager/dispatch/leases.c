#include "server/manager/dispatch/leases.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "server/api/ecs/task/leased.h"
#include "server/api/state/apply.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/dispatch/assignments.h"
#include "server/manager/dispatch/worker_timeouts.h"

enum {
    EXPIRE_BATCH = 250,
    EXPIRE_AGAIN_MS = 1000, /* Delay before an expiry that was not applied is proposed again. */
};

struct lease {
    uint64_t task_seq, worker_seq;
    uint32_t length_ms;
    uint64_t expires_ms;
    uint64_t holder;   /* The session that holds it. 0: none is known. */
    bool is_inherited; /* An earlier leader may have granted it. */
    bool is_revoked;   /* It is never granted again. */
};

void leases_init(struct leases *leases)
{
    *leases = (struct leases){.check_at_ms = UINT64_MAX};
    list_init(&leases->calls);
}

/* Return whether no worker can have been granted this lease. */
static bool is_unclaimed(const struct lease *lease)
{
    return lease->holder == 0 && !lease->is_inherited;
}

/* ---- following the tables */

struct loading {
    struct dispatch *dispatch;
    bool is_inherited;
};

static int load_lease(void *context, struct txn *txn, uint64_t seq)
{
    const struct loading *loading = context;
    struct leases *leases = &loading->dispatch->leases;
    State__Task *task;
    struct lease *lease;
    int r = table_task(txn, seq, &task);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    lease = mem_new(struct lease);
    *lease = (struct lease){.task_seq = seq,
                            .worker_seq = task->worker_seq,
                            .length_ms = task->lease_ms,
                            .expires_ms = loading->dispatch->turn->now_ms + task->lease_ms,
                            .is_inherited = loading->is_inherited};
    state__task__free_unpacked(task, NULL);
    seqmap_add(&leases->by_task, seq, lease);
    leases->newest_seq = seq;
    leases->check_at_ms = MIN(leases->check_at_ms, lease->expires_ms);
    return 0;
}

static int load_newer(struct dispatch *dispatch, bool is_inherited)
{
    struct leases *leases = &dispatch->leases;
    struct loading loading = {dispatch, is_inherited};

    leases->has_new_tasks = false;
    return err_up(
        table_leased_tasks(dispatch->turn->txn, leases->newest_seq, load_lease, &loading));
}

void leases_changed(struct leases *leases, const struct change *change)
{
    if (change->kind == CHANGE_WORKER_LOST && leases->by_task.count > 0)
        leases->check_at_ms = 0;
    if (change->kind != CHANGE_TASK)
        return;
    leases->has_new_tasks |= change->task.version == 1;
    if (change->task.state == STATE__TASK_STATE__TASK_STOPPED) {
        free(seqmap_get(&leases->by_task, change->seq));
        seqmap_remove(&leases->by_task, change->seq);
    }
}

/* Find the lease of a task of this worker. *out is NULL if there is none. */
static int find_lease(struct dispatch *dispatch, uint64_t worker_seq, const char *task_id,
                      struct lease **out)
{
    uint64_t seq;
    int r = table_task_seq(dispatch->turn->txn, task_id, &seq);
    struct lease *lease = r == 0 ? seqmap_get(&dispatch->leases.by_task, seq) : NULL;

    *out = lease && lease->worker_seq == worker_seq ? lease : NULL;
    return r < 0 ? err_up(r) : 0;
}

/* ---- grants */

int leases_accept(struct dispatch *dispatch, uint64_t worker_seq, struct rpc *rpc)
{
    const Lease__RenewRequest *request = (const Lease__RenewRequest *)rpc->request;

    rpc->worker_seq = worker_seq;
    rpc->received_ms = dispatch->turn->now_ms;
    rpc->round = 0;
    list_append(&dispatch->leases.calls, &rpc->link);
    for (size_t i = 0; i < request->n_claims; i++) {
        struct lease *lease;
        int r = find_lease(dispatch, worker_seq, request->claims[i]->task_id, &lease);

        if (r < 0)
            return err_up(r);
        if (lease && (request->claims[i]->is_held || (is_unclaimed(lease) && !lease->is_revoked)))
            lease->holder = request->session;
    }
    return 0;
}

/* Return whether a task may start, because no task that the tables lack can still be running. */
static bool may_start(const struct dispatch *dispatch, const struct lease *lease)
{
    const struct leases *leases = &dispatch->leases;

    return !leases->is_recovered ||
           dispatch->turn->now_ms >= leases->led_since_ms + lease->length_ms;
}

static void decide(struct dispatch *dispatch, struct lease *lease, uint64_t session,
                   const Lease__Claim *claim, Lease__RenewResponse *response)
{
    if (!lease || lease->is_revoked || lease->holder != session) {
        response->refused[response->n_refused++] = mem_string(claim->task_id);
        return;
    }
    lease->expires_ms = dispatch->turn->now_ms + lease->length_ms;
    if (claim->is_held || may_start(dispatch, lease))
        response->granted[response->n_granted++] = mem_string(claim->task_id);
}

static int answer(struct dispatch *dispatch, struct rpc *rpc)
{
    const Lease__RenewRequest *request = (const Lease__RenewRequest *)rpc->request;
    Lease__RenewResponse *response = dispatch_renew_response(dispatch, WORKER__OUTCOME__OK);
    int r = 0;

    response->granted = mem_new_array(char *, request->n_claims);
    response->refused = mem_new_array(char *, request->n_claims);
    for (size_t i = 0; i < request->n_claims && r == 0; i++) {
        struct lease *lease;

        r = find_lease(dispatch, rpc->worker_seq, request->claims[i]->task_id, &lease);
        if (r == 0)
            decide(dispatch, lease, request->session, request->claims[i], response);
    }
    list_remove(&rpc->link);
    core_answer_rpc(dispatch->core, rpc, &response->base);
    return err_up(r);
}

/* Ask the other voters whether this manager still leads, once for all of this turn's calls. */
static int start_round(struct dispatch *dispatch)
{
    uint64_t round = 0, index;

    list_each (link, &dispatch->leases.calls) {
        struct rpc *rpc = list_entry(link, struct rpc, link);
        int r = rpc->round || round ? 0 : raft_node_read(dispatch->turn->raft, &round, &index);

        if (r != 0)
            return r < 0 ? err_up(r) : 0;
        if (rpc->round == 0)
            rpc->round = round;
    }
    return 0;
}

static bool is_confirmed(const struct dispatch *dispatch, const struct rpc *rpc)
{
    return rpc->round != 0 && raft_node_read_confirmed(dispatch->turn->raft, rpc->round);
}

/* A call is answered in a later turn than it was received in. A turn's time is read before its
 * calls are taken, so if the manager stalls in between, that time is before they were sent. */
static int answer_confirmed(struct dispatch *dispatch)
{
    list_each (link, &dispatch->leases.calls) {
        struct rpc *rpc = list_entry(link, struct rpc, link);
        int r = 0;

        if (dispatch->turn->now_ms >= rpc->deadline_ms) {
            list_remove(link);
            dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__NOT_LEADER);
        } else if (dispatch->turn->now_ms > rpc->received_ms && is_confirmed(dispatch, rpc)) {
            r = answer(dispatch, rpc);
        }
        if (r < 0)
            return err_up(r);
    }
    return 0;
}

/* ---- reports */

/* Revoke the lease of a task that this session reports as STOPPED. Returns whether the report
 * proves that the task has ended. */
static bool accept_stop(struct lease *lease, uint64_t session)
{
    lease->is_revoked = true;
    return lease->holder == session || is_unclaimed(lease);
}

int leases_filter_reports(struct dispatch *dispatch, uint64_t worker_seq, struct rpc *rpc)
{
    Worker__ReportRequest *request = (Worker__ReportRequest *)rpc->request;
    size_t kept = 0;
    int r = 0;

    if (dispatch->leases.by_task.count == 0)
        return 0;
    for (size_t i = 0; i < request->n_reports; i++) {
        Command__TaskReport *report = request->reports[i];
        struct lease *lease = NULL;

        if (r == 0 && report->state == STATE__TASK_STATE__TASK_STOPPED)
            r = find_lease(dispatch, worker_seq, report->task_id, &lease);
        if (r == 0 && (!lease || accept_stop(lease, request->session)))
            request->reports[kept++] = report;
        else
            command__task_report__free_unpacked(report, NULL);
    }
    request->n_reports = kept;
    return err_up(r);
}

/* ---- expiry */

/* A lease that was never granted need not run out once its worker is lost. */
static bool is_over(const struct dispatch *dispatch, const struct lease *lease)
{
    const struct session *session = sessions_find(&dispatch->sessions, lease->worker_seq);

    return dispatch->turn->now_ms >= lease->expires_ms ||
           (is_unclaimed(lease) && !lease->is_revoked && session && !session->connected);
}

/* A lease that is still there after EXPIRE_AGAIN_MS is proposed again, whatever the reason. */
static void expiry_applied(void *context, struct proposal *proposal,
                           const Command__CommandResult *result)
{
    (void)context, (void)proposal, (void)result;
}

static void propose_expiry(struct dispatch *dispatch, const uint64_t *seqs, size_t count)
{
    Command__Command *command = command_new(dispatch->core);
    Command__ExpireLeases *body = mem_new(Command__ExpireLeases);

    command__expire_leases__init(body);
    body->task_seqs = mem_copy(seqs, count * sizeof *seqs);
    body->n_task_seqs = count;
    command->body_case = COMMAND__COMMAND__BODY_EXPIRE_LEASES;
    command->expire_leases = body;
    propose_set_weight(dispatch->core, propose(dispatch->core, command, expiry_applied, dispatch),
                       count);
}

static void expire(struct dispatch *dispatch)
{
    struct leases *leases = &dispatch->leases;
    uint64_t seqs[EXPIRE_BATCH];
    size_t count = 0, at = 0;

    leases->check_at_ms = UINT64_MAX;
    for (struct lease *lease; (lease = seqmap_next(&leases->by_task, &at));) {
        if (count < EXPIRE_BATCH && is_over(dispatch, lease)) {
            lease->is_revoked = true;
            lease->expires_ms = dispatch->turn->now_ms + EXPIRE_AGAIN_MS;
            seqs[count++] = lease->task_seq;
        }
        leases->check_at_ms = MIN(leases->check_at_ms, lease->expires_ms);
    }
    if (count > 0)
        propose_expiry(dispatch, seqs, count);
}

/* ---- the turn */

int leases_turn(struct dispatch *dispatch)
{
    struct leases *leases = &dispatch->leases;
    int r = leases->has_new_tasks ? load_newer(dispatch, false) : 0;

    if (r == 0)
        r = start_round(dispatch);
    if (r == 0)
        r = answer_confirmed(dispatch);
    if (r == 0 && dispatch->turn->now_ms >= leases->check_at_ms)
        expire(dispatch);
    return err_up(r);
}

uint64_t leases_deadline(const struct dispatch *dispatch)
{
    const struct leases *leases = &dispatch->leases;

    if (!list_is_empty(&leases->calls) &&
        is_confirmed(dispatch, list_entry(leases->calls.next, struct rpc, link)))
        return dispatch->turn->now_ms + 1;
    return MAX(leases->check_at_ms, dispatch->turn->now_ms);
}

/* ---- leadership */

int leases_lead(struct dispatch *dispatch)
{
    dispatch->leases.led_since_ms = dispatch->turn->now_ms;
    dispatch->leases.is_recovered = worker_timeouts_left_ms(dispatch) > 0;
    return err_up(load_newer(dispatch, true));
}

void leases_lose(struct dispatch *dispatch)
{
    struct leases *leases = &dispatch->leases;
    size_t at = 0;

    list_each (link, &leases->calls) {
        list_remove(link);
        dispatch_answer_outcome(dispatch, list_entry(link, struct rpc, link),
                                WORKER__OUTCOME__NOT_LEADER);
    }
    for (struct lease *lease; (lease = seqmap_next(&leases->by_task, &at));)
        free(lease);
    seqmap_fini(&leases->by_task);
    leases_init(leases);
}
