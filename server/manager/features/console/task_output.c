/*
 * Handles GetTaskOutput. A thread queries this manager's own socket for each task's logs in turn,
 * as `cais logs` does (server/manager/remote/remote.h), without following them. So an open page
 * does not hold one of the leader's few sessions.
 *
 * A cursor is a packed ask.Logs that contains only the positions in a task's streams.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/ask.pb-c.h"
#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/console/console.h"
#include "server/manager/http/protocol.h"
#include "server/model/logs/log_runs.h"
#include "server/net/grpc/frame.h"
#include "server/net/local.h"

enum {
    FETCHES_MAX = 8, /* Concurrent fetches. */
    TAIL_LINES = 100,
    TASK_BYTES_MAX = 128 << 10, /* Per task and response; the last piece may exceed it. */
    TASK_TIMEOUT_MS = 2000,
    READ_BYTES = 32 << 10,
};

/* Owned by the thread, because the API may close before the thread exits. */
struct fetch {
    struct pending_call *waiting;
    char *dir;
};

/* The session for one task. */
struct session {
    int fd;
    uint64_t until_ms;
    struct frame_reader reader;
    Ask__Logs *positions;
    size_t bytes;
    Operator__TaskOutput *output;
};

/* ---- frames */

static int wait_for(const struct session *session, short events)
{
    struct pollfd watched = {.fd = session->fd, .events = events};
    uint64_t now = core_loop_now_ms();
    int ready = now < session->until_ms ? poll(&watched, 1, (int)(session->until_ms - now)) : 0;

    return ready == 0 ? err_new(-ETIMEDOUT) : 0;
}

static int send_frame(const struct session *session, const Ask__Frame *frame)
{
    scope(buffer_fini) struct buffer packed = {0};
    int r = 0;

    ask__frame__pack(frame, frame_open(&packed, ask__frame__get_packed_size(frame)));
    while (packed.len > 0 && r == 0) {
        ssize_t n = send(session->fd, packed.base, packed.len, MSG_NOSIGNAL);

        if (n > 0)
            buffer_consume(&packed, (size_t)n);
        else
            r = errno == EAGAIN || errno == EINTR ? wait_for(session, POLLOUT) : err_new(-errno);
    }
    return err_up(r);
}

static int receive(struct session *session)
{
    char bytes[READ_BYTES];
    int r = wait_for(session, POLLIN);
    ssize_t n;

    if (r < 0)
        return err_up(r);
    n = recv(session->fd, bytes, sizeof bytes, 0);
    if (n > 0)
        frame_feed(&session->reader, (struct bytes){bytes, (size_t)n});
    else if (n == 0 || (errno != EAGAIN && errno != EINTR))
        return err_new(-ECONNRESET);
    return 0;
}

/* The caller frees *out. */
static int next_frame(struct session *session, ProtobufCMessage **out)
{
    struct bytes packed;
    int r;

    while ((r = frame_next(&session->reader, &packed)) == FRAME_PARTIAL) {
        r = receive(session);
        if (r < 0)
            return err_up(r);
    }
    *out =
        r == 0 ? (ProtobufCMessage *)ask__frame__unpack(&unpacking, packed.len, packed.base) : NULL;
    return *out ? 0 : err_new(-EPROTO);
}

/* ---- one task */

/* Only the cursor's positions are passed on, because policies were checked for this task alone. */
static int send_query(const struct session *session)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Logs logs = ASK__LOGS__INIT;

    logs.both = true;
    logs.from = session->positions->from;
    logs.n_from = session->positions->n_from;
    logs.tail = logs.n_from > 0 ? -1 : TAIL_LINES;
    question.task = session->output->task;
    question.what_case = ASK__QUESTION__WHAT_LOGS;
    question.logs = &logs;
    frame.body_case = ASK__FRAME__BODY_QUESTION;
    frame.question = &question;
    return err_up(send_frame(session, &frame));
}

/* Takes ownership of `place`. */
static void update_position(Ask__Logs *positions, Ask__Place *place)
{
    for (size_t i = 0; i < positions->n_from; i++) {
        Ask__Place *known = positions->from[i];

        if (known->error != place->error || strcmp(known->container, place->container) != 0)
            continue;
        message_free(&known->base);
        positions->from[i] = place;
        return;
    }
    ADD(positions, from, place);
}

/* A NUL would end the string, so it becomes a space. The caller frees the result. */
static char *text_of(struct bytes data)
{
    char *text = mem_new_array(char, data.len + 1);
    const char *from = data.base;

    for (size_t i = 0; i < data.len; i++)
        text[i] = (char)(from[i] ? from[i] : ' ');
    return text;
}

static void add_pieces(struct session *session, Ask__Output *output)
{
    for (struct log_run run = {0}; log_run_next(output, &run);) {
        Operator__OutputPiece *piece =
            (Operator__OutputPiece *)message_new(&operator__output_piece__descriptor);

        piece->container = mem_string(output->container);
        piece->text = text_of(run.text);
        SET(piece, standard_error, output->error);
        SET_TIME(piece, written_at, run.time_ms);
        ADD(session->output, pieces, piece);
        session->bytes += run.text.len + sizeof *piece;
    }
    if (output->place)
        update_position(session->positions, steal(output->place));
}

static int read_output(struct session *session)
{
    while (session->bytes < TASK_BYTES_MAX) {
        scope(message_free) ProtobufCMessage *message = NULL;
        int r = next_frame(session, &message);
        Ask__Frame *frame = (Ask__Frame *)message;

        if (!frame)
            return err_up(r);
        if (frame->body_case == ASK__FRAME__BODY_OUTPUT)
            add_pieces(session, frame->output);
        if (frame->body_case != ASK__FRAME__BODY_END)
            continue;
        session->output->problem = *frame->end->problem ? mem_string(frame->end->problem) : NULL;
        return 0;
    }
    SET(session->output, more, true);
    return 0;
}

static int run_session(const char *dir, struct session *session)
{
    int r = local_dial(dir, ASK_SOCKET, &session->fd);

    if (r < 0)
        return err_up(r);
    r = send_query(session);
    if (r == 0)
        r = read_output(session);
    close(session->fd);
    frame_reader_fini(&session->reader);
    return err_up(r);
}

static void set_cursor(const Ask__Logs *positions, Operator__TaskOutput *output)
{
    if (positions->n_from == 0)
        return;
    output->has_cursor = true;
    output->cursor.data = mem_new_array(uint8_t, ask__logs__get_packed_size(positions));
    output->cursor.len = ask__logs__pack(positions, output->cursor.data);
}

/* The caller frees the result. */
static Operator__TaskOutput *output_of(const char *dir, const Operator__OutputCursor *requested)
{
    struct session session = {
        .until_ms = core_loop_now_ms() + TASK_TIMEOUT_MS,
        .positions = ask__logs__unpack(&unpacking, requested->cursor.len, requested->cursor.data),
        .output = (Operator__TaskOutput *)message_new(&operator__task_output__descriptor)};
    int r;

    session.output->task = mem_string(requested->task);
    if (!session.positions) {
        session.output->problem = mem_string("the cursor did not come from an earlier response");
        return session.output;
    }
    r = run_session(dir, &session);
    if (r < 0)
        session.output->problem = mem_format("its worker does not answer: %s", strerror(-r));
    set_cursor(session.positions, session.output);
    message_free(&session.positions->base);
    return session.output;
}

/* ---- the call */

/* If there is no response, the call is refused as throttled. */
static void finish_call(struct pending_call *waiting)
{
    atomic_fetch_sub(&waiting->api->output_fetches, 1);
    waiting->call.outcome = CALL_DONE;
    waiting->call.done(&waiting->call);
}

static void *run(void *context)
{
    struct fetch *fetch = context;
    struct pending_call *waiting = fetch->waiting;
    const Operator__GetTaskOutputRequest *request = (const void *)waiting->request;
    Operator__GetTaskOutputResponse *response =
        (Operator__GetTaskOutputResponse *)message_new(waiting->operation->response);

    for (size_t i = 0; i < request->n_tasks; i++)
        ADD(response, tasks, output_of(fetch->dir, request->tasks[i]));
    free(fetch->dir);
    free(fetch);
    waiting->response = &response->base;
    finish_call(waiting);
    return NULL;
}

static bool start(struct pending_call *waiting, const char *dir)
{
    struct fetch *fetch = mem_new(struct fetch);
    pthread_t thread;

    *fetch = (struct fetch){waiting, mem_string(dir)};
    if (pthread_create(&thread, NULL, run, fetch) == 0) {
        pthread_detach(thread);
        return true;
    }
    free(fetch->dir);
    free(fetch);
    return false;
}

void task_output_fetch(struct pending_call *waiting)
{
    const char *dir = waiting->api->config.operator_dir;

    if (atomic_fetch_add(&waiting->api->output_fetches, 1) >= FETCHES_MAX || !dir ||
        !start(waiting, dir))
        finish_call(waiting);
}

enum MHD_Result answer_task_output(struct http_exchange *exchange)
{
    struct buffer body = {0};

    if (!exchange->pending->response)
        return answer_http(exchange, MHD_HTTP_BAD_REQUEST, "ThrottlingException",
                           "Too many clients are reading task output from this manager. Try again.",
                           NULL);
    protocols[exchange->protocol].print(exchange, exchange->pending->response, &body);
    return answer_printed(exchange, &body);
}
