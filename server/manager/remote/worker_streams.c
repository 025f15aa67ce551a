/* The calls through which workers take part in sessions. */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/manager/remote/find_task.h"
#include "server/manager/remote/remote_internal.h"
#include "server/net/tls/identity.h"

static void reply(struct grpc_call *call, const ProtobufCMessage *response)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = protobuf_c_message_get_packed_size(response);

    protobuf_c_message_pack(response, buffer_extend(&packed, len));
    grpc_reply(call, (struct bytes){packed.base, len});
}

static void reply_hear(struct grpc_call *call, struct bytes input, bool over)
{
    Worker__HearResponse response = WORKER__HEAR_RESPONSE__INIT;

    response.said = (ProtobufCBinaryData){input.len, (uint8_t *)(uintptr_t)input.base};
    response.over = over;
    reply(call, &response.base);
}

static void reply_say(struct grpc_call *call, bool over)
{
    Worker__SayResponse response = WORKER__SAY_RESPONSE__INIT;

    response.over = over;
    reply(call, &response.base);
}

/* ---- listening workers */

struct worker_listener *worker_listener_of(struct remote_sessions *sessions, const char *worker_id)
{
    struct worker_listener *listener = textmap_get(&sessions->listeners, worker_id);

    if (!listener) {
        listener = mem_new(struct worker_listener);
        listener->worker = mem_string(worker_id);
        list_init(&listener->sessions);
        textmap_add(&sessions->listeners, listener->worker, listener);
    }
    return listener;
}

static void send_request(struct worker_listener *listener, struct remote_session *remote,
                         uint64_t now_ms)
{
    Worker__ListenResponse response = WORKER__LISTEN_RESPONSE__INIT;

    response.talk = remote->number;
    response.question = remote->question;
    parked_call_reply(&listener->listen, &response.base);
    listener->is_listening = false;
    remote->state = CONNECTED;
    remote->session = listener->session;
    remote->since_ms = now_ms;
}

bool worker_listener_is_lost(const struct worker_listener *listener)
{
    return listener->is_listening &&
           (!listener->listen.call || grpc_call_is_gone(listener->listen.call));
}

void worker_listener_serve(struct worker_listener *listener, uint64_t now_ms)
{
    list_each (link, &listener->sessions) {
        struct remote_session *remote = list_entry(link, struct remote_session, listener_link);

        if (listener->is_listening && !worker_listener_is_lost(listener) &&
            remote->state == WAITING && !remote->problem)
            send_request(listener, remote, now_ms);
    }
}

static void worker_listener_free(struct worker_listener *listener)
{
    free(listener->worker);
    free(listener);
}

/* Listen has no deadline, and is answered when a session begins. Polls only end broken calls. */
static uint64_t poll_listen_calls(void *context)
{
    const struct remote_sessions *sessions = context;

    return sessions->listen_calls->count > 0 ? WATCH_SWEEP_MS : WATCH_SLEEP;
}

void worker_listeners_open(struct remote_sessions *sessions)
{
    const struct watch_server_config config = {
        .first_poll_ms = WATCH_SWEEP_MS, .poll = poll_listen_calls, .context = sessions};

    sessions->listen_calls = watch_server_open(sessions->config.loop, &config);
}

void worker_listeners_close(struct remote_sessions *sessions)
{
    watch_server_close(sessions->listen_calls);
    for (size_t i = 0; i < sessions->listeners.cap; i++)
        if (sessions->listeners.slots[i].key)
            worker_listener_free(sessions->listeners.slots[i].value);
    textmap_fini(&sessions->listeners);
}

static bool is_gone(const struct worker_listener *listener, uint64_t now_ms)
{
    return list_is_empty(&listener->sessions) && now_ms > listener->listened_ms + ASK_SILENT_MS &&
           !listener->listen.call;
}

void worker_listeners_sweep(struct remote_sessions *sessions, uint64_t now_ms)
{
    size_t at = 0;

    while (at < sessions->listeners.cap) {
        const struct textmap_slot *slot = &sessions->listeners.slots[at];
        struct worker_listener *listener = slot->key ? slot->value : NULL;

        if (!listener || !is_gone(listener, now_ms)) {
            at++;
            continue;
        }
        /* This may move another entry to `at`. */
        textmap_remove(&sessions->listeners, listener->worker);
        worker_listener_free(listener);
    }
}

void remote_session_ack_output(struct remote_session *remote)
{
    if (remote->write_output)
        reply_say(steal(remote->write_output), false);
}

void remote_session_answer_calls(struct remote_session *remote)
{
    bool is_broken = remote->is_broken || remote->sessions->is_closing;

    if (remote->read_input && is_broken)
        grpc_fail(steal(remote->read_input), GRPC_UNAVAILABLE,
                  "the connection to the operator broke");
    if (remote->write_output && is_broken)
        grpc_fail(steal(remote->write_output), GRPC_UNAVAILABLE,
                  "the connection to the operator broke");
    if (remote->read_input)
        reply_hear(steal(remote->read_input), (struct bytes){0}, true);
    if (remote->write_output)
        reply_say(steal(remote->write_output), true);
}

/* ---- operator input */

void remote_session_serve(struct remote_session *remote)
{
    if (!remote->read_input || remote->down.len == 0)
        return;
    reply_hear(steal(remote->read_input), (struct bytes){remote->down.base, remote->down.len},
               false);
    buffer_clear(&remote->down);
    remote->stream->ops->more(remote->stream);
}

/* ---- the worker's calls */

/* Return whether the call comes from this worker. Without TLS, any caller is trusted. */
static bool is_from(const struct grpc_call *call, const char *worker_id)
{
    const struct identity *peer = grpc_call_peer(call);

    return !peer || strcmp(peer->worker_id, worker_id) == 0;
}

/* Return the session with this number, if it belongs to the calling worker. */
static struct remote_session *find(struct remote_sessions *sessions, const struct grpc_call *call,
                                   uint64_t number)
{
    list_each (link, &sessions->all) {
        struct remote_session *remote = list_entry(link, struct remote_session, link);

        if (remote->number == number && remote->state == CONNECTED &&
            is_from(call, remote->listener->worker))
            return remote;
    }
    return NULL;
}

static void handle_listen(struct remote_sessions *sessions, struct grpc_call *call,
                          const Worker__ListenRequest *request, uint64_t now_ms)
{
    struct worker_listener *listener;

    if (!is_from(call, request->worker_id)) {
        grpc_fail(call, GRPC_PERMISSION_DENIED, "the certificate belongs to another worker");
        return;
    }
    if (!is_current_worker_session(sessions->config.env, request->worker_id, request->session)) {
        grpc_fail(call, GRPC_FAILED_PRECONDITION, "the tables do not show this session");
        return;
    }
    listener = worker_listener_of(sessions, request->worker_id);
    if (listener->listen.call)
        parked_call_fail(&listener->listen, GRPC_CANCELLED, "a newer call has replaced this one");
    watch_server_park(sessions->listen_calls, &listener->listen, call, UINT64_MAX);
    listener->is_listening = true;
    listener->session = request->session;
    listener->listened_ms = now_ms;
    worker_listener_serve(listener, now_ms);
}

static uint32_t next_report_ms(const struct remote_sessions *sessions, uint64_t now_ms)
{
    size_t each_ms = sessions->listeners.count; /* At most 1,000 workers a second. */
    uint32_t wanted_ms = usages_wanted_ms(sessions->config.usages);

    if (wanted_ms == 0 || wanted_ms > ASK_MEASURE_MS)
        wanted_ms = ASK_MEASURE_MS;
    if (sessions->watched_ms != 0 && now_ms <= sessions->watched_ms + ASK_WATCHED_MS &&
        wanted_ms > ASK_MEASURE_WATCHED_MS)
        wanted_ms = ASK_MEASURE_WATCHED_MS;
    if (each_ms > ASK_MEASURE_MS)
        return ASK_MEASURE_MS;
    return each_ms > wanted_ms ? (uint32_t)each_ms : wanted_ms;
}

/* The worker's earlier Listen has already verified its registration. */
static void handle_measure(struct remote_sessions *sessions, struct grpc_call *call,
                           const Worker__MeasureRequest *request, uint64_t now_ms)
{
    const struct worker_listener *listener = textmap_get(&sessions->listeners, request->worker_id);
    Worker__MeasureResponse response = WORKER__MEASURE_RESPONSE__INIT;

    if (!listener || listener->session != request->session || !is_from(call, listener->worker)) {
        grpc_fail(call, GRPC_FAILED_PRECONDITION, "this session is not listening");
        return;
    }
    usages_put(sessions->config.usages, listener->worker,
               (struct bytes){request->usage.data, request->usage.len}, now_ms);
    response.again_ms = next_report_ms(sessions, now_ms);
    response.wall_ms = sessions->config.cluster_time_ms(sessions->config.context);
    reply(call, &response.base);
}

static void handle_hear(struct remote_sessions *sessions, struct grpc_call *call,
                        const Worker__HearRequest *request, uint64_t now_ms)
{
    struct remote_session *remote = find(sessions, call, request->talk);

    if (!remote || !remote->stream) {
        reply_hear(call, (struct bytes){0}, true);
        if (remote)
            remote_session_free(remote);
        return;
    }
    if (remote->read_input)
        reply_hear(steal(remote->read_input), (struct bytes){0}, false);
    remote->read_input = call;
    remote->since_ms = now_ms;
    remote_session_serve(remote);
}

static void handle_say(struct remote_sessions *sessions, struct grpc_call *call,
                       const Worker__SayRequest *request, uint64_t now_ms)
{
    struct remote_session *remote = find(sessions, call, request->talk);

    if (!remote || !remote->stream || remote->problem) {
        reply_say(call, true);
        if (remote && !remote->stream)
            remote_session_free(remote);
        return;
    }
    if (remote->write_output || remote->is_sending) {
        grpc_fail(call, GRPC_FAILED_PRECONDITION,
                  "the previous piece has not been acknowledged yet");
        return;
    }
    remote->write_output = call;
    remote->since_ms = now_ms;
    remote_session_notify(remote, (struct bytes){request->said.data, request->said.len},
                          request->over);
}

static void dispatch(struct remote_sessions *sessions, struct grpc_call *call,
                     const ProtobufCMessage *request, uint64_t now_ms)
{
    if (request->descriptor == &worker__listen_request__descriptor)
        handle_listen(sessions, call, (const Worker__ListenRequest *)request, now_ms);
    else if (request->descriptor == &worker__hear_request__descriptor)
        handle_hear(sessions, call, (const Worker__HearRequest *)request, now_ms);
    else if (request->descriptor == &worker__measure_request__descriptor)
        handle_measure(sessions, call, (const Worker__MeasureRequest *)request, now_ms);
    else
        handle_say(sessions, call, (const Worker__SayRequest *)request, now_ms);
}

bool remote_sessions_handle(struct remote_sessions *sessions, struct grpc_call *call,
                            const char *path, struct bytes message, uint64_t now_ms)
{
    static const struct {
        const char *path;
        const ProtobufCMessageDescriptor *request;
    } calls[] = {
        {"/worker.Dispatcher/Listen", &worker__listen_request__descriptor},
        {"/worker.Dispatcher/Hear", &worker__hear_request__descriptor},
        {"/worker.Dispatcher/Say", &worker__say_request__descriptor},
        {"/worker.Dispatcher/Measure", &worker__measure_request__descriptor},
    };

    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        ProtobufCMessage *request;

        if (strcmp(calls[i].path, path) != 0)
            continue;
        request =
            protobuf_c_message_unpack(calls[i].request, &unpacking, message.len, message.base);
        if (!request) {
            grpc_fail(call, GRPC_INVALID_ARGUMENT, "the request message is invalid");
            return true;
        }
        dispatch(sessions, call, request, now_ms);
        protobuf_c_message_free_unpacked(request, NULL);
        return true;
    }
    return false;
}
