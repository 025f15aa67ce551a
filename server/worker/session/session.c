#include "server/worker/session/session.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proto/limits/consensus.h"
#include "proto/limits/rpc.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"
#include "server/system/log.h"
#include "server/worker/session/lookout.h"
#include "server/worker/session/manager_list.h"
#include "server/worker/session/renewals.h"
#include "server/worker/session/report.h"

enum {
    REDIRECTS_MAX = 3,         /* Consecutive redirects before the next manager is tried. */
    OVERLOAD_RETRIES_MAX = 3,  /* Attempts at an overloaded manager before the next one is tried. */
    OVERLOAD_DOUBLINGS = 2,    /* How often the delay between such attempts doubles. */
    TIMEOUTS_OF_OVERLOAD = 3,  /* Fewer timeouts of Register suggest a stopped manager instead. */
    QUICK_RECONNECT_SHARE = 3, /* After a closed connection, only a third of the window is used. */
};

enum phase { DISCONNECTED, REGISTERING, REPORTING, PULLING };

struct session {
    struct session_config config;
    struct manager_list managers;
    struct lookout lookout;
    struct rng rng;
    uint64_t now_ms;
    uint64_t wall_offset_ms; /* The wall clock minus the monotonic one, modulo 2^64. */
    uint64_t deadline_ms;    /* Time of the next round, or of a repeated Pull. */
    uint64_t dialled_ms;
    enum phase phase;
    bool reporting;        /* A Report is in flight. */
    bool renewing;         /* A Renew is in flight. */
    bool is_removed;       /* The session has ended for good. */
    bool logged_no_leader; /* The lack of a leader has been logged. */
    unsigned rounds;       /* Rounds since the last leader. */
    unsigned redirects, overload_retries, register_timeouts;
    uint64_t pull;    /* Number of the last Pull. */
    uint64_t version; /* Version of the last response that was applied. */
    char **deferred;  /* The tasks that it deferred. */
    size_t deferred_count;
    char *refusal;    /* Last logged reason of a refusal; NULL: none. */
    char *impairment; /* NULL: not known yet. */
    uint32_t heartbeat_ms;
    uint32_t extra_timeout_ms, max_extra_timeout_ms; /* As in the last PullResponse. */
    /* Window over which workers reconnect if this leader is lost; 0: immediately. */
    uint32_t spread_ms;
    uint64_t reconnect_delay_ms; /* This worker's place in that window. */
    uint32_t queue_ms;           /* How long a Register may wait behind those of the others. */
    uint64_t overdue_ms;         /* When the pending Pull is overdue, or UINT64_MAX. */
    char *successor;             /* Manager to try first if this leader is lost, or NULL. */
};

static void try_current(struct session *session);
static void send_register(struct session *session);
static void send_pull(struct session *session);

static const char *manager_name(const struct session *session)
{
    return manager_list_current(&session->managers)->text;
}

/* ---- connections */

static void hang_up(struct session *session)
{
    struct manager_link *link = session->config.link;

    link->ops->hang_up(link);
    session->phase = DISCONNECTED;
    if (session->reporting)
        agent_reported(session->config.agent, false);
    session->reporting = session->renewing = false;
    session->deadline_ms = UINT64_MAX;
}

/* A lease holder cannot afford to wait longer than usual for a manager. */
static bool has_lease(const struct session *session)
{
    return session->config.renewals && renewals_due_ms(session->config.renewals) != UINT64_MAX;
}

static void send_call(struct session *session, enum manager_call call,
                      const ProtobufCMessage *request, uint64_t timeout_ms)
{
    struct manager_link *link = session->config.link;

    if (!has_lease(session))
        timeout_ms += session->extra_timeout_ms;
    link->ops->call(link, call, request, timeout_ms);
}

/* ---- the search for a leader */

static uint64_t round_delay_ms(struct session *session)
{
    unsigned late = session->rounds > ROUNDS_EARLY ? session->rounds - ROUNDS_EARLY : 0;
    uint64_t ms = session->rounds <= 1 ? ROUND_FIRST_MS : ROUND_EARLY_MS;

    for (unsigned i = 0; i < late && ms < ROUND_MAX_MS; i++)
        ms *= 2;
    ms = ms / 2 + rng_below(&session->rng, ms);
    return ms < ROUND_MAX_MS ? ms : ROUND_MAX_MS;
}

static void next_round(struct session *session)
{
    session->rounds++;
    session->redirects = 0;
    if (!session->logged_no_leader)
        log_warning("worker.apart managers=%zu", session->managers.count);
    session->logged_no_leader = true;
    manager_list_next(&session->managers, session->now_ms);
    session->deadline_ms = session->now_ms + round_delay_ms(session);
}

/* Return when the manager counts as lost. An overdue Pull stays pending through the reconnect
 * delay, so that a leader that is only slow keeps its workers. */
static uint64_t lost_at_ms(const struct session *session)
{
    return session->spread_ms > 0 ? MIN(session->now_ms, session->overdue_ms) : session->now_ms;
}

/* Reconnect at a random time if the leader requested that, because all its workers search for the
 * next leader at the same moment. They come somewhat faster than it can admit them, so that it is
 * never idle, and wait in its queue. */
static void reconnect(struct session *session)
{
    uint64_t delay_ms = session->reconnect_delay_ms;
    uint64_t at_ms = lost_at_ms(session) + delay_ms;

    if (delay_ms > 0)
        at_ms = MIN(at_ms, session->now_ms + ELECTION_MS +
                               (delay_ms - ELECTION_MS) / QUICK_RECONNECT_SHARE);
    session->spread_ms = 0;
    session->reconnect_delay_ms = 0;
    if (at_ms > session->now_ms)
        session->deadline_ms = at_ms;
    else
        try_current(session);
}

/* Move to a manager that another one has named, if that is possible. */
static bool follow(struct session *session, const char *manager, uint64_t by_ms)
{
    struct manager_link *link = session->config.link;

    return link->ops->can_dial(link, manager) &&
           manager_list_follow(&session->managers, manager, by_ms);
}

/* Try the successor that the last leader named. If thousands of workers tried random managers, half
 * of their handshakes would be wasted. */
static bool try_successor(struct session *session)
{
    scope(text_free) char *successor = steal(session->successor);

    return successor && follow(session, successor, session->now_ms);
}

static void try_next(struct session *session)
{
    hang_up(session);
    session->redirects = 0; /* The next manager may be the only one that knows the leader. */
    if (try_successor(session) || manager_list_next(&session->managers, session->now_ms))
        reconnect(session);
    else
        next_round(session);
}

/* Give up on the current manager. `timed_out` means that it did not respond. */
static void abandon_manager(struct session *session, const char *reason, bool timed_out)
{
    if (session->phase >= REPORTING)
        log_info("worker.lost manager=%s reason=\"%s\"", manager_name(session), reason);
    if (timed_out)
        manager_list_skip(&session->managers, lost_at_ms(session) + SKIP_MANAGER_MS);
    try_next(session);
}

static void redirect(struct session *session, const char *leader)
{
    if (session->phase >= REPORTING)
        log_info("worker.lost manager=%s reason=\"it is no longer the leader\"",
                 manager_name(session));
    if (++session->redirects > REDIRECTS_MAX || !*leader ||
        !follow(session, leader, session->now_ms)) {
        try_next(session);
        return;
    }
    hang_up(session);
    reconnect(session);
}

/* A new leader makes it pointless to wait for any other manager, which may have lost power. */
static void on_lookout_reply(struct session *session, const struct manager_reply *reply)
{
    scope(text_free) char *leader = lookout_on_reply(&session->lookout, session->now_ms, reply);

    if (!leader || strcmp(leader, manager_name(session)) == 0)
        return;
    manager_list_skip(&session->managers, session->now_ms + SKIP_MANAGER_MS);
    session->redirects = 0;
    redirect(session, leader);
}

/* Logged once until there is a leader. The enrolment has logged -ENOKEY itself. */
static void log_dial_error(const struct session *session, int r)
{
    if (session->logged_no_leader || r == -ENOKEY)
        return;
    log_warning("worker.connect_failed manager=%s error=\"%s\"", manager_name(session),
                r == -EADDRNOTAVAIL ? "--address: this machine has no such address" : strerror(-r));
}

static void try_current(struct session *session)
{
    struct manager_link *link = session->config.link;
    int r = link->ops->dial(link, manager_name(session));

    if (r < 0) { /* A local problem, so no other manager would do. */
        log_dial_error(session, r);
        next_round(session);
        return;
    }
    session->dialled_ms = session->now_ms;
    session->overdue_ms = UINT64_MAX;
    send_register(session);
}

/* ---- replies */

/* Return whether the manager did not respond, or the connection attempt timed out. */
static bool is_timeout(const struct session *session, enum grpc_status status)
{
    return status == GRPC_DEADLINE_EXCEEDED ||
           (status == GRPC_UNAVAILABLE && session->phase == REGISTERING &&
            session->now_ms >= session->dialled_ms + CONNECT_TIMEOUT_MS);
}

/* The manager is overloaded, so it is probably the leader. Wait, because others would only redirect
 * to it after another handshake. The delay grows, or the retries alone would keep it overloaded. */
static void back_off_overloaded(struct session *session)
{
    uint64_t mean_ms = (uint64_t)OVERLOAD_RETRY_MS
                       << MIN(session->overload_retries, OVERLOAD_DOUBLINGS);

    hang_up(session);
    if (++session->overload_retries % OVERLOAD_RETRIES_MAX == 0)
        manager_list_next(&session->managers, session->now_ms);
    session->deadline_ms = session->now_ms + mean_ms / 2 + rng_below(&session->rng, mean_ms);
}

static void call_failed(struct session *session, const struct manager_reply *reply)
{
    if (session->phase == REGISTERING && reply->status == GRPC_RESOURCE_EXHAUSTED) {
        back_off_overloaded(session);
        return;
    }
    if (session->phase == REGISTERING && reply->status == GRPC_DEADLINE_EXCEEDED &&
        ++session->register_timeouts >= TIMEOUTS_OF_OVERLOAD)
        session->extra_timeout_ms = session->max_extra_timeout_ms;
    abandon_manager(session, *reply->text ? reply->text : grpc_status_name((int)reply->status),
                    is_timeout(session, reply->status));
}

/* Check the term of a response. Returns false if it is from a former leader. */
static bool check_term(struct session *session, uint64_t term)
{
    int outcome = agent_check_term(session->config.agent, term);

    if (outcome == AGENT_OLD_TERM) {
        log_warning("worker.fenced manager=%s term=%lu", manager_name(session), term);
        abandon_manager(session, "its term is out of date", false);
        return false;
    }
    if (outcome == AGENT_NEW_TERM)
        session->config.on_term(session->config.context, term);
    return true;
}

/* The manager does not know this session. Register as after a lost connection, which resends the
 * reports that were in flight. */
static void register_again(struct session *session)
{
    log_info("worker.register_again manager=%s", manager_name(session));
    if (++session->redirects > REDIRECTS_MAX) {
        abandon_manager(session, "it keeps asking the worker to register", false);
        return;
    }
    hang_up(session);
    try_current(session);
}

/* Check the fields common to all responses. Returns false if the response is unusable and has been
 * handled. */
static bool is_ok(struct session *session, Worker__Outcome outcome, const char *leader,
                  uint64_t term)
{
    switch (outcome) {
    case WORKER__OUTCOME__OK:
        return check_term(session, term);
    case WORKER__OUTCOME__NOT_LEADER:
        redirect(session, leader);
        return false;
    case WORKER__OUTCOME__REGISTER:
        register_again(session);
        return false;
    default:
        abandon_manager(session, "refused", false);
        return false;
    }
}

/* ---- Renew */

static uint64_t renewal_due_ms(const struct session *session)
{
    if (!session->config.renewals || session->phase < REPORTING || session->renewing)
        return UINT64_MAX;
    return renewals_due_ms(session->config.renewals);
}

static void send_renew(struct session *session)
{
    Lease__RenewRequest request = LEASE__RENEW_REQUEST__INIT;

    request.worker_id = session->config.identity->worker_id;
    request.session = session->config.identity->session;
    request.claims = renewals_begin(session->config.renewals, session->now_ms, &request.n_claims);
    session->renewing = true;
    send_call(session, LINK_RENEW, &request.base, session->heartbeat_ms + PULL_MARGIN_MS);
}

static void renew_done(struct session *session, const Lease__RenewResponse *response)
{
    if (!is_ok(session, response->outcome, response->leader, response->term))
        return;
    session->renewing = false;
    renewals_finish(session->config.renewals, response);
}

/* ---- Register */

/* Copy pointers to the managers that can be dialled, and return their count. */
static size_t filter_dialable(const struct session *session, char *const *managers, size_t count,
                              char *out[LIMIT_MANAGERS])
{
    struct manager_link *link = session->config.link;
    size_t known = 0;

    for (size_t i = 0; i < count && known < LIMIT_MANAGERS; i++)
        if (link->ops->can_dial(link, managers[i]))
            out[known++] = managers[i];
    return known;
}

static void learn_managers(struct session *session, char *const *managers, size_t count)
{
    char *known[LIMIT_MANAGERS];
    size_t known_count = filter_dialable(session, managers, count, known);

    if (known_count == 0)
        return;
    manager_list_learn(&session->managers, known, known_count);
    session->config.on_managers(session->config.context, known, known_count);
}

/* Remember what to do if this leader is lost. */
static void save_failover_hints(struct session *session, uint32_t spread_ms, const char *successor)
{
    if (spread_ms != session->spread_ms)
        session->reconnect_delay_ms =
            spread_ms > 0 ? ELECTION_MS + rng_below(&session->rng, spread_ms) : 0;
    session->spread_ms = session->queue_ms = spread_ms;
    session->overdue_ms = UINT64_MAX;
    if (session->successor && strcmp(session->successor, successor) == 0)
        return;
    free(session->successor);
    session->successor = *successor ? mem_string(successor) : NULL;
}

/* In a large cluster the usual keepalive would add a ping to each heartbeat, and would close the
 * connection before an overdue Pull times out. */
static void update_keepalive(struct session *session)
{
    struct manager_link *link = session->config.link;
    uint64_t extra_ms = (uint64_t)session->spread_ms + session->extra_timeout_ms;

    link->ops->extend_keepalive(link, has_lease(session) ? 0 : extra_ms);
}

static void on_registered(struct session *session, const Worker__RegisterResponse *response)
{
    log_info("worker.registered manager=%s term=%lu instance=%s", manager_name(session),
             response->term, response->container_instance_arn);
    if (*response->message)
        log_warning("worker.warned message=\"%s\"", response->message);
    manager_list_confirm_leader(&session->managers);
    lookout_stop(&session->lookout);
    learn_managers(session, response->managers, response->n_managers);
    save_failover_hints(session, response->spread_ms, response->successor);
    session->rounds = 0;
    session->overload_retries = session->register_timeouts = 0;
    session->logged_no_leader = false;
    free(steal(session->refusal));
    session->version = 0;
    session->heartbeat_ms = response->heartbeat_ms ? response->heartbeat_ms : HEARTBEAT_DEFAULT_MS;
    session->phase = REPORTING;
    update_keepalive(session);
    if (renewal_due_ms(session) != UINT64_MAX)
        send_renew(session);
    agent_report_all(session->config.agent);
    session_report(session);
}

static void on_refused(struct session *session, const Worker__RegisterResponse *response)
{
    /* A leader from before a recovery may know of a removal that the cluster has lost. */
    if (response->is_removed && !check_term(session, response->term))
        return;
    if (!session->refusal || strcmp(session->refusal, response->message) != 0)
        log_error("worker.refused manager=%s message=\"%s\"", manager_name(session),
                  response->message);
    free(session->refusal);
    session->refusal = mem_string(response->message);
    hang_up(session);
    session->is_removed = response->is_removed;
    if (session->is_removed)
        lookout_stop(&session->lookout);
    else
        session->deadline_ms = session->now_ms + ROUND_MAX_MS;
}

static void register_done(struct session *session, const Worker__RegisterResponse *response)
{
    if (response->outcome == WORKER__OUTCOME__REFUSED)
        on_refused(session, response);
    else if (is_ok(session, response->outcome, response->leader, response->term))
        on_registered(session, response);
}

static void send_register(struct session *session)
{
    uint64_t timeout_ms = REGISTER_TIMEOUT_MS + (has_lease(session) ? 0 : session->queue_ms);

    if (session->overload_retries > 0)
        timeout_ms = MAX(timeout_ms, OVERLOAD_TIMEOUT_MS);
    session->phase = REGISTERING;
    send_call(session, LINK_REGISTER, &session->config.identity->base, timeout_ms);
}

/* ---- Pull */

static void set_deferred(struct session *session, char *const *ids, size_t count)
{
    while (session->deferred_count)
        free(session->deferred[--session->deferred_count]);
    free(session->deferred);
    session->deferred = count ? mem_new_array(char *, count) : NULL;
    for (size_t i = 0; i < count; i++)
        session->deferred[session->deferred_count++] = mem_string(ids[i]);
}

static void pull_done(struct session *session, const Worker__PullResponse *response)
{
    if (!is_ok(session, response->outcome, response->leader, response->term))
        return;
    session->redirects = 0;
    session->extra_timeout_ms = response->extra_timeout_ms;
    session->max_extra_timeout_ms = response->max_extra_timeout_ms;
    save_failover_hints(session, response->spread_ms, response->successor);
    learn_managers(session, response->managers, response->n_managers);
    lookout_watch(&session->lookout, session->now_ms, response->lookout, response->term);
    if (session->config.on_pull_response(session->config.context, session->pull, response) < 0) {
        session->deadline_ms = session->now_ms + session->heartbeat_ms / 2;
    } else {
        session->version = response->version;
        set_deferred(session, response->deferred, response->n_deferred);
        send_pull(session);
    }
}

static void send_pull(struct session *session)
{
    Worker__PullRequest request = WORKER__PULL_REQUEST__INIT;
    uint64_t timeout_ms = session->heartbeat_ms + PULL_MARGIN_MS;

    session->phase = PULLING;
    session->pull = agent_pull(session->config.agent);
    request.worker_id = session->config.identity->worker_id;
    request.session = session->config.identity->session;
    request.version = session->version;
    request.deferred = session->deferred;
    request.n_deferred = session->deferred_count;
    request.wall_ms = session->now_ms + session->wall_offset_ms;
    request.examined = session->impairment != NULL;
    if (session->impairment)
        request.impairment = session->impairment;
    session->overdue_ms = session->now_ms + timeout_ms;
    update_keepalive(session);
    send_call(session, LINK_PULL, &request.base, timeout_ms + session->reconnect_delay_ms);
}

/* ---- Report */

static void report_done(struct session *session, const Worker__ReportResponse *response)
{
    if (!is_ok(session, response->outcome, response->leader, response->term))
        return;
    session->reporting = false;
    agent_reported(session->config.agent, true);
    session_report(session);
}

static void send_report(struct session *session)
{
    Worker__ReportRequest request = WORKER__REPORT_REQUEST__INIT;
    Command__TaskReport *reports[LIMIT_REPORTS];
    bool may_be_queued = session->phase == PULLING && session->spread_ms > 0;

    request.worker_id = session->config.identity->worker_id;
    request.session = session->config.identity->session;
    request.reports = reports;
    request.n_reports = agent_take_reports(session->config.agent, reports, LIMIT_REPORTS);
    session->reporting = true;
    send_call(session, LINK_REPORT, &request.base,
              may_be_queued ? REPORT_QUEUED_TIMEOUT_MS : REPORT_TIMEOUT_MS);
    for (size_t i = 0; i < request.n_reports; i++)
        report_free(reports[i]);
}

void session_report(struct session *session)
{
    if (session->phase < REPORTING || session->reporting)
        return;
    if (agent_has_reports(session->config.agent))
        send_report(session);
    else if (session->phase == REPORTING)
        send_pull(session);
}

/* ---- incoming events */

void session_on_reply(struct session *session, uint64_t now_ms, const struct manager_reply *reply)
{
    session->now_ms = now_ms;
    if (!reply->response && reply->call != LINK_AWAIT_LEADER) {
        call_failed(session, reply);
        return;
    }
    switch (reply->call) {
    case LINK_REGISTER:
        register_done(session, (const Worker__RegisterResponse *)reply->response);
        return;
    case LINK_REPORT:
        report_done(session, (const Worker__ReportResponse *)reply->response);
        return;
    case LINK_PULL:
        pull_done(session, (const Worker__PullResponse *)reply->response);
        return;
    case LINK_RENEW:
        renew_done(session, (const Lease__RenewResponse *)reply->response);
        return;
    case LINK_AWAIT_LEADER:
        on_lookout_reply(session, reply);
        return;
    }
}

void session_on_lost(struct session *session, uint64_t now_ms, const char *reason, bool timed_out)
{
    session->now_ms = now_ms;
    if (!session->is_removed)
        abandon_manager(session, reason, timed_out);
}

uint64_t session_deadline_ms(const struct session *session)
{
    return MIN(session->deadline_ms, renewal_due_ms(session));
}

void session_due(struct session *session, uint64_t now_ms)
{
    session->now_ms = now_ms;
    if (now_ms >= renewal_due_ms(session))
        send_renew(session);
    if (now_ms < session->deadline_ms)
        return;
    session->deadline_ms = UINT64_MAX;
    if (session->phase == PULLING)
        send_pull(session);
    else
        try_current(session);
}

void session_set_impairment(struct session *session, const char *impairment)
{
    free(session->impairment);
    session->impairment = mem_string(impairment);
}

void session_set_clock(struct session *session, uint64_t now_ms, uint64_t wall_ms)
{
    session->wall_offset_ms = wall_ms - now_ms;
}

const struct manager_list *session_managers(const struct session *session)
{
    return &session->managers;
}

bool session_is_refused(const struct session *session)
{
    return session->refusal != NULL;
}

bool session_is_removed(const struct session *session)
{
    return session->is_removed;
}

bool session_is_registered(const struct session *session)
{
    return session->phase >= REPORTING;
}

/* ---- lifecycle */

struct session *session_new(const struct session_config *config)
{
    struct session *session = mem_new(struct session);
    char *known[LIMIT_MANAGERS];

    must(config->manager_count > 0);
    session->config = *config;
    session->config.managers = NULL;
    session->config.learnt = NULL;
    session->max_extra_timeout_ms = MAX_EXTRA_DEFAULT_MS;
    session->lookout =
        (struct lookout){.link = config->lookout_link, .worker_id = config->identity->worker_id};
    rng_seed(&session->rng, config->seed);
    manager_list_init(&session->managers);
    for (size_t i = 0; i < config->manager_count; i++)
        manager_list_add(&session->managers, config->managers[i]);
    manager_list_learn(&session->managers, known,
                       filter_dialable(session, config->learnt, config->learnt_count, known));
    manager_list_shuffle(&session->managers, &session->rng);
    return session;
}

void session_free(struct session *session)
{
    if (!session)
        return;
    hang_up(session);
    lookout_stop(&session->lookout);
    manager_list_fini(&session->managers);
    set_deferred(session, NULL, 0);
    free(session->refusal);
    free(session->impairment);
    free(session->successor);
    free(session);
}
