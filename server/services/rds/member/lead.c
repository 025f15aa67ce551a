/* The jobs of a primary whose server runs (job.h). */
#include <inttypes.h>

#include "server/base/mem.h"
#include "server/services/rds/member/engine.h"
#include "server/services/rds/member/job.h"
#include "server/services/rds/member/log.h"
#include "server/services/rds/member/processes.h"
#include "server/services/rds/member/role.h"
#include "server/services/rds/member/settings.h"
#include "server/system/clock.h"

enum { GUARD_MS = 400, SESSION_MS = 30000, PROMOTE_RETRY_MS = 50 };

static bool request_promotion(const struct setup *setup)
{
    scope(text_free) char *output =
        tool_output(setup, (const char *[]){"pg_ctl", "promote", "-sW", "-D", setup->data, NULL});

    return output != NULL;
}

/* PostgreSQL takes the number after that of the last history file, which thus becomes the term. */
enum member_outcome job_promote(const struct job *job)
{
    engine_await_status(job->setup, "standby");
    log_write_histories(job->setup, job->member->log.timeline, job->member->order.term - 1, "");
    while (!request_promotion(job->setup))
        process_sleep(PROMOTE_RETRY_MS);
    return job_lead(job);
}

/* The result is one row, with three more numbers for each standby of this term. */
static bool observe(struct session *session, uint64_t term, struct member_primary_view *out)
{
    const char *row = session_query(
        session,
        "SELECT " SESSION_TIMELINE ", pg_current_wal_flush_lsn() - '0/0',"
        " EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE wait_event ~* '^wal(write|sync)$')"
        "::int, string_agg(concat_ws(' ', member, acknowledges::int, lag), ' ')"
        " FROM (SELECT DISTINCT ON (1) substr(application_name, 2, 1) AS member,"
        " sync_priority > 0 AND state = 'streaming' AS acknowledges,"
        " greatest(0, pg_current_wal_flush_lsn() - flush_lsn) AS lag FROM pg_stat_replication"
        " WHERE application_name ~ '^m[0-2]_[0-9a-f]+_t%" PRIu64 "$' AND usename = 'rdsadmin'"
        " AND flush_lsn IS NOT NULL ORDER BY 1, backend_start DESC) standbys",
        term);
    unsigned number, flag;
    uint64_t lag;
    int len;

    if (!row ||
        sscanf(row, "%" SCNu64 " %" SCNu64 " %u%n", &out->timeline, &out->lsn, &flag, &len) != 3)
        return false;
    out->is_writing = flag;
    for (row += len;
         sscanf(row, "%u %u %" SCNu64 "%n", &number, &flag, &lag, &len) == 3 && number < DB_MEMBERS;
         row += len) {
        out->acknowledges[number] = flag;
        out->has_lag[number] = true;
        out->lag_bytes[number] = lag;
    }
    return true;
}

/* The session is renewed, in order to notice a server that accepts no new ones. */
enum member_outcome job_lead(const struct job *job)
{
    const uint64_t term = job->member->order.term;
    scope(role_fini) struct role role = role_of_primary(job->setup, term == 0);
    enum role_state state = ROLE_UNREACHABLE;
    uint64_t guard_ms = 0, renew_ms = 0;

    engine_await_status(job->setup, "ready");
    settings_allow_tablespaces(job->setup, false);
    for (unsigned round = 0; state != ROLE_LOCKED_OUT; job_pause(round++)) {
        struct member_event event = {.kind = MEMBER_SAW_PRIMARY, .primary = {0}};
        const uint64_t now_ms = clock_steady_ms();

        if (now_ms >= renew_ms) {
            session_disconnect(&role.session);
            renew_ms = now_ms + SESSION_MS;
        }
        if (role.session.pid == 0 || now_ms >= guard_ms) {
            state = role_guard(&role);
            guard_ms = now_ms + GUARD_MS;
        }
        snprintf(event.primary.problem, sizeof event.primary.problem, "%s", role.problem);
        if (state == ROLE_INTACT && observe(&role.session, term, &event.primary))
            job_send(job, event);
    }
    return MEMBER_JOB_REFUSED;
}
