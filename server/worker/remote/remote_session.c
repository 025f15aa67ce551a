#include "server/worker/remote/remote_session.h"

#include <stdlib.h>

#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/grpc/frame.h"

struct remote_session {
    struct remote_session_config config;
    struct remote_session_callbacks callbacks;
    struct frame_reader reader;
    struct buffer outgoing;
    unsigned calls; /* Number of calls in flight. */
    bool is_sending;
    bool is_ending; /* `outgoing` holds the last frame. */
    bool is_closed; /* on_closed() was called. */
    bool is_lost;
};

static void free_if_idle(struct remote_session *remote)
{
    if (!remote->is_closed || remote->calls > 0)
        return;
    remote->config.on_free(remote->config.context);
    frame_reader_fini(&remote->reader);
    buffer_fini(&remote->outgoing);
    free(remote);
}

/* free_if_idle() frees the session later, because calls may be in flight and the caller still uses
 * it. */
static void close_now(struct remote_session *remote)
{
    if (remote->is_closed)
        return;
    remote->is_closed = true;
    remote->callbacks.on_closed(remote->callbacks.context);
}

static bool call(struct remote_session *remote, const char *path, const ProtobufCMessage *request,
                 grpc_called_fn *done)
{
    bool made = manager_link_grpc_call(remote->config.link, path, request, 0, done, remote);

    remote->calls += made;
    return made;
}

/* ---- sending */

static grpc_called_fn on_say_done;

static void flush_outgoing(struct remote_session *remote)
{
    Worker__SayRequest request = WORKER__SAY_REQUEST__INIT;

    if (remote->is_closed || remote->is_sending ||
        (remote->outgoing.len == 0 && !remote->is_ending))
        return;
    request.talk = remote->config.number;
    request.said = (ProtobufCBinaryData){remote->outgoing.len, remote->outgoing.base};
    request.over = remote->is_ending;
    /* Without a connection, the pending Hear call fails and closes the session. */
    remote->is_sending = call(remote, "/worker.Dispatcher/Say", &request.base, on_say_done);
    buffer_clear(&remote->outgoing);
}

static void on_say_done(void *context, enum grpc_status status, const char *text,
                        struct bytes reply)
{
    struct remote_session *remote = context;
    Worker__SayResponse *response =
        status == GRPC_OK ? worker__say_response__unpack(&unpacking, reply.len, reply.base) : NULL;
    bool is_lost = !response;
    bool is_done = !response || response->over || (remote->is_ending && remote->outgoing.len == 0);

    (void)text;
    if (response)
        worker__say_response__free_unpacked(response, NULL);
    remote->is_sending = false;
    if (is_done) {
        remote->is_lost = is_lost;
        close_now(remote);
    } else if (remote->outgoing.len == 0)
        remote->callbacks.on_ready(remote->callbacks.context);
    flush_outgoing(remote);
    remote->calls--;
    free_if_idle(remote);
}

void remote_session_send(struct remote_session *remote, const Ask__Frame *frame)
{
    ask__frame__pack(frame, frame_open(&remote->outgoing, ask__frame__get_packed_size(frame)));
    flush_outgoing(remote);
}

void remote_session_end(struct remote_session *remote, const char *problem, int code)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__End end = ASK__END__INIT;

    end.problem = (char *)problem;
    end.code = (uint32_t)code;
    frame.body_case = ASK__FRAME__BODY_END;
    frame.end = &end;
    remote->is_ending = true;
    remote_session_send(remote, &frame);
}

/* ---- receiving */

static grpc_called_fn on_hear_done;

static bool start_hear_call(struct remote_session *remote)
{
    Worker__HearRequest request = WORKER__HEAR_REQUEST__INIT;

    request.talk = remote->config.number;
    return call(remote, "/worker.Dispatcher/Hear", &request.base, on_hear_done);
}

static void handle_input(struct remote_session *remote, struct bytes chunk)
{
    struct bytes message;
    int r;

    if (remote->is_ending)
        return;
    frame_feed(&remote->reader, chunk);
    while ((r = frame_next(&remote->reader, &message)) == 0) {
        Ask__Frame *frame = ask__frame__unpack(&unpacking, message.len, message.base);

        if (frame && remote->callbacks.on_frame && !remote->is_closed)
            remote->callbacks.on_frame(remote->callbacks.context, frame);
        if (frame)
            ask__frame__free_unpacked(frame, NULL);
    }
    if (r < 0)
        remote_session_end(remote, "a frame from the client is too long", 1);
}

/* One Hear call is always pending. When it ends, the worker learns that the operator has
 * disconnected, and while it is pending the manager knows that the worker is alive. A Hear call
 * that a newer one replaced returns empty and is not repeated. */
static void on_hear_done(void *context, enum grpc_status status, const char *text,
                         struct bytes reply)
{
    struct remote_session *remote = context;
    Worker__HearResponse *response =
        status == GRPC_OK ? worker__hear_response__unpack(&unpacking, reply.len, reply.base) : NULL;

    (void)text;
    if (!response || response->over) {
        remote->is_lost = !response;
        close_now(remote);
    } else if (response->said.len > 0) {
        handle_input(remote, (struct bytes){response->said.data, response->said.len});
        if (!remote->is_closed && !start_hear_call(remote)) {
            remote->is_lost = true;
            close_now(remote);
        }
    }
    if (response)
        worker__hear_response__free_unpacked(response, NULL);
    remote->calls--;
    free_if_idle(remote);
}

/* ---- lifecycle */

struct remote_session *remote_session_new(const struct remote_session_config *config)
{
    struct remote_session *remote = mem_new(struct remote_session);

    remote->config = *config;
    return remote;
}

void remote_session_start(struct remote_session *remote,
                          const struct remote_session_callbacks *callbacks)
{
    remote->callbacks = *callbacks;
    if (start_hear_call(remote)) {
        callbacks->on_ready(callbacks->context);
        return;
    }
    remote_session_abort(remote);
}

void remote_session_abort(struct remote_session *remote)
{
    remote->is_lost = true;
    close_now(remote);
    free_if_idle(remote);
}

bool remote_session_is_lost(const struct remote_session *remote)
{
    return remote->is_lost;
}
