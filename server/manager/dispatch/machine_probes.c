#include "server/manager/dispatch/machine_probes.h"

#include <stdlib.h>
#include <sys/param.h>

#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/dispatch/pulls.h"

enum {
    INTERVAL_MS = 100, /* Between routine probes, for each ROUTINE_PROBES workers. */
    ROUTINE_PROBES = 32,
    CHECK_PROBES = 64, /* The maximum of urgent ones in one check, and of routine ones. */
    TOGETHER_MS = 1000,
    FOLLOWER_INTERVALS = 10, /* Followers probe so much more rarely than the leader. */
    HISTORY_PROBES = 3,      /* An answer counts until so many later probes were due. */
};

/* A verdict waits for a round of probes of all machines, so a suspicion speeds that round up. */
static uint64_t interval_ms(size_t workers, bool is_rapid)
{
    return MAX(INTERVAL_MS, is_rapid ? LIVENESS_RAPID_MS * howmany(workers, CHECK_PROBES)
                                     : INTERVAL_MS * howmany(workers, ROUTINE_PROBES));
}

/* ---- a follower's history. What the leader has seen is not enough: a firewall may let only its
 * probes through, above all on its own machine. */

static uint64_t follower_interval_ms(const struct dispatch *dispatch)
{
    return FOLLOWER_INTERVALS * interval_ms(dispatch->connected, false);
}

/* Make room for a worker. The history does not grow for one that is not in the tables. */
static void extend_history(struct dispatch *dispatch, uint64_t worker_seq)
{
    struct probe_history *history = &dispatch->history;
    State__WorkerUsage *usage;

    if (worker_seq < history->count ||
        table_worker_usage(dispatch->turn->txn, worker_seq, &usage) != 0)
        return;
    state__worker_usage__free_unpacked(usage, NULL);
    history->answers = mem_resize(history->answers, worker_seq + 1, sizeof *history->answers);
    while (history->count <= worker_seq)
        history->answers[history->count++] = (struct probe_answer){0};
}

static void remember_answer(struct probe_history *history, const struct machine_probe *probe,
                            uint64_t now_ms)
{
    if (probe->worker_seq < history->count && !probe->is_rejected)
        history->answers[probe->worker_seq] =
            (struct probe_answer){.at_ms = now_ms, .round_trip_ms = now_ms - probe->sent_ms};
}

void machine_probes_begin(struct dispatch *dispatch)
{
    uint64_t valid_ms = HISTORY_PROBES * follower_interval_ms(dispatch);

    for (size_t seq = 0; seq < dispatch->history.count; seq++) {
        const struct probe_answer *answer = &dispatch->history.answers[seq];
        struct session *session = sessions_find(&dispatch->sessions, seq);

        if (session && answer->at_ms != 0 && dispatch->turn->now_ms < answer->at_ms + valid_ms)
            liveness_inherit(&session->liveness, answer->at_ms, answer->round_trip_ms);
    }
    machine_probes_forget(dispatch);
}

void machine_probes_forget(struct dispatch *dispatch)
{
    free(dispatch->history.answers);
    dispatch->history = (struct probe_history){0};
}

/* ---- witnesses */

static void request_probes(struct dispatch *dispatch, const struct session *session,
                           uint64_t witnesses, bool is_routine)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__ProbeMachine request = PEER__PROBE_MACHINE__INIT;
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);

    request.worker_seq = session->worker_seq;
    request.address = session->probe_address;
    request.is_routine = is_routine;
    frame.from = dispatch->config->id;
    frame.body_case = PEER__PEER_FRAME__BODY_PROBE_MACHINE;
    frame.probe_machine = &request;
    for (size_t i = 0; i < count; i++)
        if (witnesses >> i & 1)
            core_hold(dispatch->core, members[i].id, &frame);
}

static void report_probe(struct dispatch *dispatch, const struct machine_probe *probe,
                         bool is_answered)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__MachineProbed report = PEER__MACHINE_PROBED__INIT;

    report.worker_seq = probe->worker_seq;
    report.is_answered = is_answered;
    frame.from = dispatch->config->id;
    frame.body_case = PEER__PEER_FRAME__BODY_MACHINE_PROBED;
    frame.machine_probed = &report;
    core_hold(dispatch->core, probe->manager, &frame);
}

static void receive_request(struct dispatch *dispatch, uint64_t from,
                            const Peer__ProbeMachine *request)
{
    const struct machine_probe probe = {.worker_seq = request->worker_seq,
                                        .manager = from,
                                        .sent_ms = dispatch->turn->now_ms,
                                        .is_routine = request->is_routine};

    if (!dispatch->config->probe || from != raft_node_leader(dispatch->turn->raft) ||
        !dispatch->config->probe(dispatch->config->context, request->address, &probe))
        return;
    if (request->is_routine)
        extend_history(dispatch, request->worker_seq);
    else
        report_probe(dispatch, &probe, false);
}

static void receive_report(struct dispatch *dispatch, uint64_t from,
                           const Peer__MachineProbed *report)
{
    struct session *session = sessions_find(&dispatch->sessions, report->worker_seq);
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);
    const struct member *witness = member_find(members, count, from);

    if (!session || !witness)
        return;
    if (report->is_answered)
        liveness_witness_answered(&session->liveness, dispatch->turn->now_ms);
    else
        liveness_witness_probed(&session->liveness, dispatch->turn->now_ms,
                                (size_t)(witness - members));
}

bool machine_probes_receive(struct dispatch *dispatch, const Peer__PeerFrame *frame)
{
    if (frame->body_case == PEER__PEER_FRAME__BODY_PROBE_MACHINE)
        receive_request(dispatch, frame->from, frame->probe_machine);
    else if (frame->body_case == PEER__PEER_FRAME__BODY_MACHINE_PROBED)
        receive_report(dispatch, frame->from, frame->machine_probed);
    else
        return false;
    return true;
}

/* Choose all other live voters. Return whether they are a majority with this manager; if not, it
 * may be the one that is cut off. */
static bool choose_witnesses(const struct dispatch *dispatch, uint64_t *out)
{
    size_t count, voters = 0, live = 0;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);

    *out = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t silent_ms =
            dispatch->turn->now_ms - raft_node_last_seen_ms(dispatch->turn->raft, members[i].id);
        bool is_self = members[i].id == dispatch->config->id;

        if (members[i].role != MEMBER_VOTER)
            continue;
        voters++;
        if (!is_self && silent_ms >= raft_node_election_ms(dispatch->turn->raft))
            continue;
        live++;
        *out |= (uint64_t)!is_self << i;
    }
    return live > voters / 2;
}

/* ---- the leader's probes */

bool machine_probes_answered(struct dispatch *dispatch, const struct machine_probe *probe,
                             uint64_t now_ms)
{
    struct session *session = sessions_find(&dispatch->sessions, probe->worker_seq);

    if (probe->is_routine) {
        remember_answer(&dispatch->history, probe, now_ms);
        return false;
    }
    if (probe->manager != dispatch->config->id) {
        report_probe(dispatch, probe, true);
        return true;
    }
    if (session && probe->is_rejected)
        liveness_rejected(&session->liveness, now_ms, probe->sent_ms);
    else if (session)
        liveness_answered(&session->liveness, now_ms, probe->sent_ms);
    return false;
}

static bool is_watched(const struct session *session)
{
    return session && session->connected && !session->losing;
}

/* Return whether this manager has gone silent at about the same time as the worker's machine. */
static bool is_silent_too(const struct dispatch *dispatch, const struct member *manager,
                          const struct session *session)
{
    uint64_t seen_ms = raft_node_last_seen_ms(dispatch->turn->raft, manager->id);

    return manager->id != dispatch->config->id &&
           dispatch->turn->now_ms >= seen_ms + raft_node_election_ms(dispatch->turn->raft) &&
           session->liveness.answered_ms < seen_ms + TOGETHER_MS;
}

bool machine_probes_failed_with_manager(const struct dispatch *dispatch,
                                        const struct session *session)
{
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);

    for (size_t i = 0; i < count; i++)
        if ((text_equals(session->probe_address, members[i].host) ||
             text_equals(session->zone, members[i].zone)) &&
            is_silent_too(dispatch, &members[i], session))
            return true;
    return false;
}

/* Add a suspect, and the managers on other machines that have gone silent with it. */
static void add_suspect(const struct dispatch *dispatch, const struct session *suspect,
                        const char *zone, struct silence *silence)
{
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);

    silence->suspects++;
    silence->spans_zones |= !text_equals(suspect->zone, zone);
    for (size_t i = 0; i < count; i++) {
        if (!is_silent_too(dispatch, &members[i], suspect) ||
            text_equals(suspect->probe_address, members[i].host))
            continue;
        silence->with_manager = true;
        silence->spans_zones |= !text_equals(members[i].zone, zone);
    }
}

/* A worker whose zone has not been read yet may be in any. */
static size_t count_zone_workers(const struct sessions *sessions, const char *zone)
{
    size_t count = 0;

    for (size_t seq = 0; seq < sessions->count; seq++) {
        const struct session *session = sessions->items[seq];

        count += is_watched(session) && (!session->zone || text_equals(session->zone, zone));
    }
    return count;
}

/* The suspects' agents are made to call, because a new firewall rule may have stopped only the
 * probes. */
static struct silence find_suspects(struct dispatch *dispatch)
{
    struct silence silence = {.workers = dispatch->connected};
    const char *zone = NULL;

    for (size_t seq = 0; seq < dispatch->sessions.count; seq++) {
        struct session *session = dispatch->sessions.items[seq];

        if (!is_watched(session) || !liveness_suspect(&session->liveness, dispatch->turn->now_ms))
            continue;
        pulls_expire(dispatch, session);
        zone = zone ? zone : session->zone;
        add_suspect(dispatch, session, zone, &silence);
    }
    if (zone)
        silence.zone_workers = count_zone_workers(&dispatch->sessions, zone);
    return silence;
}

/* A large cluster's next leader waits for its workers anyway, so it needs no history. */
static bool is_follower_probe_due(const struct dispatch *dispatch, const struct session *session)
{
    return dispatch->turn->now_ms >= session->followers_probe_ms &&
           liveness_is_reliable(&session->liveness) && !dispatch_has_crowd(dispatch);
}

static int send_probe(struct dispatch *dispatch, struct session *session,
                      const struct liveness_rules *rules)
{
    uint64_t now_ms = dispatch->turn->now_ms;
    const struct machine_probe probe = {
        .worker_seq = session->worker_seq, .manager = dispatch->config->id, .sent_ms = now_ms};
    int r = session_load(session, dispatch->turn->txn);

    if (r < 0 || !session->probe_address)
        return err_up(r);
    if (liveness_needs_witnesses(&session->liveness, rules, now_ms - session->last_seen_ms)) {
        request_probes(dispatch, session, rules->witnesses, false);
    } else if (is_follower_probe_due(dispatch, session)) {
        request_probes(dispatch, session, rules->witnesses, true);
        session->followers_probe_ms = now_ms + follower_interval_ms(dispatch);
    }
    if (dispatch->config->probe(dispatch->config->context, session->probe_address, &probe))
        liveness_probed(&session->liveness, now_ms);
    return 0;
}

/* Each check continues after *seq, where the last one reached its limit. */
static int send_probes(struct dispatch *dispatch, const struct liveness_rules *rules, size_t *seq)
{
    const struct sessions *sessions = &dispatch->sessions;
    int r = 0;

    for (size_t i = 0, sent = 0; i < sessions->count && sent < CHECK_PROBES && r == 0; i++) {
        struct session *session;

        *seq = *seq + 1 < sessions->count ? *seq + 1 : 0;
        session = sessions->items[*seq];
        if (!is_watched(session) ||
            !liveness_needs_probe(&session->liveness, rules,
                                  dispatch->turn->now_ms - session->last_seen_ms))
            continue;
        r = send_probe(dispatch, session, rules);
        sent++;
    }
    return err_up(r);
}

/* Suspects and overdue agents go first, because a round of routine probes can take many checks. */
static int send_urgent_probes(struct dispatch *dispatch, const struct liveness_rules *rules)
{
    struct liveness_rules urgent = *rules;

    urgent.interval_ms = UINT64_MAX;
    return err_up(send_probes(dispatch, &urgent, &dispatch->timeouts.urgent_seq));
}

/* Return until when unanswered probes prove nothing. That outlasts its cause, because machines
 * return one by one. They also fail one by one, so a partial silence of a zone no longer counts
 * once the whole zone is silent. */
static uint64_t update_caution(struct worker_timeouts *timeouts, enum silence_extent extent,
                               uint64_t until_ms)
{
    if (extent == SILENCE_WIDESPREAD)
        timeouts->cautious_until_ms = until_ms;
    else if (extent == SILENCE_OF_PART_OF_ZONE)
        timeouts->zone_cautious_until_ms = until_ms;
    else if (extent == SILENCE_OF_ZONE)
        timeouts->zone_cautious_until_ms = 0;
    return MAX(timeouts->cautious_until_ms, timeouts->zone_cautious_until_ms);
}

int machine_probes_check(struct dispatch *dispatch, struct liveness_rules *rules)
{
    struct worker_timeouts *timeouts = &dispatch->timeouts;
    size_t workers = dispatch->connected;
    struct silence silence = find_suspects(dispatch);
    bool has_majority = choose_witnesses(dispatch, &rules->witnesses);
    uint64_t until_ms = update_caution(
        timeouts, has_majority ? liveness_silence_extent(&silence) : SILENCE_WIDESPREAD,
        rules->now_ms + rules->timeout_ms);
    int r;

    timeouts->is_rapid = silence.suspects > 0 && rules->now_ms >= until_ms;
    /* A suspicion that began earlier has not had its rapid round yet. */
    rules->is_cautious =
        rules->now_ms < until_ms + (workers > ROUTINE_PROBES ? interval_ms(workers, true) : 0);
    rules->interval_ms = interval_ms(workers, timeouts->is_rapid);
    r = workers > CHECK_PROBES ? send_urgent_probes(dispatch, rules) : 0;
    return err_up(r < 0 ? r : send_probes(dispatch, rules, &timeouts->probed_seq));
}
