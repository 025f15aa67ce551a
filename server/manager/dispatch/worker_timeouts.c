#include "server/manager/dispatch/worker_timeouts.h"
#include "server/model/task/interruption.h"

#include <sys/param.h>

#include "server/api/impair/injections.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/dispatch/machine_probes.h"
#include "server/manager/dispatch/pulls.h"
#include "server/manager/dispatch/reports.h"
#include "server/manager/dispatch/worker_health.h"
#include "server/system/log.h"
#include "storage/log.h"

enum {
    CHECK_INTERVAL_MS = 100,
    STALLED_MS =
        1000,        /* A check this late indicates a stall of this manager, not silent workers. */
    LATE_MS = 20,    /* With adaptive timeouts, even this lateness does not count as silence. */
    LOSE_BATCH = 10, /* Maximum workers per command; fewer if they have LOSE_TASKS tasks. */
    LOSE_TASKS = 250,
    RETURN_MS = 5 * 60 * 1000,
    STRAGGLE_MS = 60 * 1000,      /* How long a mass reconnect to a new leader may take. */
    AFTER_BACKLOG_MS = 15 * 1000, /* A worker's wait in the queue, its backoff, and a redirect. */
    /* Tasks are replaced once all lost workers are declared, or after this time. */
    LOSE_FIRST_MS = 3000,
    TOLERATED_LATE_MS = 200, /* Workers' usual timeouts allow for this lateness. */
    EXTRA_PER_LATE = 8,      /* A handshake and a call are delayed at each of their steps. */
    EXTRA_TIMEOUTS = 3,      /* So many may pass before a worker finds the next leader. */
};

/* Workers that the command did not declare lost may be proposed again. */
static void lose_applied(void *context, struct proposal *proposal,
                         const Command__CommandResult *result)
{
    struct dispatch *dispatch = context;

    (void)result;
    for (size_t i = 0; i < proposal->worker_count; i++) {
        struct session *session = sessions_find(&dispatch->sessions, proposal->worker_seqs[i]);

        if (session)
            session->losing = false;
    }
}

struct silent {
    enum liveness_verdict verdict;
    struct session *sessions[LOSE_BATCH];
    size_t count;
    size_t tasks; /* Total tasks of these workers. */
};

static bool is_adaptive(const struct dispatch *dispatch)
{
    return dispatch->config->worker_lost_max_ms != 0;
}

/* Return for how long all of these workers have been silent. */
static unsigned silence_of(const struct dispatch *dispatch, const struct silent *silent)
{
    uint64_t since_ms = 0;

    if (!is_adaptive(dispatch))
        return dispatch->config->worker_lost_ms;
    for (size_t i = 0; i < silent->count; i++) {
        since_ms = MAX(since_ms, silent->sessions[i]->last_seen_ms);
        if (silent->verdict == LIVENESS_UNREACHABLE)
            since_ms = MAX(since_ms, silent->sessions[i]->liveness.answered_ms);
    }
    return (unsigned)(dispatch->turn->now_ms - since_ms);
}

static const char *const reasons[LIVENESS_LOSSES] = {
    [LIVENESS_TIMED_OUT] = "not heard of",
    [LIVENESS_UNREACHABLE] = LOSS_UNREACHABLE,
    [LIVENESS_AGENT_GONE] = "its machine answers, but its agent has been silent",
};

/* Return whether all workers have gone silent at about the same time as these. The fault is then
 * more likely the network's or the site's than theirs. */
static bool is_outage(const struct dispatch *dispatch, const struct silent *silent)
{
    const uint64_t silent_ms = silence_of(dispatch, silent);

    if (silent->verdict != LIVENESS_TIMED_OUT)
        return false;
    for (size_t seq = 0; seq < dispatch->sessions.count; seq++) {
        const struct session *session = dispatch->sessions.items[seq];

        if (session && session->last_seen_ms + silent_ms / 2 > dispatch->turn->now_ms)
            return false;
    }
    return true;
}

static void lose(struct dispatch *dispatch, const struct silent *silent)
{
    const bool is_excused = is_outage(dispatch, silent);
    size_t count = silent->count;
    Command__Command *command = command_new(dispatch->core);
    Command__LoseWorkers *body = mem_new(Command__LoseWorkers);
    struct proposal *proposal;
    uint64_t *seqs;

    command__lose_workers__init(body);
    body->worker_seqs = mem_new_array(uint64_t, count);
    body->sessions = mem_new_array(uint64_t, count);
    body->flapping_ms = mem_new_array(uint32_t, count);
    body->silent_ms = silence_of(dispatch, silent);
    for (size_t i = 0; i < count; i++) {
        struct session *session = silent->sessions[i];

        body->worker_seqs[body->n_worker_seqs++] = session->worker_seq;
        /* A worker that registers again in the meantime is not lost. */
        body->sessions[body->n_sessions++] = session->number;
        body->flapping_ms[body->n_flapping_ms++] = losses_declare(
            dispatch, session, reasons[silent->verdict], (unsigned)body->silent_ms, is_excused);
        session->losing = true;
        reports_drop_queued(dispatch, session->worker_seq);
    }
    body->grace_ms = dispatch->config->worker_grace_ms;
    body->reason = mem_format("%s for %u ms", reasons[silent->verdict], (unsigned)body->silent_ms);
    command->body_case = COMMAND__COMMAND__BODY_LOSE_WORKERS;
    command->lose_workers = body;
    seqs = mem_copy(body->worker_seqs, count * sizeof *seqs);
    proposal = propose(dispatch->core, command, lose_applied, dispatch);
    proposal->worker_seqs = seqs;
    proposal->worker_count = count;
    propose_set_weight(dispatch->core, proposal, silent->tasks);
}

static int add_silent(struct dispatch *dispatch, struct session *session, struct silent *silent)
{
    State__WorkerUsage *usage = NULL;
    int r;

    if (propose_should_wait(dispatch->core)) {
        dispatch->timeouts.more = true;
        return 0;
    }
    r = table_worker_usage(dispatch->turn->txn, session->worker_seq, &usage);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    silent->sessions[silent->count++] = session;
    silent->tasks += (size_t)usage->running_tasks + usage->pending_tasks;
    state__worker_usage__free_unpacked(usage, NULL);
    if (silent->count == LOSE_BATCH || silent->tasks >= LOSE_TASKS) {
        lose(dispatch, silent);
        *silent = (struct silent){.verdict = silent->verdict};
    }
    return 0;
}

/* With spread reconnects (assignments.c), a worker is back within two thirds of the interval. A
 * later one shows that the mass reconnect is delayed, so silence means nothing yet. */
static void note_stragglers(struct dispatch *dispatch, uint64_t late)
{
    uint64_t led_ms = dispatch->turn->now_ms - dispatch->timeouts.started_ms;
    uint64_t interval_ms = dispatch->config->worker_lost_ms;
    bool is_overdue = dispatch->connected > SESSIONS_CROWD && 3 * led_ms > 2 * interval_ms &&
                      led_ms < STRAGGLE_MS;
    uint64_t *straggled_ms = &dispatch->timeouts.straggled_ms;

    if (late > STALLED_MS && *straggled_ms > 0)
        *straggled_ms = MIN(*straggled_ms + late, dispatch->turn->now_ms);
    for (size_t seq = 0; seq < dispatch->sessions.count; seq++) {
        struct session *session = dispatch->sessions.items[seq];

        if (!session || !session->is_inherited)
            continue;
        if (session->is_back && is_overdue)
            *straggled_ms = dispatch->turn->now_ms;
        session->is_inherited = session->connected && !session->is_back;
    }
}

/* ---- verdicts */

/* One check of all sessions. */
struct check {
    struct liveness_rules rules;
    uint64_t stalled_ms; /* Time since the last check that does not count as silence. */
    struct silent lost[LIVENESS_LOSSES]; /* By verdict. */
};

static enum liveness_verdict judge(const struct dispatch *dispatch, const struct session *session,
                                   struct liveness_rules rules)
{
    uint64_t silent_ms =
        dispatch->turn->now_ms - MAX(session->last_seen_ms, dispatch->timeouts.straggled_ms);

    if (session->losing ||
        (!session->is_back && dispatch->turn->now_ms < dispatch->timeouts.return_until_ms))
        return LIVENESS_ALIVE;
    if (!is_adaptive(dispatch))
        return silent_ms < dispatch->config->worker_lost_ms ? LIVENESS_ALIVE : LIVENESS_TIMED_OUT;
    /* An agent that has not found this leader yet cannot refute a suspicion, so that needs
     * further evidence. */
    rules.is_cautious |=
        !session->is_back && !machine_probes_failed_with_manager(dispatch, session);
    return liveness_judge(&session->liveness, &rules, silent_ms);
}

/* Report that only the agent is silent, unless an experiment simulates a power loss there: then the
 * kernel answers, but the tasks are dead. */
static int handle_silent_agent(struct dispatch *dispatch, struct session *session,
                               struct check *check)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    bool is_off = false;
    int r = table_worker(dispatch->turn->txn, session->worker_seq, &worker);

    if (r == 0)
        r = injections_cut_power(dispatch->turn->txn, worker->id, &is_off);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (is_off)
        return err_up(add_silent(dispatch, session, &check->lost[LIVENESS_TIMED_OUT]));
    log_warning("worker.agent_silent worker=\"%s\" lost_after_ms=%u", worker->name,
                dispatch->config->worker_lost_max_ms);
    health_record_agent_silent(dispatch, session);
    return 0;
}

static bool had_backlog(const struct dispatch *dispatch)
{
    const uint64_t backlog_ms = dispatch->timeouts.backlog_ms;

    return backlog_ms != 0 && dispatch->turn->now_ms < backlog_ms + AFTER_BACKLOG_MS;
}

static int check_session(struct dispatch *dispatch, struct session *session, struct check *check)
{
    enum liveness_verdict verdict;
    int r = pulls_heartbeat(dispatch, session);

    if (r == 0)
        r = losses_check(dispatch, session);
    if (r < 0)
        return err_up(r);
    if (check->stalled_ms > 0) {
        session->last_seen_ms =
            MIN(session->last_seen_ms + check->stalled_ms, dispatch->turn->now_ms);
        liveness_excuse(&session->liveness, dispatch->turn->now_ms, check->stalled_ms);
    }
    verdict = judge(dispatch, session, check->rules);
    if (verdict == LIVENESS_ALIVE || (verdict != LIVENESS_UNREACHABLE && had_backlog(dispatch)))
        return 0;
    if (verdict != LIVENESS_AGENT_SILENT)
        return err_up(add_silent(dispatch, session, &check->lost[verdict]));
    if (health_is_agent_silent(session) || propose_should_wait(dispatch->core))
        return 0;
    return err_up(handle_silent_agent(dispatch, session, check));
}

static void check_init(struct check *check, struct dispatch *dispatch)
{
    struct worker_timeouts *timeouts = &dispatch->timeouts;
    uint64_t since_ms = dispatch->turn->now_ms - timeouts->checked_ms;
    uint64_t late_ms =
        dispatch->turn->now_ms - MIN(worker_timeouts_deadline(dispatch), dispatch->turn->now_ms);
    /* Workers stay with a deposed leader until its election timeout has passed. */
    uint64_t election_ms =
        raft_node_election_ms(dispatch->turn->raft) - dispatch->config->election_ms;

    peak_add(&timeouts->late, dispatch->turn->now_ms, MIN(late_ms, STALLED_MS));
    *check = (struct check){
        .rules = {.now_ms = dispatch->turn->now_ms,
                  .min_ms = dispatch->config->worker_lost_min_ms,
                  .max_ms = dispatch->config->worker_lost_max_ms,
                  .timeout_ms = dispatch->config->worker_lost_ms + election_ms,
                  .heartbeat_ms = dispatch->config->worker_heartbeat_ms,
                  .late_ms = peak_ms(&timeouts->late, dispatch->turn->now_ms)},
    };
    if (since_ms > STALLED_MS)
        check->stalled_ms = since_ms;
    else if (is_adaptive(dispatch) && late_ms >= LATE_MS)
        check->stalled_ms = late_ms;
    for (int verdict = 0; verdict < LIVENESS_LOSSES; verdict++)
        check->lost[verdict].verdict = (enum liveness_verdict)verdict;
}

/* ---- the grace period for reconnecting */

static int set_grace_period(struct dispatch *dispatch, struct txn *txn, uint64_t until_ms)
{
    bool is_active = until_ms != 0;

    dispatch->timeouts.return_until_ms = until_ms;
    if (is_active == dispatch->timeouts.is_stored)
        return 0;
    dispatch->timeouts.is_stored = is_active;
    return err_up(log_alone_put(txn, is_active));
}

int worker_timeouts_load(struct dispatch *dispatch, struct txn *txn)
{
    int r = log_alone_get(txn, &dispatch->timeouts.is_stored);

    dispatch->timeouts.return_until_ms =
        dispatch->timeouts.is_stored ? dispatch->turn->now_ms + RETURN_MS : 0;
    return err_up(r);
}

uint32_t worker_timeouts_left_ms(const struct dispatch *dispatch)
{
    uint64_t until_ms = dispatch->timeouts.return_until_ms;

    return until_ms > dispatch->turn->now_ms ? (uint32_t)(until_ms - dispatch->turn->now_ms) : 0;
}

int worker_timeouts_adopt(struct dispatch *dispatch, uint32_t left_ms)
{
    return err_up(set_grace_period(dispatch, dispatch->turn->txn,
                                   left_ms ? dispatch->turn->now_ms + left_ms : 0));
}

/* ---- the leader's part */

int worker_timeouts_check(struct dispatch *dispatch)
{
    uint64_t late = dispatch->turn->now_ms - dispatch->timeouts.checked_ms;
    struct check check;
    int r =
        worker_timeouts_left_ms(dispatch) ? 0 : set_grace_period(dispatch, dispatch->turn->txn, 0);

    check_init(&check, dispatch);
    dispatch->timeouts.checked_ms = dispatch->turn->now_ms;
    dispatch->timeouts.more = false;
    dispatch->connected = sessions_connected(&dispatch->sessions);
    dispatch->awaited = sessions_awaited(&dispatch->sessions);
    note_stragglers(dispatch, late);
    if (atomic_exchange(&dispatch->timeouts.has_backlog, false))
        dispatch->timeouts.backlog_ms = dispatch->turn->now_ms;
    if (r == 0 && is_adaptive(dispatch) && dispatch->config->probe)
        r = machine_probes_check(dispatch, &check.rules);
    for (size_t seq = 0; seq < dispatch->sessions.count && r == 0; seq++) {
        struct session *session = dispatch->sessions.items[seq];

        if (!session || !session->connected)
            continue;
        r = check_session(dispatch, session, &check);
    }
    for (size_t i = 0; i < LIVENESS_LOSSES; i++)
        if (check.lost[i].count > 0)
            lose(dispatch, &check.lost[i]);
    if (!dispatch->timeouts.more)
        dispatch->timeouts.since_ms = dispatch->turn->now_ms;
    return err_up(r);
}

void worker_timeouts_begin(struct dispatch *dispatch)
{
    dispatch->timeouts.started_ms = dispatch->timeouts.checked_ms = dispatch->turn->now_ms;
    dispatch->timeouts.straggled_ms = 0;
    dispatch->timeouts.has_backlog = false; /* It may be from long ago. */
    dispatch->timeouts.more = false;
}

void worker_timeouts_note_backlog(struct dispatch *dispatch)
{
    atomic_store(&dispatch->timeouts.has_backlog, true);
}

bool worker_timeouts_are_due(const struct dispatch *dispatch)
{
    return dispatch->turn->now_ms >= worker_timeouts_deadline(dispatch) ||
           (dispatch->timeouts.more && !propose_should_wait(dispatch->core));
}

uint64_t worker_timeouts_deadline(const struct dispatch *dispatch)
{
    return dispatch->timeouts.checked_ms +
           (dispatch->timeouts.is_rapid ? LIVENESS_RAPID_MS : CHECK_INTERVAL_MS);
}

/* If this leader fails, the worker reaches the next one later. That one waits long enough only for
 * a machine that answers probes. */
void worker_timeouts_set_extra(const struct dispatch *dispatch, const struct session *session,
                               Worker__PullResponse *response)
{
    uint64_t late_ms = peak_ms(&dispatch->timeouts.late, dispatch->turn->now_ms);
    uint64_t usual_ms = dispatch->config->worker_lost_ms;
    uint64_t max_ms = dispatch->config->worker_lost_max_ms;
    uint64_t answered_ms = session->liveness.answered_ms;
    bool answers_probes = answered_ms != 0 && dispatch->turn->now_ms < answered_ms + max_ms;

    if (max_ms <= usual_ms || !answers_probes)
        return;
    response->max_extra_timeout_ms = (uint32_t)((max_ms - usual_ms) / EXTRA_TIMEOUTS);
    if (late_ms > TOLERATED_LATE_MS)
        response->extra_timeout_ms = (uint32_t)MIN(EXTRA_PER_LATE * (late_ms - TOLERATED_LATE_MS),
                                                   response->max_extra_timeout_ms);
}

bool zone_loss_suspected(const struct dispatch *dispatch)
{
    return dispatch->timeouts.more &&
           dispatch->turn->now_ms < dispatch->timeouts.since_ms + LOSE_FIRST_MS;
}
