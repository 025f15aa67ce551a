#include "server/services/rds/api/election.h"

#include <string.h>

enum {
    QUORUM = DB_MEMBERS / 2 + 1,
    TROUBLE_MS = 5000,       /* For a primary that has served, to serve again. */
    PROMOTION_MS = 15000,    /* For a new primary, to replay its log and get a standby. */
    PROMOTION_DOUBLINGS = 6, /* One for each election in a row, since the next may need as long. */
    PROGRESS_MS = 30000,     /* Between two reports of progress, with the error of a clock. */
    BALLOT_MS = 5000,        /* For a better candidate than those that have voted. */
    STAY_MS = 60000,         /* After a switchover that found no other primary. */
};

/* The arguments of a decision. */
struct view {
    const struct db_election *election;
    const struct db_member *members;
    uint64_t now_ms;
};

/* A time in the future was set by a wrong clock, and counts as long ago. */
static bool has_passed(const struct view *v, uint64_t since_ms, uint64_t span_ms)
{
    return v->now_ms - since_ms >= span_ms;
}

/* ---- members */

static bool is_voter(const struct view *v, int number)
{
    const char *id = v->members[number].report.id;

    return *id && strcmp(id, v->election->voters[number].id) == 0;
}

static bool reports(const struct view *v, int number, enum db_member_state state)
{
    const struct db_report *report = &v->members[number].report;

    return report->state == state && report->term == v->election->term;
}

static bool is_present_as(const struct view *v, int number, enum db_member_state state)
{
    return v->members[number].presence == DB_PRESENT && reports(v, number, state);
}

/* A log that has reached a timeline has every commit of the terms before it. */
static bool vote_counts(const struct view *v, int number)
{
    return is_voter(v, number) &&
           v->members[number].report.timeline >= v->election->voters[number].since_term;
}

static bool has_whole_log(const struct db_member *member)
{
    return member->report.state >= DB_MEMBER_FENCED;
}

static bool can_vote(const struct view *v, int number)
{
    return v->members[number].presence == DB_PRESENT && has_whole_log(&v->members[number]) &&
           vote_counts(v, number);
}

static bool is_fit(const struct db_member *member)
{
    return !member->is_leaving && member->report.disk_percent < DB_DISK_FULL_PERCENT;
}

/* ---- counting votes */

static bool has_voted(const struct view *v, int number)
{
    return reports(v, number, DB_MEMBER_FENCED) && vote_counts(v, number);
}

static bool is_behind(const struct db_report *one, const struct db_report *other)
{
    return one->timeline != other->timeline ? one->timeline < other->timeline
                                            : one->lsn < other->lsn;
}

static bool votes_for(const struct view *v, int number, int candidate)
{
    return has_voted(v, number) &&
           !is_behind(&v->members[candidate].report, &v->members[number].report);
}

/* Each acknowledged commit is in the log of the last primary, and in that of one member of any
 * majority. Once either is fenced, no earlier term can acknowledge another. */
static bool is_electable(const struct view *v, int candidate)
{
    int last = v->election->primary, votes = 0;

    db_each_member (number)
        votes += votes_for(v, number, candidate);
    return has_voted(v, candidate) &&
           (votes >= QUORUM || (last != DB_NO_MEMBER && votes_for(v, last, candidate)));
}

/* ---- choosing among those that are safe */

enum { RANK_CURRENT = 1, RANK_OTHER = 2, RANK_FIT = 4, RANK_BEST = 7 };

static int rank_of(const struct view *v, int number)
{
    return (is_fit(&v->members[number]) ? RANK_FIT : 0) +
           (number != v->election->primary ? RANK_OTHER : 0) +
           (v->members[number].is_outdated ? 0 : RANK_CURRENT);
}

static bool is_better(const struct view *v, int one, int other)
{
    if (rank_of(v, one) != rank_of(v, other))
        return rank_of(v, one) > rank_of(v, other);
    return is_behind(&v->members[other].report, &v->members[one].report);
}

/* Among equals the lowest number wins, because a deployment replaces it last. */
static int best_candidate(const struct view *v)
{
    int best = DB_NO_MEMBER;

    db_each_member (number)
        if (v->members[number].presence == DB_PRESENT && is_electable(v, number) &&
            (best == DB_NO_MEMBER || is_better(v, number, best)))
            best = number;
    return best;
}

static bool expects_votes(const struct view *v)
{
    db_each_member (number)
        if (v->members[number].presence == DB_PRESENT && is_voter(v, number) &&
            v->members[number].report.state >= DB_MEMBER_STARTING &&
            !reports(v, number, DB_MEMBER_FENCED))
            return !has_passed(v, v->election->since_ms, BALLOT_MS);
    return false;
}

static bool finish_election(const struct view *v, struct db_election *next)
{
    int winner = best_candidate(v);

    if (winner == DB_NO_MEMBER || (rank_of(v, winner) < RANK_BEST && expects_votes(v)))
        return false;
    next->stage = DB_STAGE_PROMOTING;
    next->primary = winner;
    next->is_planned = false;
    next->since_ms = v->now_ms;
    next->stayed_ms = is_fit(&v->members[winner]) ? 0 : v->now_ms;
    return true;
}

/* ---- starting an election */

/* The voters change only here, so a primary has the same ones for its whole term. Before the first
 * term nothing was acknowledged, so the first voters have nothing to catch up on. */
static void admit_voters(const struct view *v, struct db_election *next)
{
    db_each_member (number) {
        if (is_voter(v, number) || !has_whole_log(&v->members[number]))
            continue;
        memcpy(next->voters[number].id, v->members[number].report.id, DB_INCARNATION_SIZE);
        if (v->election->term == 0)
            continue;
        next->voters[number].since_term = next->term;
        if (number == next->primary)
            next->primary = DB_NO_MEMBER;
    }
}

/* Restored data has the timelines of another instance. */
static uint64_t highest_term(const struct view *v)
{
    uint64_t term = v->election->term;

    db_each_member (number) {
        const struct db_report *report = &v->members[number].report;

        if (report->term > term)
            term = report->term;
        if (v->election->term == 0 && report->timeline > term)
            term = report->timeline;
    }
    return term;
}

static bool start_election(const struct view *v, bool is_planned, struct db_election *next)
{
    next->term = highest_term(v) + 1;
    next->stage = DB_STAGE_ELECTING;
    next->is_planned = is_planned;
    next->since_ms = v->now_ms;
    next->attempts += next->attempts < PROMOTION_DOUBLINGS;
    admit_voters(v, next);
    return true;
}

/* ---- a term with a primary */

static bool primary_runs(const struct view *v)
{
    int primary = v->election->primary;

    return is_present_as(v, primary, DB_MEMBER_PRIMARY) && is_voter(v, primary);
}

/* A primary that hangs keeps its last report, so a standby's own report counts for more. */
static bool acknowledges(const struct view *v, int number)
{
    const struct db_member *primary = &v->members[v->election->primary];
    bool is_listed = primary_runs(v) && primary->report.acknowledges[number];

    if (v->members[number].presence != DB_PRESENT)
        return is_listed && v->members[number].presence == DB_AGENT_LOST;
    return reports(v, number, DB_MEMBER_STANDBY) && is_voter(v, number) &&
           (is_listed || primary->presence == DB_AGENT_LOST);
}

static bool serves(const struct view *v)
{
    db_each_member (number)
        if (number != v->election->primary && acknowledges(v, number))
            return true;
    return false;
}

/* An election would interrupt a start or a replay, however far it has come. */
static bool makes_progress(const struct view *v)
{
    db_each_member (number) {
        const struct db_report *report = &v->members[number].report;

        if (v->members[number].presence == DB_PRESENT && report->term == v->election->term &&
            report->advanced_ms != 0 && !*report->problem &&
            !has_passed(v, report->advanced_ms - PROGRESS_MS, 2 * (uint64_t)PROGRESS_MS))
            return true;
    }
    return false;
}

/* For a primary that does not serve. */
static bool has_failed(const struct view *v)
{
    const struct db_election *election = v->election;
    const struct db_member *primary = &v->members[election->primary];
    bool is_new = election->stage != DB_STAGE_SERVING && !*primary->report.problem &&
                  !reports(v, election->primary, DB_MEMBER_WAITING);

    if (primary->presence != DB_PRESENT || primary->report.state == DB_MEMBER_EMPTY ||
        (*primary->report.id && !is_voter(v, election->primary)))
        return true;
    return election->since_ms != 0 && !(is_new && makes_progress(v)) &&
           has_passed(v, election->since_ms,
                      is_new ? (uint64_t)PROMOTION_MS << election->attempts : TROUBLE_MS);
}

/* An election that cannot finish would only stop a primary that may still work. One that has given
 * up its term, as after a power cut during its promotion, can finish it with its own vote. */
static bool can_elect(const struct view *v)
{
    int primary = v->election->primary, votes = 0;

    db_each_member (number)
        votes += number != primary && can_vote(v, number);
    return votes >= QUORUM || (can_vote(v, primary) && reports(v, primary, DB_MEMBER_WAITING));
}

static bool has_successor(const struct view *v)
{
    db_each_member (number)
        if (reports(v, number, DB_MEMBER_STANDBY) && can_vote(v, number) &&
            is_fit(&v->members[number]))
            return true;
    return false;
}

static bool has_new_standby(const struct view *v)
{
    db_each_member (number)
        if (is_present_as(v, number, DB_MEMBER_STANDBY) && !is_voter(v, number))
            return true;
    return false;
}

static bool wants_switchover(const struct view *v)
{
    const struct db_election *election = v->election;

    if (!primary_runs(v))
        return false;
    return has_new_standby(v) ||
           (!is_fit(&v->members[election->primary]) && has_successor(v) &&
            (election->stayed_ms == 0 || has_passed(v, election->stayed_ms, STAY_MS)));
}

static bool record_progress(const struct view *v, struct db_election *next)
{
    if (serves(v)) {
        next->stage = DB_STAGE_SERVING;
        next->since_ms = next->attempts = 0;
    } else if (next->stage == DB_STAGE_PROMOTING && primary_runs(v)) {
        next->stage = DB_STAGE_ROUTED;
    } else if (next->since_ms == 0) {
        next->since_ms = v->now_ms;
    }
    return next->stage != v->election->stage || next->since_ms != v->election->since_ms;
}

/* ---- the decision */

static bool all_have_data(const struct view *v)
{
    db_each_member (number)
        if (!is_present_as(v, number, number == 0 ? DB_MEMBER_PRIMARY : DB_MEMBER_STANDBY))
            return false;
    return true;
}

/* The members are ahead if the managers' state was restored from a backup. */
static bool is_outdated(const struct view *v)
{
    db_each_member (number)
        if (v->members[number].report.term > v->election->term)
            return true;
    return false;
}

bool db_election_decide(const struct db_election *election, const struct db_member *members,
                        uint64_t now_ms, struct db_election *out)
{
    const struct view *v = &(struct view){election, members, now_ms};

    *out = *election;
    if (is_outdated(v)) {
        out->primary = DB_NO_MEMBER;
        return start_election(v, false, out);
    }
    if (election->term == 0)
        return all_have_data(v) && start_election(v, true, out);
    if (election->stage == DB_STAGE_ELECTING)
        return finish_election(v, out);
    if (!serves(v) && has_failed(v) && can_elect(v))
        return start_election(v, false, out);
    return wants_switchover(v) ? start_election(v, true, out) : record_progress(v, out);
}

enum db_outage db_election_outage(const struct db_election *election,
                                  const struct db_member *members)
{
    const struct view *v = &(struct view){.election = election, .members = members};

    if (election->term == 0)
        return DB_AWAITS_COPIES;
    if (election->stage == DB_STAGE_ELECTING)
        return DB_AWAITS_VOTES;
    if (serves(v) && election->stage != DB_STAGE_PROMOTING)
        return DB_SERVES;
    if (primary_runs(v))
        return DB_AWAITS_STANDBY;
    return members[election->primary].presence == DB_PRESENT && is_voter(v, election->primary)
               ? DB_AWAITS_PROMOTION
               : DB_AWAITS_PRIMARY;
}

bool db_election_relies_on(const struct db_election *election, const struct db_member *members,
                           int number)
{
    const struct view *v = &(struct view){.election = election, .members = members};

    return can_vote(v, number) &&
           reports(v, number, number == election->primary ? DB_MEMBER_PRIMARY : DB_MEMBER_STANDBY);
}

bool db_election_has_successor(const struct db_election *election, const struct db_member *members)
{
    return has_successor(&(struct view){.election = election, .members = members});
}
