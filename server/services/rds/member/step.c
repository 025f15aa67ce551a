#include "server/services/rds/member/step.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

enum {
    STANDBY_SILENCE_MS = 2000,
    PRIMARY_SILENCE_MS = 10000,
    RETRY_MS = 1000,
    COPY_RETRY_MS = 3000,
    USELESS_COPY_RETRY_MS = 60000,
    /* Without any progress. The times double with each stall in a row. */
    ENGINE_STALL_MS = 60000,
    REPAIR_STALL_MS = 300000,
    STALL_DOUBLINGS = 4,
    TICK_MAX_MS = 1000,
    /* In a row. */
    FAILURES_OF_BAD_REWIND = 3,
    CRASHES_OF_BAD_SETTINGS = 5,
};

/* ---- the fence */

/* After these actions, the member neither acknowledges nor appends anything until it has a role
 * again. A standby's server keeps running, so that a promotion needs no restart. */
static unsigned fence(struct member *m)
{
    bool may_be_primary = m->phase == MEMBER_PROMOTING || m->phase == MEMBER_LEADING;

    m->phase = MEMBER_IDLE;
    m->problem = NULL;
    m->primary = (struct member_primary_view){0};
    m->progress = (struct member_progress){0};
    m->seen_ms = m->missed_ms = m->advanced_ms = 0;
    return MEMBER_STOP_JOB | (may_be_primary ? MEMBER_STOP_ENGINE : MEMBER_STOP_RECEIVER) |
           MEMBER_MEASURE;
}

static unsigned retry(struct member *m, const char *problem, uint64_t after_ms)
{
    unsigned actions = fence(m);

    m->problem = problem;
    m->resume_ms = m->now_ms + after_ms;
    return actions;
}

static unsigned fail(struct member *m, const char *failure)
{
    m->failure = failure;
    return MEMBER_FAIL;
}

static unsigned start_job(struct member *m, enum member_phase phase, enum db_activity activity)
{
    m->phase = phase;
    m->progress = (struct member_progress){.activity = activity};
    m->stalled_ms = m->goal = 0;
    return MEMBER_STOP_JOB | MEMBER_START_JOB;
}

static void advanced(struct member *m, struct member_progress progress)
{
    m->progress = progress;
    m->advanced_ms = m->now_ms;
    m->stalled_ms = 0;
}

/* ---- orders */

/* A machine that has restarted may have an older order than the one that the member has stored. */
static bool is_news(const struct member *m, const struct db_order *order)
{
    if (!m->has_order || order->term > m->order.term)
        return true;
    return order->term == m->order.term && m->order.primary == DB_NO_MEMBER &&
           order->primary != DB_NO_MEMBER;
}

/* The order is stored before the fence, so a restart cannot lead back to the earlier term. */
static unsigned ordered(struct member *m, const struct db_order *order)
{
    bool is_same_term = m->has_order && order->term == m->order.term;
    bool is_switchover = m->phase == MEMBER_STREAMING && order->from == m->order.primary;

    if (!is_news(m, order))
        return 0;
    m->has_order = true;
    m->order = *order;
    if (is_same_term)
        return MEMBER_STORE_ORDER;
    m->resume_ms = 0;
    return MEMBER_STORE_ORDER | (is_switchover ? MEMBER_DRAIN_RECEIVER : 0) | fence(m);
}

static void measured(struct member *m, const struct member_log *log)
{
    m->log = *log;
    if (log->has_data && log->timeline == 0)
        m->problem = "unreadable-log";
    /* The next copy would probably be no better. */
    if (log->has_data && log->timeline == 0 && log->repair == MEMBER_WAS_COPIED && m->has_copied)
        m->resume_ms = m->now_ms + USELESS_COPY_RETRY_MS;
}

/* ---- the primary */

/* The votes were for one incarnation. Term 0 has no voters. */
static bool is_elected(const struct member *m)
{
    return m->order.term == 0 || strcmp(m->order.voters[m->number], m->id) == 0;
}

static unsigned create(struct member *m)
{
    if (!m->may_create)
        return fail(m, "the data of this DB instance is missing: restore a snapshot");
    return start_job(m, MEMBER_CREATING, DB_ACTIVITY_CREATING);
}

static unsigned lead(struct member *m)
{
    const uint64_t term = m->order.term;

    if (term == 0 && !m->log.has_data)
        return create(m);
    if (!m->log.has_data || m->log.repair != MEMBER_IS_WHOLE) {
        m->problem = "no-data";
        return 0;
    }
    if (term == 0 || m->log.control_timeline == term)
        return MEMBER_KILL_ENGINE | MEMBER_START_PRIMARY |
               start_job(m, MEMBER_LEADING, DB_ACTIVITY_STARTING);
    if (m->log.timeline != 0 && m->log.timeline < term)
        return MEMBER_START_STANDBY | start_job(m, MEMBER_PROMOTING, DB_ACTIVITY_STARTING);
    /* PostgreSQL would continue the old timeline. The next term repairs this. */
    if (!m->problem)
        m->problem = "promotion-interrupted";
    return 0;
}

static void works(struct member *m, enum member_phase phase, uint64_t timeline, uint64_t lsn)
{
    m->phase = phase;
    m->log.timeline = timeline;
    m->log.lsn = lsn;
    m->problem = NULL;
    m->progress = (struct member_progress){0};
    m->seen_ms = m->now_ms;
    m->has_run = true;
    m->crash_count = m->stall_count = 0;
}

static void saw_primary(struct member *m, const struct member_primary_view *view)
{
    /* A server whose disk hangs still responds. It is writing its log, but its position stays. */
    if (view->is_writing && view->lsn == m->log.lsn)
        return;
    if (m->order.term != 0 && view->timeline != m->order.term) {
        m->problem = "wrong-timeline";
        return;
    }
    m->primary = *view;
    works(m, MEMBER_LEADING, view->timeline, view->lsn);
}

/* ---- a standby */

static bool has_diverged(const struct member *m)
{
    return m->log.timeline != m->source.timeline && m->log.lsn >= m->source.fork;
}

/* A member that is rewound replays the primary's log from a checkpoint before the fork. */
static bool can_catch_up(const struct member *m)
{
    return m->log.timeline != 0 && m->log.system == m->source.system &&
           (has_diverged(m) ? m->log.redo : m->log.lsn) >= m->source.oldest;
}

/* pg_rewind takes the member's timeline from the control file, and needs consistent data. */
static bool can_rewind(const struct member *m)
{
    return m->log.repair == MEMBER_IS_WHOLE && m->log.control_timeline == m->log.timeline;
}

/* A standby whose log has diverged would acknowledge positions that it has other records for. So it
 * connects only after this check. Before the first term, a timeline does not identify its data. */
static unsigned inspected(struct member *m, const struct member_source *source)
{
    bool is_usable;

    m->source = *source;
    is_usable = !m->must_copy && !m->log.lacks_tablespace &&
                (m->order.term != 0 || m->has_copied) && can_catch_up(m);
    if (is_usable && !has_diverged(m))
        return MEMBER_START_RECEIVER | MEMBER_START_STANDBY |
               start_job(m, MEMBER_JOINING, DB_ACTIVITY_CONNECTING);
    if (is_usable && can_rewind(m))
        return MEMBER_KILL_ENGINE | start_job(m, MEMBER_REWINDING, DB_ACTIVITY_REWINDING);
    return MEMBER_KILL_ENGINE | start_job(m, MEMBER_COPYING, DB_ACTIVITY_COPYING);
}

/* A repair ends when the log has all that the primary had after it, which includes every commit
 * that this member may have acknowledged before. */
static unsigned saw_standby(struct member *m, const struct member_standby_view *view)
{
    const bool was_repaired = m->log.repair != MEMBER_IS_WHOLE;

    if (m->goal == 0)
        m->goal = view->primary_lsn;
    if (!view->is_connected) {
        m->missed_ms = m->now_ms;
        return view->oldest > m->log.lsn ? fence(m) : 0; /* The next segment may be gone. */
    }
    m->missed_ms = m->stalled_ms = 0;
    if (!view->is_streaming || (m->phase == MEMBER_JOINING && view->flushed < m->goal)) {
        if (view->flushed != m->flushed)
            advanced(m, (struct member_progress){.activity = DB_ACTIVITY_CATCHING_UP});
        m->flushed = view->flushed;
        return 0;
    }
    works(m, MEMBER_STREAMING, m->source.timeline, view->flushed);
    m->log.repair = MEMBER_IS_WHOLE;
    return was_repaired ? MEMBER_END_REPAIR : 0;
}

/* ---- failures */

static void doubt_rewind(struct member *m, unsigned failure_count)
{
    m->must_copy |= m->log.repair == MEMBER_WAS_REWOUND && failure_count >= FAILURES_OF_BAD_REWIND;
}

/* An engine that has never worked in this task probably has a bad parameter. */
static unsigned engine_exited(struct member *m)
{
    m->crash_count++;
    if (!m->has_run && m->crash_count >= CRASHES_OF_BAD_SETTINGS)
        return fail(m, "PostgreSQL does not start: see its messages above, and check the "
                       "parameter group");
    doubt_rewind(m, m->crash_count);
    return MEMBER_KILL_ENGINE | (m->crash_count == 1 ? fence(m) : retry(m, "crashing", RETRY_MS));
}

static unsigned copy_ended(struct member *m, enum member_outcome outcome)
{
    if (outcome != MEMBER_JOB_DONE)
        return retry(m, "copy-failed", COPY_RETRY_MS);
    m->has_copied = true;
    m->must_copy = false;
    m->crash_count = m->stall_count = 0;
    return fence(m);
}

static unsigned job_ended(struct member *m, enum member_outcome outcome)
{
    if (m->phase == MEMBER_COPYING)
        return copy_ended(m, outcome);
    if (outcome == MEMBER_JOB_DONE)
        return fence(m);
    if (m->phase == MEMBER_CREATING)
        return fail(m, "cannot create the database: see the messages above, and check the "
                       "parameter group");
    if (outcome == MEMBER_JOB_FAILED)
        return retry(m, NULL, RETRY_MS);
    if (m->phase != MEMBER_REWINDING) {
        m->seen_ms = 0;
        return MEMBER_STOP_ENGINE | start_job(m, MEMBER_UNLOCKING, DB_ACTIVITY_UNLOCKING);
    }
    m->must_copy = true; /* A copy needs none of the connections that clients can use up. */
    return fence(m);
}

/* ---- time */

static bool is_within(const struct member *m, uint64_t since_ms, uint64_t span_ms)
{
    return since_ms != 0 && m->now_ms - since_ms <= span_ms;
}

/* Return how long the current work may go without progress, or 0 if it waits for others. */
static uint64_t stall_limit_ms(const struct member *m)
{
    const unsigned doublings = MIN(m->stall_count, STALL_DOUBLINGS);

    if (m->phase == MEMBER_COPYING || m->phase == MEMBER_REWINDING)
        return (uint64_t)REPAIR_STALL_MS << doublings;
    if (is_within(m, m->missed_ms, STANDBY_SILENCE_MS))
        return (uint64_t)ENGINE_STALL_MS << doublings;
    return 0;
}

/* A pause of the whole task is not a stall of its work. */
static unsigned check_progress(struct member *m, uint64_t elapsed_ms)
{
    const uint64_t limit_ms = stall_limit_ms(m);

    if (limit_ms == 0)
        return 0;
    m->stalled_ms += MIN(elapsed_ms, TICK_MAX_MS);
    if (m->stalled_ms < limit_ms)
        return 0;
    doubt_rewind(m, ++m->stall_count);
    return MEMBER_KILL_ENGINE | retry(m, "stalled", 0);
}

static unsigned tick(struct member *m)
{
    const uint64_t elapsed_ms = m->now_ms - m->ticked_ms;

    m->ticked_ms = m->now_ms;
    if (m->phase != MEMBER_IDLE)
        return check_progress(m, elapsed_ms);
    if (!m->has_order || m->order.primary == DB_NO_MEMBER || m->now_ms < m->resume_ms)
        return 0;
    if (m->order.primary != m->number)
        return start_job(m, MEMBER_INSPECTING, DB_ACTIVITY_CONNECTING);
    return is_elected(m) ? lead(m) : 0;
}

unsigned member_step(struct member *m, const struct member_event *event)
{
    m->now_ms = event->now_ms;
    switch (event->kind) {
    case MEMBER_STARTED:
        return fence(m);
    case MEMBER_TICK:
        return tick(m);
    case MEMBER_ORDERED:
        return ordered(m, &event->order);
    case MEMBER_ENGINE_EXITED:
        return engine_exited(m);
    case MEMBER_INSPECTED:
        return inspected(m, &event->source);
    case MEMBER_SAW_STANDBY:
        return saw_standby(m, &event->standby);
    case MEMBER_JOB_ENDED:
        return job_ended(m, event->outcome);
    case MEMBER_MEASURED:
        measured(m, &event->log);
        break;
    case MEMBER_ADVANCED:
        advanced(m, event->progress);
        break;
    case MEMBER_WITHDREW:
        m->log.repair = event->repair;
        break;
    case MEMBER_SAW_PRIMARY:
        saw_primary(m, &event->primary);
        break;
    }
    return 0;
}

/* ---- reports */

/* The state `fenced` is a vote. A member that is being repaired has none, because its log may lack
 * commits that it has acknowledged. */
static enum db_member_state state_of(const struct member *m)
{
    if (m->phase == MEMBER_LEADING && is_within(m, m->seen_ms, PRIMARY_SILENCE_MS))
        return DB_MEMBER_PRIMARY;
    if (m->phase == MEMBER_PROMOTING || m->phase == MEMBER_LEADING || m->phase == MEMBER_UNLOCKING)
        return DB_MEMBER_STARTING;
    if (m->log.repair != MEMBER_IS_WHOLE)
        return m->log.repair == MEMBER_WAS_REWOUND ? DB_MEMBER_REWINDING : DB_MEMBER_COPYING;
    if (m->log.timeline == 0)
        return DB_MEMBER_EMPTY;
    if (m->order.primary == DB_NO_MEMBER)
        return DB_MEMBER_FENCED;
    return is_within(m, m->seen_ms, STANDBY_SILENCE_MS) ? DB_MEMBER_STANDBY : DB_MEMBER_WAITING;
}

/* A standby that has nothing to replay waits for the primary. */
static struct member_progress progress_of(const struct member *m)
{
    const bool follows =
        m->phase == MEMBER_INSPECTING || m->phase == MEMBER_JOINING || m->phase == MEMBER_STREAMING;

    if (follows && !is_within(m, m->advanced_ms, PRIMARY_SILENCE_MS))
        return (struct member_progress){.activity = DB_ACTIVITY_CONNECTING};
    return m->progress;
}

struct db_report member_report(const struct member *m)
{
    struct db_report report = {
        .state = state_of(m),
        .term = m->order.term,
        .timeline = m->log.timeline,
        .lsn = m->log.lsn,
    };
    const char *problem = m->problem ? m->problem : m->primary.problem;

    if (m->phase == MEMBER_LEADING && m->seen_ms != 0 && report.state != DB_MEMBER_PRIMARY)
        problem = "unresponsive";
    memcpy(report.id, m->id, sizeof report.id);
    memcpy(report.problem, problem, strlen(problem) + 1);
    if (report.state == DB_MEMBER_PRIMARY) {
        memcpy(report.acknowledges, m->primary.acknowledges, sizeof report.acknowledges);
        memcpy(report.has_lag, m->primary.has_lag, sizeof report.has_lag);
        memcpy(report.lag_bytes, m->primary.lag_bytes, sizeof report.lag_bytes);
    } else if (report.state != DB_MEMBER_STANDBY) {
        report.activity = progress_of(m).activity;
        report.percent = progress_of(m).percent;
        report.advanced_ms = m->advanced_ms;
    }
    return report;
}

/* ---- names */

/* A name is valid for one incarnation and one term, so that no other term's primary counts it. */
static void format_name(int number, const char *id, uint64_t term, char out[MEMBER_NAME_SIZE])
{
    snprintf(out, MEMBER_NAME_SIZE, "m%d_%.16s_t%" PRIu64, number % DB_MEMBERS, id, term);
}

void member_standby_name(const struct member *m, char out[MEMBER_NAME_SIZE])
{
    format_name(m->number, m->id, m->order.term, out);
}

/* An empty list would turn the synchronous commit off, so it starts with a name that no one has. */
void member_voter_names(const struct member *m, char out[MEMBER_NAMES_SIZE])
{
    char *end = stpcpy(out, "nobody");

    db_each_member (number) {
        if (number == m->number || !*m->order.voters[number])
            continue;
        end = stpcpy(end, ", ");
        format_name(number, m->order.voters[number], m->order.term, end);
        end += strlen(end);
    }
}
