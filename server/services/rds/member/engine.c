#include "server/services/rds/member/engine.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/rds/member/log.h"
#include "server/services/rds/member/processes.h"
#include "server/services/rds/member/session.h"
#include "server/services/rds/member/settings.h"
#include "server/services/rds/member/volume.h"
#include "server/services/rds/member/wal.h"
#include "server/system/clock.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    POLL_MS = 5,
    QUIT_MS = 500,
    KILL_MS = 10000,
    DRAIN_MS = 5000,
    RECEIVER_STOP_MS = 500,
};

/* ---- processes. All have the cluster_name in their title, also after their parent has ended. */

static pid_t signal_titled(const struct engine *engine, const char *kind, int signal)
{
    scope(text_free) char *title = mem_format("member-%s%s", engine->member->id, kind);

    return process_signal_titled(title, signal);
}

/* Return whether all have ended in time. */
static bool signal_until_gone(const struct engine *engine, const char *kind, int signal,
                              unsigned timeout_ms)
{
    const uint64_t deadline_ms = clock_steady_ms() + timeout_ms;

    while (signal_titled(engine, kind, signal) != 0) {
        if (clock_steady_ms() >= deadline_ms)
            return false;
        process_sleep(POLL_MS);
    }
    return true;
}

/* The signal is repeated, because a server ignores it while it starts. */
static void signal_server(const struct engine *engine, int signal, unsigned timeout_ms)
{
    const uint64_t deadline_ms = clock_steady_ms() + timeout_ms;

    while (process_remains(engine->pid) && clock_steady_ms() < deadline_ms) {
        kill(engine->pid, signal);
        process_sleep(POLL_MS);
    }
}

void engine_stop(struct engine *engine, unsigned timeout_ms)
{
    signal_server(engine, SIGINT, timeout_ms);
    signal_server(engine, SIGQUIT, QUIT_MS);
    signal_server(engine, SIGKILL, KILL_MS);
    while (!signal_until_gone(engine, "", SIGKILL, KILL_MS))
        note("PostgreSQL cannot be killed: check the disk");
    engine->pid = 0;
}

bool engine_has_exited(const struct engine *engine)
{
    return !process_remains(engine->pid) && engine->pid != 0;
}

/* ---- starting */

static void configure(const struct engine *engine, const char *primary)
{
    settings_write(engine->setup, engine->member, primary);
    if (process_remains(engine->pid))
        kill(engine->pid, SIGHUP);
}

/* After a crash, the lock files name a process of an earlier server. */
static void start_server(struct engine *engine)
{
    const struct setup *setup = engine->setup;
    scope(text_free) char *lock = mem_format("%s/postmaster.pid", setup->data);
    scope(words_fini) struct words argv = {0};

    (void)unlink(lock);
    settings_forbid_alter_system(setup);
    words_add(&argv, "postgres");
    words_add(&argv, "--cluster_name=member-%s", engine->member->id);
    settings_add_options(setup, setup->data, &argv);
    settings_add_access(setup, &argv);
    engine->pid = tool_start(setup, argv.items, (struct tool_streams){0});
    engine->work = 0;
}

void engine_start_primary(struct engine *engine)
{
    configure(engine, "");
    settings_allow_tablespaces(engine->setup, false);
    start_server(engine);
}

/* On a standby, a slot would hold the log for ever, and a logical one prevents the start. */
static void drop_slots(const struct setup *setup)
{
    scope(text_free) char *path = mem_format("%s/pg_replslot", setup->data);
    scope(directory_close) DIR *dir = opendir(path);

    for (const char *name; (name = directory_read(dir, NULL));) {
        scope(text_free) char *slot = mem_format("%s/%s", path, name);

        if (!text_starts_with(name, "rds_archive_"))
            note("dropping the replication slot %s, which a standby cannot have", name);
        volume_remove_tree(slot);
    }
}

void engine_start_standby(struct engine *engine)
{
    const struct setup *setup = engine->setup;
    scope(text_free) char *signal = mem_format("%s/standby.signal", setup->data);

    if (engine->member->phase == MEMBER_PROMOTING)
        configure(engine, "");
    if (engine->pid != 0)
        return;
    drop_slots(setup);
    settings_allow_tablespaces(setup, true);
    if (access(signal, F_OK) < 0)
        volume_store(setup->data, "standby.signal", "");
    start_server(engine);
}

/* The status is the last line, and is padded with spaces. */
void engine_await_status(const struct setup *setup, const char *status)
{
    enum { QUICK_POLLS = 400, SLOW_POLL_MS = 100 };
    scope(text_free) char *path = mem_format("%s/postmaster.pid", setup->data);
    scope(text_free) char *line = mem_format("\n%-8s\n", status);
    char text[4096];

    for (unsigned i = 0; file_read_text(path, text, sizeof text) < 0 || !strstr(text, line); i++)
        process_sleep(i < QUICK_POLLS ? POLL_MS : SLOW_POLL_MS);
}

/* ---- progress */

/* Return the start of the segment that is in the startup process's title, or 0. */
static uint64_t replay_position(const struct member_log *log, pid_t startup)
{
    char title[PROCESS_TITLE_SIZE], digits[17];
    const char *words;

    process_title(startup, title);
    words = strstr(title, ": startup");
    if (!words || sscanf(words + 1, "%*[ a-z]%*8[0-9A-F]%16[0-9A-F]", digits) != 1)
        return 0;
    return wal_segment_start(digits, log->segment_bytes);
}

/* Before the replay, the process syncs the data directory, and all that it does is progress. Later
 * it also runs while it only polls for more log, but it then stays in its segment and uses no disk.
 */
bool engine_has_advanced(struct engine *engine, struct member_progress *out)
{
    const struct member_log *log = &engine->member->log;
    const pid_t startup = engine->pid != 0 ? signal_titled(engine, ": startup", 0) : 0;
    const uint64_t position = startup != 0 ? replay_position(log, startup) : 0;
    uint64_t work;

    if (startup == 0)
        return false;
    work = position != 0 ? position + process_disk_bytes(startup) : process_activity(startup);
    if (work <= engine->work)
        return false;
    engine->work = work;
    *out =
        (struct member_progress){position != 0 ? DB_ACTIVITY_REPLAYING : DB_ACTIVITY_STARTING, 0};
    if (position > log->redo && log->lsn > log->redo)
        out->percent = (unsigned)MIN(100 * (position - log->redo) / (log->lsn - log->redo), 100);
    return true;
}

/* ---- the WAL receiver. It can connect only while its term's password file exists. */

static void write_password(const struct setup *setup, const char *path)
{
    scope(buffer_fini) struct buffer line = {0};

    buffer_append_text(&line, "*:*:*:*:");
    for (const char *at = setup->members_password; *at; at++)
        buffer_append_format(&line, "%s%c", *at == ':' || *at == '\\' ? "\\" : "", *at);
    buffer_append_text(&line, "\n");
    require(file_replace(path, buffer_bytes(&line), 0600, FILE_NO_SYNC), "write", path);
}

static void remove_password(struct engine *engine)
{
    if (engine->password_file)
        require(unlink(engine->password_file), "remove", engine->password_file);
    free(steal(engine->password_file));
}

void engine_start_receiver(struct engine *engine, const char *history)
{
    const struct member *member = engine->member;
    scope(text_free) char *peer = session_peer(engine->setup, &member->order, SESSION_PROMPT);
    scope(text_free) char *primary = NULL;
    char name[MEMBER_NAME_SIZE];

    log_write_histories(engine->setup, member->log.timeline, member->source.timeline, history);
    remove_password(engine);
    engine->password_file =
        mem_format("%s/password-%" PRIu64, engine->setup->work, member->order.term);
    write_password(engine->setup, engine->password_file);
    member_standby_name(member, name);
    primary = mem_format("%s user=rdsadmin application_name=%s passfile=%s "
                         "options=--wal_sender_timeout=5s",
                         peer, name, engine->password_file);
    configure(engine, primary);
}

/* In a switchover, the old primary's last records arrive before it closes the connection. */
void engine_drain_receiver(struct engine *engine)
{
    remove_password(engine);
    (void)signal_until_gone(engine, ": walreceiver", 0, DRAIN_MS);
}

void engine_stop_receiver(struct engine *engine)
{
    remove_password(engine);
    if (engine->pid == 0)
        return;
    configure(engine, "");
    if (!signal_until_gone(engine, ": walreceiver", SIGTERM, RECEIVER_STOP_MS))
        engine_stop(engine, 0);
}
