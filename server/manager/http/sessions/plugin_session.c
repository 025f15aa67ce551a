#include "server/manager/http/sessions/plugin_session.h"

#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/api/ecs/task/execute.h"
#include "server/base/mem.h"
#include "server/manager/core_loop.h"
#include "server/manager/http/sessions/data_channel.h"
#include "server/manager/http/sessions/websocket.h"
#include "server/net/grpc/frame.h"
#include "server/net/local.h"
#include "server/system/clock.h"

enum {
    TICK_MS = 250,              /* Between attempts to reconnect or resend. */
    CLIENT_MS = 30000,          /* For the client to send its token, or to read its refusal. */
    SIZE_MS = 1000,             /* For the client to report its terminal's size. */
    CONNECT_MS = 25000,         /* Slightly less than a command waits for a reconnect. */
    IN_FLIGHT_BYTES = 48 << 10, /* Input that is sent to the command before it has read it. */
    /* The plugin has no flow control, and stops reading output if its input is not read. */
    INPUT_MAX_BYTES = 4 << 20,
    REPLIES_MAX_BYTES = 1 << 20,
};

enum phase { AWAITING_TOKEN, AWAITING_SIZE, CONNECTING, RUNNING, ENDED };

struct plugin_session {
    State__Settings *settings;
    const char *dir;
    char *source;
    enum phase phase;
    uint64_t deadline_ms, tick_ms;
    char *reason; /* Why it has ended, until that is sent. */

    struct websocket websocket;
    struct data_channel channel;

    Ask__Question *question; /* Updated so that it resumes the command. */
    struct session_end manager;
    struct frame_reader reader;
    bool is_resized;
    struct buffer input; /* What the command has not read yet. */
    uint64_t input_sent, input_taken;
};

static void enter(struct plugin_session *session, enum phase phase, uint64_t timeout_ms)
{
    session->phase = phase;
    session->deadline_ms = timeout_ms ? clock_steady_ms() + timeout_ms : UINT64_MAX;
}

static void finish(struct plugin_session *session, const char *reason)
{
    session->reason = mem_string(reason);
    session_end_close(&session->manager);
    enter(session, ENDED, CLIENT_MS);
}

/* ---- to the command */

static void send_frame(struct plugin_session *session, Ask__Frame *frame, Ask__Frame__BodyCase body)
{
    frame->body_case = body;
    ask__frame__pack(frame, frame_open(&session->manager.out, ask__frame__get_packed_size(frame)));
}

static void connect_manager(struct plugin_session *session)
{
    Ask__Frame frame = ASK__FRAME__INIT;

    frame_reader_fini(&session->reader);
    session->reader = (struct frame_reader){0};
    frame.question = session->question;
    if (local_dial(session->dir, ASK_SOCKET, &session->manager.fd) == 0)
        send_frame(session, &frame, ASK__FRAME__BODY_QUESTION);
}

static void start_command(struct plugin_session *session)
{
    enter(session, CONNECTING, CONNECT_MS);
    connect_manager(session);
}

static void send_input(struct plugin_session *session)
{
    size_t from = session->input_sent - session->input_taken;
    size_t to = session->input.len < IN_FLIGHT_BYTES ? session->input.len : IN_FLIGHT_BYTES;
    Ask__Frame frame = ASK__FRAME__INIT;

    if (session->is_resized && session->manager.out.len == 0) {
        session->is_resized = false;
        frame.size = session->question->exec->terminal;
        send_frame(session, &frame, ASK__FRAME__BODY_SIZE);
    }
    if (from < to) {
        frame.input = (ProtobufCBinaryData){to - from, session->input.base + from};
        session->input_sent += frame.input.len;
        send_frame(session, &frame, ASK__FRAME__BODY_INPUT);
    }
}

/* ---- from the command */

static void on_taken(struct plugin_session *session, uint64_t len)
{
    if (len == 0 || len > session->input.len)
        return;
    buffer_consume(&session->input, len);
    session->input_taken += len;
}

static void on_reached(struct plugin_session *session, const Ask__Reached *reached)
{
    Ask__Exec *exec = session->question->exec;

    on_taken(session, reached->taken - session->input_taken);
    session->input_sent = reached->input;
    session->is_resized |= exec->resume;
    exec->resume = true;
    while (exec->n_argv > 0)
        free(exec->argv[--exec->n_argv]);
    enter(session, RUNNING, 0);
}

/* A command that was never reached is not requested again, because it may have run. */
static void on_lost(struct plugin_session *session, const char *reason)
{
    session_end_close(&session->manager);
    if (!session->question->exec->resume)
        finish(session, reason);
    else if (session->phase == RUNNING)
        enter(session, CONNECTING, CONNECT_MS);
}

static void on_end(struct plugin_session *session, const Ask__End *end)
{
    if (end->again || (session->phase == CONNECTING && end->code == 0))
        on_lost(session, end->problem);
    else
        finish(session, end->problem);
}

static void on_frame(struct plugin_session *session, const Ask__Frame *frame)
{
    if (frame->body_case == ASK__FRAME__BODY_OUTPUT) {
        const ProtobufCBinaryData *data = &frame->output->data;

        session->question->exec->heard += data->len;
        data_channel_send(&session->channel, (struct bytes){data->data, data->len});
    } else if (frame->body_case == ASK__FRAME__BODY_TAKEN) {
        on_taken(session, frame->taken);
    } else if (frame->body_case == ASK__FRAME__BODY_REACHED) {
        on_reached(session, frame->reached);
    } else if (frame->body_case == ASK__FRAME__BODY_END) {
        on_end(session, frame->end);
    }
}

static void read_manager(struct plugin_session *session)
{
    scope(buffer_fini) struct buffer received = {0};
    bool is_open = session_end_receive(&session->manager, &received);
    struct bytes message;
    int r = 0;

    frame_feed(&session->reader, (struct bytes){received.base, received.len});
    while (session->manager.fd >= 0 && (r = frame_next(&session->reader, &message)) == 0) {
        Ask__Frame *frame = ask__frame__unpack(&unpacking, message.len, message.base);

        if (frame)
            on_frame(session, frame);
        message_free((ProtobufCMessage *)frame);
    }
    if (session->manager.fd >= 0 && (!is_open || r < 0))
        on_lost(session, "the connection to the leader broke, and the command may have started");
}

/* ---- from the client */

static void on_token(struct plugin_session *session, struct bytes message)
{
    scope(text_free) char *token = data_channel_token(message);

    if (!execute_ticket_open(session->settings, token, core_loop_wall_ms(), &session->question) ||
        !session->question) {
        finish(session, "the token is invalid or has expired: call ExecuteCommand again");
        return;
    }
    message_set_text(&session->question->by,
                     mem_format("%s from %s", session->question->by, session->source));
    data_channel_open(&session->channel);
    enter(session, AWAITING_SIZE, SIZE_MS);
}

static void on_input(struct plugin_session *session, struct data_channel_input input)
{
    if (session->phase == ENDED)
        return;
    if (input.columns > 0) {
        session->question->exec->terminal->columns = input.columns;
        session->question->exec->terminal->rows = input.rows;
        if (session->phase == AWAITING_SIZE)
            start_command(session);
        else
            session->is_resized = true;
    }
    buffer_append(&session->input, input.keys.base, input.keys.len);
    if (session->input.len > INPUT_MAX_BYTES)
        finish(session,
               "too much input is waiting for the command: use `cais exec` for large input");
}

static bool read_client(struct plugin_session *session, struct session_end *client)
{
    struct bytes message;
    int r;

    if (!session_end_receive(client, &session->websocket.in))
        return false;
    while ((r = websocket_next(&session->websocket, &client->out, &message)) == 0)
        if (session->phase == AWAITING_TOKEN)
            on_token(session, message);
        else
            on_input(session, data_channel_receive(&session->channel, message));
    return r == WEBSOCKET_PARTIAL;
}

/* ---- the loop */

/* Return false if the client has timed out. One with a command may take any time to read its
 * output, as in a pager. */
static bool on_tick(struct plugin_session *session, struct session_end *client)
{
    const struct buffer *first = &session->channel.unacknowledged;
    bool is_late = clock_steady_ms() >= session->deadline_ms;

    session->tick_ms = clock_steady_ms() + TICK_MS;
    if (client->out.len == 0)
        buffer_append(&client->out, first->base, first->len);
    if (session->phase == AWAITING_SIZE && is_late)
        start_command(session);
    else if (session->phase == CONNECTING && is_late)
        finish(session, "the task's worker cannot be reached");
    else if (session->phase == CONNECTING && session->manager.fd < 0)
        connect_manager(session);
    return !is_late || session->question;
}

static bool step(struct plugin_session *session, struct session_end *client)
{
    bool wants_output = client->out.len == 0 || session->phase == CONNECTING;
    struct pollfd ends[] = {session_end_interest(client, client->out.len < REPLIES_MAX_BYTES),
                            session_end_interest(&session->manager, wants_output)};

    poll(ends, sizeof ends / sizeof *ends, TICK_MS);
    session->channel.wall_ms = core_loop_wall_ms();
    if (ends[1].revents && wants_output)
        read_manager(session);
    if ((ends[0].revents & ~POLLOUT) && !read_client(session, client))
        return false;
    if (clock_steady_ms() >= session->tick_ms && !on_tick(session, client))
        return false;
    if (session->phase == RUNNING)
        send_input(session);
    if (!session_end_flush(&session->manager)) /* Its last frames are still read. */
        buffer_clear(&session->manager.out);
    if (session->reason && session->channel.unacknowledged.len == 0) {
        data_channel_close(&session->channel, session->reason);
        free(steal(session->reason));
    }
    return session_end_flush(client);
}

void plugin_session_run(struct plugin_session *session, struct session_end *client)
{
    session->channel.out = &client->out;
    enter(session, AWAITING_TOKEN, CLIENT_MS);
    while (step(session, client))
        continue;
}

struct plugin_session *plugin_session_new(State__Settings *settings, const char *dir,
                                          const char *source)
{
    struct plugin_session *session = mem_new(struct plugin_session);

    session->settings = settings;
    session->dir = dir;
    session->source = mem_string(source);
    session->manager.fd = -1;
    return session;
}

void plugin_session_free(struct plugin_session *session)
{
    if (!session)
        return;
    message_free(&session->settings->base);
    message_free((ProtobufCMessage *)session->question);
    free(session->source);
    free(session->reason);
    websocket_fini(&session->websocket);
    data_channel_fini(&session->channel);
    session_end_close(&session->manager);
    frame_reader_fini(&session->reader);
    buffer_fini(&session->input);
    free(session);
}
