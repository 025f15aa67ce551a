#include "server/services/rds/member/tools.h"

#include <sys/mman.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

void words_add(struct words *words, const char *format, ...)
{
    va_list args;

    words->items = mem_resize(words->items, words->count + 2, sizeof *words->items);
    va_start(args, format);
    words->items[words->count++] = mem_vformat(format, args);
    va_end(args);
    words->items[words->count] = NULL;
}

void words_fini_scoped(struct words *words)
{
    for (size_t i = 0; i < words->count; i++)
        free((char *)words->items[i]);
    free(words->items);
}

/* These override the settings of the server, the database and the role. They also keep passwords
 * out of the logs. */
static char *session_settings(const struct setup *setup)
{
    return mem_format(
        "--synchronous_commit=local --default_transaction_read_only=off --role=none "
        "--default_transaction_isolation=read\\ committed --standard_conforming_strings=on "
        "--search_path=pg_catalog --session_preload_libraries= --local_preload_libraries= "
        "--statement_timeout=0 --lock_timeout=1s --idle_in_transaction_session_timeout=0 "
        "--log_statement=none --log_duration=off --log_min_duration_statement=-1 "
        "--log_min_duration_sample=-1 --log_transaction_sample_rate=0 "
        "--log_min_error_statement=panic --client_min_messages=error "
        "--pg_stat_statements.track=none --tcp_keepalives_idle=5 --tcp_keepalives_interval=2 "
        "--tcp_keepalives_count=15 --tcp_user_timeout=0 --wal_sender_timeout=0%s%s",
        setup->major >= 14 ? " --idle_session_timeout=0" : "",
        setup->major >= 17 ? " --transaction_timeout=0 --event_triggers=off" : "");
}

static void add_client_environment(const struct setup *setup, struct words *out)
{
    scope(text_free) char *settings = session_settings(setup);

    for (char **variable = environ; *variable; variable++)
        if (!text_starts_with(*variable, "PG") && !text_starts_with(*variable, "LC_ALL="))
            words_add(out, "%s", *variable);
    words_add(out, "LC_ALL=C");
    words_add(out, "PGAPPNAME=rds-member");
    words_add(out, "PGUSER=rdsadmin");
    words_add(out, "PGPASSWORD=%s", setup->members_password);
    words_add(out, "PGOPTIONS=%s", settings);
}

pid_t tool_start(const struct setup *setup, const char *const *argv, struct tool_streams streams)
{
    const struct spawn_fd fds[] = {
        {streams.input ? streams.input : SPAWN_DEV_NULL, STDIN_FILENO},
        {streams.output ? streams.output : STDOUT_FILENO, STDOUT_FILENO},
        {streams.errors ? streams.errors : STDERR_FILENO, STDERR_FILENO},
    };
    scope(words_fini) struct words environment = {0};
    struct spawn spawn = {.argv = argv, .fds = fds, .fd_count = sizeof fds / sizeof *fds};
    pid_t pid;

    if (!text_equals(argv[0], "postgres") && !text_equals(argv[0], "initdb"))
        add_client_environment(setup, &environment);
    spawn.environment = environment.items;
    require(spawn_start(&spawn, &pid), "run", argv[0]);
    return pid;
}

int tool_file(const char *text)
{
    int fd = memfd_create("member", MFD_CLOEXEC);

    require(fd, "create", "a file in memory");
    require(file_write_all(fd, text_bytes(text)), "write", "a file in memory");
    lseek(fd, 0, SEEK_SET);
    return fd;
}

char *tool_output(const struct setup *setup, const char *const *argv)
{
    enum { OUTPUT_MAX_BYTES = 1 << 16 };
    scope(file_close) int output = tool_file(""), errors = tool_file("");
    scope(buffer_fini) struct buffer text = {0};
    pid_t pid = tool_start(setup, argv, (struct tool_streams){.output = output, .errors = errors});

    if (spawn_wait(pid) != 0 || file_read_at(output, 0, OUTPUT_MAX_BYTES, &text) < 0)
        return NULL;
    return mem_string(buffer_text(&text));
}
