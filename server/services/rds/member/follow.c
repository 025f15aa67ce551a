/* The jobs in which a standby queries the primary (job.h). */
#include <inttypes.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/rds/member/job.h"
#include "server/services/rds/member/session.h"
#include "server/services/rds/member/wal.h"
#include "storage/files/file.h"

#define OLDEST_SEGMENT                                                                             \
    "(SELECT min(right(name, 16) COLLATE \"C\") FROM pg_ls_waldir()"                               \
    " WHERE name COLLATE \"C\" ~ '^[0-9A-F]{24}$')"

enum { HISTORY_MAX_BYTES = 10000000 };

static struct session primary_session(const struct job *job)
{
    scope(text_free) char *peer = session_peer(job->setup, &job->member->order, SESSION_PROMPT);

    return session_to(job->setup, "%s dbname=rdsadmin " SESSION_RESERVED, peer);
}

static char *history_path(const struct setup *setup)
{
    return mem_format("%s/history", setup->work);
}

char *job_inspected_history(const struct setup *setup)
{
    scope(text_free) char *path = history_path(setup);
    scope(buffer_fini) struct buffer text = {0};

    require(file_read(path, SIZE_MAX, &text), "read", path);
    return mem_string(buffer_text(&text));
}

/* The primary's name may still lead to that of another term, so its timeline must be this one's. */
static bool inspect(const struct job *job, struct session *session, struct member_source *out)
{
    const struct member *member = job->member;
    scope(text_free) char *path = history_path(job->setup);
    const char *row = session_query(
        session,
        "SELECT system_identifier, timeline, " OLDEST_SEGMENT ", pg_read_file("
        "'pg_wal/' || lpad(upper(to_hex(timeline)), 8, '0') || '.history', 0, %d, true)"
        " FROM pg_control_system(), (SELECT " SESSION_TIMELINE " AS timeline) current"
        " WHERE %" PRIu64 " IN (0, timeline)",
        HISTORY_MAX_BYTES, member->order.term);
    char oldest[17];
    int64_t system;
    int len;

    if (!row ||
        sscanf(row, "%" SCNd64 " %" SCNu64 " %16s %n", &system, &out->timeline, oldest, &len) != 3)
        return false;
    out->system = (uint64_t)system;
    out->oldest = wal_segment_start(oldest, member->log.segment_bytes);
    out->fork = wal_history_fork(row + len, member->log.timeline);
    require(file_replace(path, text_bytes(row + len), 0600, FILE_NO_SYNC), "write", path);
    return true;
}

enum member_outcome job_inspect(const struct job *job)
{
    scope(session_fini) struct session session = primary_session(job);
    struct member_event event = {.kind = MEMBER_INSPECTED};

    for (unsigned round = 0; !inspect(job, &session, &event.source); round++)
        job_pause(round);
    job_send(job, event);
    return MEMBER_JOB_DONE;
}

static bool observe(const struct member *member, struct session *session,
                    struct member_standby_view *out)
{
    char name[MEMBER_NAME_SIZE], state[16], oldest[17] = "";
    const char *row;

    member_standby_name(member, name);
    row = session_query(
        session,
        "SELECT coalesce(state, 'none'), coalesce(flush_lsn, '0/0') - '0/0',"
        " pg_current_wal_flush_lsn() - '0/0', CASE WHEN state IS NULL THEN " OLDEST_SEGMENT " END"
        " FROM (SELECT " SESSION_TIMELINE " AS timeline) current LEFT JOIN pg_stat_replication"
        " ON application_name = '%s' AND flush_lsn IS NOT NULL"
        " WHERE timeline = %" PRIu64 " ORDER BY backend_start DESC LIMIT 1",
        name, member->source.timeline);
    if (!row || sscanf(row, "%15s %" SCNu64 " %" SCNu64 " %16s", state, &out->flushed,
                       &out->primary_lsn, oldest) < 3)
        return false;
    out->is_connected = !text_equals(state, "none");
    out->is_streaming = text_equals(state, "streaming");
    out->oldest = wal_segment_start(oldest, member->log.segment_bytes);
    return true;
}

/* Only the primary knows whether a standby streams. A hanging one thus shows as silence. */
enum member_outcome job_watch_standby(const struct job *job)
{
    scope(session_fini) struct session session = primary_session(job);
    struct member_event event = {.kind = MEMBER_SAW_STANDBY};

    for (unsigned round = 0;; job_pause(round++))
        if (observe(job->member, &session, &event.standby))
            job_send(job, event);
    return MEMBER_JOB_FAILED;
}
