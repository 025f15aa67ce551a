#include "server/worker/session/session.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "proto/base/rng.h"
#include "proto/limits/consensus.h"
#include "proto/limits/rpc.h"
#include "server/base/log.h"
#include "server/worker/session/manager_list.h"
#include "server/worker/session/report.h"

enum {
    REDIRECTS_MAX = 3, /* In a row; then the next manager is tried. */
    CROWDS_MAX = 3,    /* Attempts at an overloaded manager; then the next one is tried. */
};

enum phase { APART, REGISTERING, REPORTING, PULLING };

struct session {
    struct session_config config;
    struct directory managers;
    struct rng rng;
    uint64_t now_ms;
    uint64_t deadline_ms; /* Of the next round, or of a repeated Pull. */
    uint64_t dialled_ms;
    enum phase phase;
    bool reporting;  /* A Report is under way. */
    bool told;       /* The missing leader was logged. */
    unsigned rounds; /* Since the last leader. */
    unsigned redirects, crowds;
    uint64_t pull;    /* Number of the last Pull. */
    uint64_t version; /* Of the last answer that was obeyed. */
    char *refusal;    /* Last logged reason of a refusal; NULL: none. */
    char *impairment; /* NULL: not known yet. */
    uint32_t heartbeat_ms;
    uint32_t spread_ms; /* Over how long to come back if this leader is lost; 0: at once. */
    char *successor;    /* Manager to try first then; NULL: none. */
};

static void try_current(struct session *session);
static void send_register(struct session *session);
static void send_pull(struct session *session);

static const char *manager_name(const struct session *session)
{
    return directory_current(&session->managers)->text;
}

/* ---- connections */

static void hang_up(struct session *session)
{
    struct manager_link *link = session->config.link;

    link->ops->hang_up(link);
    session->phase = APART;
    if (session->reporting)
        agent_reported(session->config.agent, false);
    session->reporting = false;
    session->deadline_ms = UINT64_MAX;
}

static void ask(struct session *session, enum manager_call call, const ProtobufCMessage *request,
                uint64_t timeout_ms)
{
    struct manager_link *link = session->config.link;

    link->ops->call(link, call, request, timeout_ms);
}

/* ---- the search for a leader */

static uint64_t round_delay_ms(struct session *session)
{
    unsigned late = session->rounds > ROUNDS_EARLY ? session->rounds - ROUNDS_EARLY : 0;
    uint64_t ms = session->rounds <= 1 ? ROUND_FIRST_MS : ROUND_EARLY_MS;

    for (unsigned i = 0; i < late && ms < ROUND_MOST_MS; i++)
        ms *= 2;
    ms = ms / 2 + rng_below(&session->rng, ms);
    return ms < ROUND_MOST_MS ? ms : ROUND_MOST_MS;
}

static void next_round(struct session *session)
{
    session->rounds++;
    session->redirects = 0;
    if (!session->told)
        log_warning("worker.apart managers=%zu", session->managers.count);
    session->told = true;
    directory_next(&session->managers, session->now_ms);
    session->deadline_ms = session->now_ms + round_delay_ms(session);
}

/* Connect at a random time if the leader asked for that: when it is lost, all its workers look for
 * the next one at the same moment. */
static void come_back(struct session *session)
{
    uint32_t spread_ms = session->spread_ms;

    session->spread_ms = 0;
    if (spread_ms > 0)
        session->deadline_ms = session->now_ms + ELECTION_MS + rng_below(&session->rng, spread_ms);
    else
        try_current(session);
}

/* Move to a manager that another one has named, if that is possible. */
static bool follow(struct session *session, const char *manager, uint64_t by_ms)
{
    struct manager_link *link = session->config.link;

    return link->ops->knows(link, manager) && directory_follow(&session->managers, manager, by_ms);
}

/* Try the successor that the last leader named: if thousands of workers tried random managers, half
 * of their handshakes would be wasted. */
static bool try_successor(struct session *session)
{
    scope(text_free) char *successor = steal(session->successor);

    return successor && follow(session, successor, session->now_ms);
}

static void try_next(struct session *session)
{
    hang_up(session);
    if (try_successor(session) || directory_next(&session->managers, session->now_ms))
        come_back(session);
    else
        next_round(session);
}

/* Give up the manager in use. silent: it did not answer. */
static void failed(struct session *session, const char *why, bool silent)
{
    if (session->phase >= REPORTING)
        log_info("worker.lost manager=%s reason=\"%s\"", manager_name(session), why);
    if (silent)
        directory_shun(&session->managers, session->now_ms + SHUN_MS);
    try_next(session);
}

static void redirect(struct session *session, const char *leader)
{
    if (session->phase >= REPORTING)
        log_info("worker.lost manager=%s reason=\"it does not lead any more\"",
                 manager_name(session));
    if (++session->redirects > REDIRECTS_MAX || !*leader ||
        !follow(session, leader, session->now_ms)) {
        try_next(session);
        return;
    }
    hang_up(session);
    come_back(session);
}

/* Logged once until there is a leader. The enrolment has logged -ENOKEY itself. */
static void say_undialled(const struct session *session, int r)
{
    if (session->told || r == -ENOKEY)
        return;
    log_warning("worker.connect_failed manager=%s error=\"%s\"", manager_name(session),
                r == -EADDRNOTAVAIL ? "--address: this machine has no such address" : strerror(-r));
}

static void try_current(struct session *session)
{
    struct manager_link *link = session->config.link;
    int r = link->ops->dial(link, manager_name(session));

    if (r < 0) { /* A local problem, so no other manager would do. */
        say_undialled(session, r);
        next_round(session);
        return;
    }
    session->dialled_ms = session->now_ms;
    send_register(session);
}

/* ---- answers */

/* Whether the manager did not answer, or could not be connected to. */
static bool is_silence(const struct session *session, enum grpc_status status)
{
    return status == GRPC_DEADLINE_EXCEEDED ||
           (status == GRPC_UNAVAILABLE && session->phase == REGISTERING &&
            session->now_ms >= session->dialled_ms + CONNECT_TIMEOUT_MS);
}

/* The manager is overloaded, so it probably leads. Wait, since others would only redirect us to it
 * after another handshake. */
static void wait_for_turn(struct session *session)
{
    hang_up(session);
    if (++session->crowds % CROWDS_MAX == 0)
        directory_next(&session->managers, session->now_ms);
    session->deadline_ms = session->now_ms + CROWD_MS / 2 + rng_below(&session->rng, CROWD_MS);
}

static void call_failed(struct session *session, const struct manager_answer *answer)
{
    if (session->phase == REGISTERING && answer->status == GRPC_RESOURCE_EXHAUSTED) {
        wait_for_turn(session);
        return;
    }
    failed(session, *answer->text ? answer->text : grpc_status_name((int)answer->status),
           is_silence(session, answer->status));
}

/* Check the term of an answer. False: it is from a former leader. */
static bool hear(struct session *session, uint64_t term)
{
    int outcome = agent_hear(session->config.agent, term);

    if (outcome == AGENT_OLD_TERM) {
        log_warning("worker.fenced manager=%s term=%lu", manager_name(session), term);
        failed(session, "its term is over", false);
        return false;
    }
    if (outcome == AGENT_NEW_TERM)
        session->config.heard_term(session->config.context, term);
    return true;
}

/* The manager does not know this session. Register as after a lost connection: reports that were
 * under way are sent again. */
static void register_again(struct session *session)
{
    log_info("worker.register_again manager=%s", manager_name(session));
    if (++session->redirects > REDIRECTS_MAX) {
        failed(session, "it asks to register again and again", false);
        return;
    }
    hang_up(session);
    try_current(session);
}

/* Check what all answers have in common. False: the answer cannot be used, and was handled here. */
static bool is_ok(struct session *session, Worker__Outcome outcome, const char *leader,
                  uint64_t term)
{
    switch (outcome) {
    case WORKER__OUTCOME__OK:
        return hear(session, term);
    case WORKER__OUTCOME__NOT_LEADER:
        redirect(session, leader);
        return false;
    case WORKER__OUTCOME__REGISTER:
        register_again(session);
        return false;
    default:
        failed(session, "refused", false);
        return false;
    }
}

/* ---- Register */

/* Copies pointers to the managers that can be dialled. Returns the count. */
static size_t find_known(const struct session *session, char *const *managers, size_t count,
                         char *out[LIMIT_MANAGERS])
{
    struct manager_link *link = session->config.link;
    size_t known = 0;

    for (size_t i = 0; i < count && known < LIMIT_MANAGERS; i++)
        if (link->ops->knows(link, managers[i]))
            out[known++] = managers[i];
    return known;
}

static void learn_managers(struct session *session, char *const *managers, size_t count)
{
    char *known[LIMIT_MANAGERS];
    size_t known_count = find_known(session, managers, count, known);

    if (known_count == 0)
        return;
    directory_learn(&session->managers, known, known_count);
    session->config.heard_managers(session->config.context, known, known_count);
}

/* Remember what to do if this leader is lost. */
static void note_return(struct session *session, uint32_t spread_ms, const char *successor)
{
    session->spread_ms = spread_ms;
    if (session->successor && strcmp(session->successor, successor) == 0)
        return;
    free(session->successor);
    session->successor = *successor ? mem_string(successor) : NULL;
}

static void registered(struct session *session, const Worker__RegisterResponse *response)
{
    log_info("worker.registered manager=%s term=%lu instance=%s", manager_name(session),
             response->term, response->container_instance_arn);
    if (*response->message)
        log_warning("worker.warned message=\"%s\"", response->message);
    directory_settle(&session->managers);
    learn_managers(session, response->managers, response->n_managers);
    note_return(session, response->spread_ms, response->successor);
    session->rounds = 0;
    session->crowds = 0;
    session->told = false;
    free(steal(session->refusal));
    session->version = 0;
    session->heartbeat_ms = response->heartbeat_ms ? response->heartbeat_ms : HEARTBEAT_DEFAULT_MS;
    session->phase = REPORTING;
    agent_report_all(session->config.agent);
    session_report(session);
}

static void refused(struct session *session, const Worker__RegisterResponse *response)
{
    if (!session->refusal || strcmp(session->refusal, response->message) != 0)
        log_error("worker.refused manager=%s message=\"%s\"", manager_name(session),
                  response->message);
    free(session->refusal);
    session->refusal = mem_string(response->message);
    hang_up(session);
    session->deadline_ms = session->now_ms + ROUND_MOST_MS;
}

static void register_done(struct session *session, const Worker__RegisterResponse *response)
{
    if (response->outcome == WORKER__OUTCOME__REFUSED)
        refused(session, response);
    else if (is_ok(session, response->outcome, response->leader, response->term))
        registered(session, response);
}

static void send_register(struct session *session)
{
    session->phase = REGISTERING;
    ask(session, LINK_REGISTER, &session->config.identity->base, REGISTER_TIMEOUT_MS);
}

/* ---- Pull */

static void pull_done(struct session *session, const Worker__PullResponse *response)
{
    if (!is_ok(session, response->outcome, response->leader, response->term))
        return;
    session->redirects = 0;
    note_return(session, response->spread_ms, response->successor);
    learn_managers(session, response->managers, response->n_managers);
    if (session->config.pulled(session->config.context, session->pull, response) < 0) {
        session->deadline_ms = session->now_ms + session->heartbeat_ms / 2;
    } else {
        session->version = response->version;
        send_pull(session);
    }
}

static void send_pull(struct session *session)
{
    Worker__PullRequest request = WORKER__PULL_REQUEST__INIT;

    session->phase = PULLING;
    session->pull = agent_pull(session->config.agent);
    request.worker_id = session->config.identity->worker_id;
    request.session = session->config.identity->session;
    request.version = session->version;
    request.examined = session->impairment != NULL;
    if (session->impairment)
        request.impairment = session->impairment;
    ask(session, LINK_PULL, &request.base, session->heartbeat_ms + PULL_MARGIN_MS);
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

    request.worker_id = session->config.identity->worker_id;
    request.session = session->config.identity->session;
    request.reports = reports;
    request.n_reports = agent_take_reports(session->config.agent, reports, LIMIT_REPORTS);
    session->reporting = true;
    ask(session, LINK_REPORT, &request.base, REPORT_TIMEOUT_MS);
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

/* ---- what comes in */

void session_answered(struct session *session, uint64_t now_ms, const struct manager_answer *answer)
{
    session->now_ms = now_ms;
    if (!answer->response) {
        call_failed(session, answer);
        return;
    }
    switch (answer->call) {
    case LINK_REGISTER:
        register_done(session, (const Worker__RegisterResponse *)answer->response);
        return;
    case LINK_REPORT:
        report_done(session, (const Worker__ReportResponse *)answer->response);
        return;
    case LINK_PULL:
        pull_done(session, (const Worker__PullResponse *)answer->response);
        return;
    }
}

void session_lost(struct session *session, uint64_t now_ms, const char *why, bool silent)
{
    session->now_ms = now_ms;
    failed(session, why, silent);
}

uint64_t session_deadline_ms(const struct session *session)
{
    return session->deadline_ms;
}

void session_due(struct session *session, uint64_t now_ms)
{
    session->now_ms = now_ms;
    if (now_ms < session->deadline_ms)
        return;
    session->deadline_ms = UINT64_MAX;
    if (session->phase == PULLING)
        send_pull(session);
    else
        try_current(session);
}

void session_impaired(struct session *session, const char *impairment)
{
    free(session->impairment);
    session->impairment = mem_string(impairment);
}

const struct directory *session_managers(const struct session *session)
{
    return &session->managers;
}

bool session_is_registered(const struct session *session)
{
    return session->phase >= REPORTING;
}

/* ---- life */

struct session *session_new(const struct session_config *config)
{
    struct session *session = mem_new(struct session);
    char *known[LIMIT_MANAGERS];

    must(config->manager_count > 0);
    session->config = *config;
    session->config.managers = NULL;
    session->config.heard = NULL;
    rng_seed(&session->rng, config->seed);
    directory_init(&session->managers);
    for (size_t i = 0; i < config->manager_count; i++)
        directory_add(&session->managers, config->managers[i]);
    directory_learn(&session->managers, known,
                    find_known(session, config->heard, config->heard_count, known));
    directory_shuffle(&session->managers, &session->rng);
    return session;
}

void session_free(struct session *session)
{
    if (!session)
        return;
    hang_up(session);
    directory_fini(&session->managers);
    free(session->refusal);
    free(session->impairment);
    free(session->successor);
    free(session);
}
