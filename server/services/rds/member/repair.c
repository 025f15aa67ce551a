/* The jobs that write the data directory while no server runs on it (job.h). */
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/rds/member/job.h"
#include "server/services/rds/member/processes.h"
#include "server/services/rds/member/role.h"
#include "server/services/rds/member/settings.h"
#include "server/services/rds/member/volume.h"
#include "server/system/clock.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

enum {
    PROGRESS_MS = 1000,
    TWO_COPIES_PERCENT = 40, /* A disk that is less full has space for the data twice. */
    CONNECTION_ATTEMPTS = 10,
    CONNECTION_PAUSE_MS = 500,
};

/* ---- programs whose work grows with the data */

/* Log the complete lines, except for those of --progress, which set the percentage. */
static void consume_lines(struct buffer *text, unsigned *percent)
{
    for (const char *end; (end = strpbrk(buffer_text(text), "\r\n"));) {
        const size_t len = (size_t)(end - buffer_text(text));
        scope(text_free) char *line = mem_format("%.*s", (int)len, buffer_text(text));

        if (len > 0 && sscanf(line, "%*u/%*u kB (%3u%%)", percent) != 1)
            dprintf(STDERR_FILENO, "%s\n", line);
        buffer_consume(text, len + 1);
    }
}

/* Send an event for each second in which the program has run, until it closes `errors`. */
static void follow_progress(const struct job *job, pid_t pid, int errors)
{
    struct member_event event = {.kind = MEMBER_ADVANCED, .progress = job->member->progress};
    scope(buffer_fini) struct buffer text = {0};
    uint64_t activity = 0, due_ms = 0;
    char bytes[4096];

    for (ssize_t len = 1; len > 0;) {
        if (poll(&(struct pollfd){.fd = errors, .events = POLLIN}, 1, PROGRESS_MS) > 0 &&
            (len = read(errors, bytes, sizeof bytes)) > 0) {
            buffer_append(&text, bytes, (size_t)len);
            consume_lines(&text, &event.progress.percent);
        }
        if (clock_steady_ms() < due_ms || process_activity(pid) == activity)
            continue;
        activity = process_activity(pid);
        due_ms = clock_steady_ms() + PROGRESS_MS;
        job_send(job, event);
    }
}

/* Return whether the program has succeeded. Its standard output is discarded. */
static bool run(const struct job *job, const char *const *argv, const char *input)
{
    scope(file_close) int in = tool_file(input), out = tool_file("");
    int errors[2];
    pid_t pid;

    require(pipe2(errors, O_CLOEXEC), "create", "a pipe");
    pid = tool_start(job->setup, argv, (struct tool_streams){in, out, errors[1]});
    close(errors[1]);
    follow_progress(job, pid, errors[0]);
    close(errors[0]);
    return spawn_wait(pid) == 0;
}

/* Recover from a crash, run the statements, and shut down cleanly. No log is removed. */
static bool run_single_user(const struct job *job, const char *dir, const char *sql)
{
    scope(text_free) char *lock = mem_format("%s/postmaster.pid", dir);
    scope(words_fini) struct words argv = {0};

    (void)unlink(lock);
    words_add(&argv, "postgres");
    words_add(&argv, "--single");
    settings_add_options(job->setup, dir, &argv);
    words_add(&argv, "--wal_keep_size=1TB");
    words_add(&argv, "--synchronous_commit=local");
    words_add(&argv, "--exit_on_error=on");
    words_add(&argv, "--default_transaction_read_only=off");
    words_add(&argv, "--standard_conforming_strings=on");
    if (*sql) /* It may have a password. */
        words_add(&argv, "--log_min_messages=panic");
    words_add(&argv, "template1");
    return run(job, argv.items, sql);
}

static enum member_outcome outcome_of(bool has_succeeded)
{
    return has_succeeded ? MEMBER_JOB_DONE : MEMBER_JOB_FAILED;
}

/* ---- a primary's data */

static void create_staging_dir(const struct setup *setup)
{
    volume_empty_trash(setup);
    require(mkdir(setup->staged, 0755), "create", setup->staged);
}

enum member_outcome job_create(const struct job *job)
{
    const struct setup *setup = job->setup;
    const char *language = getenv("LANG");
    const char *locale = language && *language ? language : "C.UTF-8";
    const char *const argv[] = {"initdb",   "-Urdsadmin", "-Atrust",          "-EUTF8", "-kN",
                                "--locale", locale,       setup->staged_data, NULL};
    scope(text_free) char *sql = role_first_sql(setup), *marker = role_password_marker(setup);
    scope(file_close) int home = open(setup->home, O_RDONLY | O_CLOEXEC);

    volume_discard(setup, setup->live);
    create_staging_dir(setup);
    if (!run(job, argv, "") || !run_single_user(job, setup->staged_data, sql))
        return MEMBER_JOB_FAILED;
    volume_store(setup->staged, marker, "");
    require(syncfs(home), "sync", setup->home);
    volume_publish(setup);
    return MEMBER_JOB_DONE;
}

enum member_outcome job_unlock(const struct job *job)
{
    scope(text_free) char *sql = role_unlock_sql();

    note("the role rdsadmin has lost its rights, and PostgreSQL restarts to restore them");
    return outcome_of(run_single_user(job, job->setup->data, sql));
}

/* ---- a standby's data. The member stops voting before any of it changes. */

static void start_repair(const struct job *job, enum member_repair repair)
{
    volume_set_repair(job->setup, repair);
    job_send(job, (struct member_event){.kind = MEMBER_WITHDREW, .repair = repair});
}

static void discard_data(const struct job *job)
{
    start_repair(job, MEMBER_WAS_COPIED);
    volume_discard(job->setup, job->setup->live);
}

static bool has_free_slot(const struct setup *setup, const char *peer)
{
    scope(session_fini) struct session session =
        session_to(setup, "%s dbname=rdsadmin " SESSION_RESERVED, peer);

    return !text_equals(session_query(&session,
                                      "SELECT count(*) < current_setting('max_replication_slots')"
                                      "::int FROM pg_replication_slots"),
                        "f\n");
}

/* If the disk has space for both, the old data can still vote until the copy is complete. A slot
 * only holds the log for the copy, so users who have taken all slots do not prevent it. */
enum member_outcome job_copy(const struct job *job)
{
    const struct setup *setup = job->setup;
    scope(text_free) char *peer = session_peer(setup, &job->member->order, SESSION_TOLERANT);
    const char *const argv[] = {"pg_basebackup",
                                "-wP",
                                "--dbname",
                                peer,
                                "--pgdata",
                                setup->staged_data,
                                "--checkpoint=fast",
                                "--no-manifest",
                                has_free_slot(setup, peer) ? NULL : "--no-slot",
                                NULL};

    note("copying from member %d", job->member->order.primary);
    if (!job->member->log.has_data || volume_usage(setup).percent >= TWO_COPIES_PERCENT)
        discard_data(job);
    create_staging_dir(setup);
    if (!run(job, argv, ""))
        return MEMBER_JOB_FAILED;
    discard_data(job);
    volume_publish(setup);
    return MEMBER_JOB_DONE;
}

/* pg_rewind cannot use a reserved connection. */
static bool take_connection(struct session *session)
{
    for (int i = 0; i < CONNECTION_ATTEMPTS; i++) {
        if (session_query(session, "SELECT"))
            return true;
        process_sleep(CONNECTION_PAUSE_MS);
    }
    return false;
}

/* pg_rewind takes the primary's timeline from its last checkpoint, and needs a clean shutdown here.
 * The data becomes consistent at a position that the second checkpoint makes the primary send. */
enum member_outcome job_rewind(const struct job *job)
{
    const struct setup *setup = job->setup;
    scope(text_free) char *peer = session_peer(setup, &job->member->order, SESSION_TOLERANT);
    scope(text_free) char *signal = mem_format("%s/standby.signal", setup->staged_data);
    scope(session_fini) struct session ordinary = session_to(setup, "%s dbname=rdsadmin", peer);
    scope(session_fini) struct session reserved =
        session_to(setup, "%s " SESSION_RESERVED, ordinary.target);
    const char *const argv[] = {"pg_rewind",       "-PD",           setup->staged_data,
                                "--source-server", ordinary.target, NULL};

    note("rewinding from member %d", job->member->order.primary);
    if (!session_query(&reserved, "CHECKPOINT"))
        return MEMBER_JOB_FAILED;
    if (!take_connection(&ordinary))
        return session_query(&reserved, "SELECT") ? MEMBER_JOB_REFUSED : MEMBER_JOB_FAILED;
    start_repair(job, MEMBER_WAS_REWOUND);
    volume_withdraw(setup);
    (void)unlink(signal);
    if (!run_single_user(job, setup->staged_data, ""))
        return MEMBER_JOB_FAILED;
    session_disconnect(&ordinary);
    if (!run(job, argv, "") || !session_query(&reserved, "CHECKPOINT"))
        return MEMBER_JOB_FAILED;
    volume_publish(setup);
    return MEMBER_JOB_DONE;
}
