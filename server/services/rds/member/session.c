#include "server/services/rds/member/session.h"

#include <fcntl.h>
#include <signal.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/rds/member/tools.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

#define END_OF_RESULT "END-OF-RESULT"

enum { ERROR_MAX_BYTES = 4096 };

struct session session_to(const struct setup *setup, const char *format, ...)
{
    struct session session = {.setup = setup};
    va_list args;

    va_start(args, format);
    session.target = mem_vformat(format, args);
    va_end(args);
    return session;
}

/* A terse error does not quote the statement, which may have a password. */
static void session_connect(struct session *session)
{
    const char *const argv[] = {"psql",          "-XqAtw", "-F ", "-vVERBOSITY=terse",
                                session->target, NULL};
    int input[2], output[2];

    require(pipe2(input, O_CLOEXEC), "create", "a pipe");
    require(pipe2(output, O_CLOEXEC), "create", "a pipe");
    session->errors = tool_file("");
    session->pid = tool_start(session->setup, argv,
                              (struct tool_streams){input[0], output[1], session->errors});
    close(input[0]);
    close(output[1]);
    session->to = fdopen(input[1], "w");
    session->from = fdopen(output[0], "r");
    mem_must_have(session->to);
    mem_must_have(session->from);
}

void session_disconnect(struct session *session)
{
    if (session->pid == 0)
        return;
    fclose(session->to);
    fclose(session->from);
    close(session->errors);
    spawn_wait(session->pid);
    session->pid = 0;
}

void session_fini_scoped(struct session *session)
{
    session_disconnect(session);
    free(session->target);
    buffer_fini(&session->result);
    buffer_fini(&session->last_error);
}

static void log_error(struct session *session)
{
    scope(buffer_fini) struct buffer error = {0};

    (void)file_read_at(session->errors, 0, ERROR_MAX_BYTES, &error);
    if (ftruncate(session->errors, 0) == 0)
        lseek(session->errors, 0, SEEK_SET);
    if (error.len == 0 || buffer_equals(&error, &session->last_error))
        return;
    note("%.*s", (int)error.len - 1, buffer_text(&error));
    buffer_clear(&session->last_error);
    buffer_append(&session->last_error, error.base, error.len);
}

/* psql exits if it has no connection. */
static const char *read_result(struct session *session)
{
    scope(text_free) char *line = NULL;
    size_t size = 0;
    bool has_ended = false;

    buffer_clear(&session->result);
    while (!has_ended && getline(&line, &size, session->from) > 0) {
        if (text_equals(line, END_OF_RESULT " false\n"))
            return buffer_text(&session->result);
        has_ended = text_starts_with(line, END_OF_RESULT);
        buffer_append_text(&session->result, line);
    }
    log_error(session);
    if (!has_ended)
        session_disconnect(session);
    return NULL;
}

const char *session_query(struct session *session, const char *format, ...)
{
    va_list args;

    if (session->pid == 0)
        session_connect(session);
    va_start(args, format);
    vfprintf(session->to, format, args);
    va_end(args);
    fputs(";\n\\echo " END_OF_RESULT " :ERROR\n", session->to);
    fflush(session->to);
    return read_result(session);
}

char *session_literal(const char *text)
{
    scope(buffer_fini) struct buffer doubled = {0};

    for (; *text; text++)
        buffer_append_format(&doubled, "%s%c", *text == '\'' ? "'" : "", *text);
    return mem_format("'%s'", buffer_text(&doubled));
}

/* The managers decide whether the primary has a certificate from this member's CA. It has none only
 * while a reboot replaces the members' certificates one by one. */
char *session_peer(const struct setup *setup, const struct db_order *order,
                   enum session_tolerance tolerance_ms)
{
    scope(buffer_fini) struct buffer text = {0};

    buffer_append_format(&text,
                         "host=%s-%d port=%s gssencmode=disable connect_timeout=5 "
                         "tcp_user_timeout=%d keepalives_idle=2 keepalives_interval=1",
                         setup->service, order->primary, setup->port, (int)tolerance_ms);
    if (text_equals(order->authority_id, setup->authority_id))
        buffer_append_format(&text, " sslmode=verify-full sslrootcert=%s/ca.pem", setup->tmp);
    return mem_string(buffer_text(&text));
}
