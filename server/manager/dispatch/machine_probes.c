#include "server/manager/dispatch/machine_probes.h"

#include <sys/param.h>

#include "proto/base/err.h"
#include "proto/base/text.h"
#include "server/manager/dispatch/pulls.h"

enum {
    INTERVAL_MS = 100, /* Between routine probes, for each ROUTINE_PROBES workers. */
    ROUTINE_PROBES = 32,
    CHECK_PROBES = 64, /* The maximum of urgent ones in one check, and of routine ones. */
    TOGETHER_MS = 1000,
};

/* ---- witnesses */

static void request_probes(struct dispatch *dispatch, const struct session *session,
                           uint64_t witnesses)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__ProbeMachine request = PEER__PROBE_MACHINE__INIT;
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);

    request.worker_seq = session->worker_seq;
    request.address = session->probe_address;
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
    const struct machine_probe probe = {request->worker_seq, from, dispatch->turn->now_ms};

    if (dispatch->config->probe && from == raft_node_leader(dispatch->turn->raft) &&
        dispatch->config->probe(dispatch->config->context, request->address, &probe))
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

    if (probe->manager != dispatch->config->id) {
        report_probe(dispatch, probe, true);
        return true;
    }
    if (session)
        liveness_answered(&session->liveness, now_ms, probe->sent_ms);
    return false;
}

static bool is_watched(const struct session *session)
{
    return session && session->connected && !session->losing;
}

/* Return whether a manager on another machine has just gone silent too, as when a zone's network
 * fails. */
static bool is_silent_with_manager(const struct dispatch *dispatch, const struct session *suspect)
{
    uint64_t election_ms = raft_node_election_ms(dispatch->turn->raft);
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);

    for (size_t i = 0; i < count; i++) {
        uint64_t seen_ms = raft_node_last_seen_ms(dispatch->turn->raft, members[i].id);

        if (members[i].id != dispatch->config->id &&
            dispatch->turn->now_ms >= seen_ms + election_ms &&
            suspect->liveness.answered_ms < seen_ms + TOGETHER_MS &&
            !text_equals(suspect->probe_address, members[i].host))
            return true;
    }
    return false;
}

struct suspects {
    size_t count;
    bool with_manager;
};

/* The suspects' agents are made to call, because a new firewall rule may have stopped only the
 * probes. */
static struct suspects find_suspects(struct dispatch *dispatch)
{
    struct suspects suspects = {0};

    for (size_t seq = 0; seq < dispatch->sessions.count; seq++) {
        struct session *session = dispatch->sessions.items[seq];

        if (!is_watched(session) || !liveness_suspect(&session->liveness, dispatch->turn->now_ms))
            continue;
        pulls_expire(dispatch, session);
        suspects.count++;
        suspects.with_manager |= is_silent_with_manager(dispatch, session);
    }
    return suspects;
}

static int send_probe(struct dispatch *dispatch, struct session *session,
                      const struct liveness_rules *rules)
{
    const struct machine_probe probe = {session->worker_seq, dispatch->config->id,
                                        dispatch->turn->now_ms};
    int r = session_load(session, dispatch->turn->txn);

    if (r < 0 || !session->probe_address)
        return err_up(r);
    if (liveness_needs_witnesses(&session->liveness, rules,
                                 dispatch->turn->now_ms - session->last_seen_ms))
        request_probes(dispatch, session, rules->witnesses);
    if (dispatch->config->probe(dispatch->config->context, session->probe_address, &probe))
        liveness_probed(&session->liveness, dispatch->turn->now_ms);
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

/* A verdict waits for a round of probes of all machines, so a suspicion speeds that round up. */
static uint64_t interval_ms(size_t workers, bool is_rapid)
{
    return MAX(INTERVAL_MS, is_rapid ? LIVENESS_RAPID_MS * howmany(workers, CHECK_PROBES)
                                     : INTERVAL_MS * howmany(workers, ROUTINE_PROBES));
}

int machine_probes_check(struct dispatch *dispatch, struct liveness_rules *rules)
{
    struct worker_timeouts *timeouts = &dispatch->timeouts;
    size_t workers = dispatch->connected;
    struct suspects suspects = find_suspects(dispatch);
    int r;

    if (!choose_witnesses(dispatch, &rules->witnesses) || suspects.with_manager ||
        liveness_is_mass_silence(suspects.count, workers))
        timeouts->cautious_until_ms = dispatch->turn->now_ms + rules->timeout_ms;
    timeouts->is_rapid =
        suspects.count > 0 && dispatch->turn->now_ms >= timeouts->cautious_until_ms;
    /* A suspicion that began earlier has not had its rapid round yet. */
    rules->is_cautious =
        dispatch->turn->now_ms <
        timeouts->cautious_until_ms + (workers > ROUTINE_PROBES ? interval_ms(workers, true) : 0);
    rules->interval_ms = interval_ms(workers, timeouts->is_rapid);
    r = workers > CHECK_PROBES ? send_urgent_probes(dispatch, rules) : 0;
    return err_up(r < 0 ? r : send_probes(dispatch, rules, &timeouts->probed_seq));
}
