#include "server/cli/exec_session.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/cli/query_client.h"
#include "server/cli/screen.h"
#include "server/system/output.h"
#include "server/system/random_bytes.h"

enum {
    INPUT_CHUNK_BYTES = 60 << 10,
    /* Maximum input that has been sent but not yet read: one chunk travels while another is read.
     */
    UNREAD_INPUT_BYTES = 2 * INPUT_CHUNK_BYTES,
    RETRY_MS = 300,
    RECONNECT_TIMEOUT_MS =
        25000, /* Slightly less than the time the remote command waits for a reconnect. */
    SESSION_BYTES = 16,
};

struct session {
    const char *program;
    struct contact *contact;
    char id[2 * SESSION_BYTES + 1];
    char *task; /* Task ID for resuming the session; NULL if it cannot be resumed. */
    struct query_client client;
    struct screen screen;
    bool terminal;
    bool stdin_open;    /* Standard input is open. */
    struct buffer sent; /* Input that was sent but that the command has not read yet. */
    uint64_t consumed;  /* Bytes of input that the command has read. */
    uint64_t received;  /* Bytes of output received. */
    bool lost;          /* The connection broke. */
    int code;           /* Exit status; -1 while the command is running. */
};

/* ---- sending */

static void send_bytes(struct session *session, const uint8_t *base, size_t len)
{
    Ask__Frame frame = ASK__FRAME__INIT;

    frame.body_case = ASK__FRAME__BODY_INPUT;
    frame.input = (ProtobufCBinaryData){len, (uint8_t *)(uintptr_t)base};
    query_client_send(&session->client, &frame);
}

static void send_input(struct session *session)
{
    uint8_t chunk[INPUT_CHUNK_BYTES];
    ssize_t n =
        read(STDIN_FILENO, chunk, MIN(sizeof chunk, UNREAD_INPUT_BYTES - session->sent.len));

    if (n < 0 && (errno == EINTR || errno == EAGAIN))
        return;
    session->stdin_open = n > 0;
    if (n > 0)
        buffer_append(&session->sent, chunk, (size_t)n);
    send_bytes(session, chunk, n > 0 ? (size_t)n : 0);
}

static void send_signal(struct session *session, int number)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__Size size = ASK__SIZE__INIT;

    if (number == 0 || (number == SIGWINCH && !session->terminal))
        return;
    if (number == SIGWINCH) {
        screen_size(&size.columns, &size.rows);
        frame.body_case = ASK__FRAME__BODY_SIZE;
        frame.size = &size;
    } else {
        frame.body_case = ASK__FRAME__BODY_SIGNAL;
        frame.signal = (uint32_t)number;
    }
    query_client_send(&session->client, &frame);
}

/* ---- receiving */

static void handle_consumed(struct session *session, uint64_t len)
{
    size_t max_len = session->sent.len;

    buffer_consume(&session->sent, len < max_len ? (size_t)len : max_len);
    session->consumed += len;
}

static bool write_output(struct session *session, const Ask__Output *output)
{
    session->received += output->data.len;
    if (output_raw(output->error ? STDERR_FILENO : STDOUT_FILENO,
                   (struct bytes){output->data.data, output->data.len}))
        return true;
    session->code = EXIT_FAILED;
    return false;
}

static void handle_end(struct session *session, const Ask__End *end)
{
    if (end->again && session->task) {
        session->lost = true;
        return;
    }
    session->code = (int)end->code;
    if (!*end->problem)
        return;
    screen_close(&session->screen);
    session->code = cli_failed(session->program, "%s", end->problem);
}

/* Handle all output that has arrived. */
static bool handle_frames(struct session *session)
{
    Ask__Frame *frame;
    int r;

    while (session->code < 0 && !session->lost &&
           (r = query_client_read(&session->client, &frame)) != QUERY_CLIENT_WAIT) {
        bool written = true;

        if (r < 0)
            return false;
        if (frame->body_case == ASK__FRAME__BODY_OUTPUT)
            written = write_output(session, frame->output);
        else if (frame->body_case == ASK__FRAME__BODY_TAKEN)
            handle_consumed(session, frame->taken);
        else if (frame->body_case == ASK__FRAME__BODY_REACHED && !session->task)
            session->task = mem_string(frame->reached->task);
        else if (frame->body_case == ASK__FRAME__BODY_END)
            handle_end(session, frame->end);
        ask__frame__free_unpacked(frame, NULL);
        if (!written)
            return false;
    }
    return true;
}

/* ---- resuming the session */

/* After resuming the session, resend the input that did not arrive. */
static void resend_input(struct session *session, const Ask__Reached *reached)
{
    uint64_t arrived;

    if (reached->taken > session->consumed)
        handle_consumed(session, reached->taken - session->consumed);
    arrived = reached->input > session->consumed ? reached->input - session->consumed : 0;
    for (; arrived < session->sent.len; arrived += INPUT_CHUNK_BYTES)
        send_bytes(session, session->sent.base + arrived,
                   MIN(session->sent.len - arrived, INPUT_CHUNK_BYTES));
    if (!session->stdin_open)
        send_bytes(session, NULL, 0);
    send_signal(session, SIGWINCH);
}

static bool try_resume(struct session *session)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Exec exec = ASK__EXEC__INIT;
    Ask__Frame *frame;
    bool is_reached;

    exec.session = session->id;
    exec.resume = true;
    exec.heard = session->received;
    question.what_case = ASK__QUESTION__WHAT_EXEC;
    question.exec = &exec;
    question.task = session->task;
    query_client_close(&session->client);
    if (!query_client_open(NULL, session->contact, &question, &session->client) ||
        query_client_next(&session->client, &frame) != 0)
        return false;
    is_reached = frame->body_case == ASK__FRAME__BODY_REACHED;
    if (is_reached)
        resend_input(session, frame->reached);
    if (frame->body_case == ASK__FRAME__BODY_END &&
        frame->end->code != 0) { /* The worker reports that the command no longer exists. */
        handle_end(session, frame->end);
        is_reached = true;
    }
    ask__frame__free_unpacked(frame, NULL);
    return is_reached;
}

/* Resume the session, possibly through another manager. Return false after printing an error. */
static bool reconnect(struct session *session)
{
    for (int waited_ms = 0; session->task && waited_ms < RECONNECT_TIMEOUT_MS;
         waited_ms += RETRY_MS) {
        struct pollfd signals = {.fd = session->screen.signals, .events = POLLIN};

        if (try_resume(session)) {
            session->lost = false;
            return true;
        }
        if (poll(&signals, 1, RETRY_MS) > 0 && screen_signal(&session->screen) != SIGWINCH)
            break;
    }
    screen_close(&session->screen);
    cli_failed(session->program, "lost the connection to the manager: try another manager");
    return false;
}

static int run_session(struct session *session)
{
    bool is_connected = handle_frames(session);

    while (session->code < 0) {
        struct pollfd ready[] = {
            {.fd = session->client.channel.fd, .events = POLLIN},
            {.fd = session->screen.signals, .events = POLLIN},
            {.fd =
                 session->stdin_open && session->sent.len < UNREAD_INPUT_BYTES ? STDIN_FILENO : -1,
             .events = POLLIN},
        };

        if (!is_connected || session->lost) {
            if (!reconnect(session))
                return EXIT_FAILED;
            is_connected = handle_frames(session);
            continue;
        }
        poll(ready, 3, -1);
        if (ready[1].revents)
            send_signal(session, screen_signal(&session->screen));
        if (ready[2].revents)
            send_input(session);
        if (ready[0].revents)
            is_connected = handle_frames(session);
    }
    return session->code;
}

static bool generate_id(struct session *session)
{
    uint8_t secret[SESSION_BYTES];

    if (random_bytes(secret, sizeof secret) < 0)
        return false;
    hex_put(secret, sizeof secret, session->id);
    return true;
}

/* A bare `argv` also works in a plain process, and for COPY_COMMAND. */
static void set_request(const struct exec_request *request, Ask__Exec *out)
{
    Ask__Process *process = request->process;

    out->control = request->control;
    if (!process)
        return;
    if (process->n_environment > 0 || *process->user || *process->directory || process->detach) {
        out->process = process;
    } else {
        out->argv = process->argv;
        out->n_argv = process->n_argv;
    }
}

int exec_session_run(const struct exec_request *request)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Exec exec = ASK__EXEC__INIT;
    Ask__Size size = ASK__SIZE__INIT;
    struct session session = {.program = request->program,
                              .contact = request->contact,
                              .terminal = request->has_terminal,
                              .stdin_open = !request->ignores_input,
                              .code = -1};
    const char *term = getenv("TERM");
    sigset_t blocked;
    int code;

    screen_size(&size.columns, &size.rows);
    set_request(request, &exec);
    exec.terminal = session.terminal ? &size : NULL;
    exec.term = (char *)(term ? term : "");
    if (!generate_id(&session))
        return cli_failed(session.program,
                          "cannot create a session id: no random bytes are available");
    exec.session = session.id;
    question.what_case = ASK__QUESTION__WHAT_EXEC;
    question.exec = &exec;
    question.task = (char *)request->task;
    question.cluster = (char *)(request->cluster ? request->cluster : "");
    question.container = (char *)(request->container ? request->container : "");
    if (!query_client_open(session.program, session.contact, &question, &session.client))
        return EXIT_FAILED;
    /* Print nothing if the manager goes away, because another one is tried. */
    session.client.program = NULL;
    if (!session.stdin_open)
        send_bytes(&session, NULL, 0);
    sigprocmask(SIG_BLOCK, NULL, &blocked);
    screen_open(&session.screen, session.terminal);
    code = run_session(&session);
    screen_close(&session.screen);
    sigprocmask(SIG_SETMASK, &blocked, NULL);
    query_client_close(&session.client);
    buffer_fini(&session.sent);
    free(session.task);
    return code;
}
