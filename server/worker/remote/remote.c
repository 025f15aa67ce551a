#include "server/worker/remote/remote.h"

#include <stdlib.h>

#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/codec/unpacking.h"
#include "server/worker/oci/oci_choice.h"

enum {
    RETRY_FIRST_MS = 250, /* A new worker may not be in the leader's tables yet. */
    RETRY_MAX_MS = 30000,
};

struct answer {
    struct list link;
    struct remote_listener *listener;
    struct remote_session *remote;
};

struct remote_listener {
    struct remote_listener_config config;
    uv_loop_t *loop;
    uv_timer_t retry_timer;
    bool is_registered;
    bool is_listening;
    bool is_closed;
    bool is_handle_open;
    uint64_t retry_ms; /* Delay before the next call. */
    struct list sessions;
};

static void free_if_idle(struct remote_listener *listener)
{
    if (listener->is_closed && !listener->is_handle_open && !listener->is_listening &&
        list_is_empty(&listener->sessions))
        free(listener);
}

/* ---- requests */

static void on_session_freed(void *context)
{
    struct answer *answer = context;
    struct remote_listener *listener = answer->listener;

    list_remove(&answer->link);
    free(answer);
    free_if_idle(listener);
}

static void refuse(void *context)
{
    remote_session_end(context, "this worker does not support the request: it may need an upgrade",
                       0);
}

static void on_refusal_closed(void *context)
{
    (void)context;
}

static void answer(struct remote_listener *listener, const Worker__ListenResponse *response)
{
    struct answer *answer = mem_new(struct answer);
    const struct remote_session_config config = {.link = listener->config.link,
                                                 .number = response->talk,
                                                 .on_free = on_session_freed,
                                                 .context = answer};
    struct remote_session *remote = answer->remote = remote_session_new(&config);

    answer->listener = listener;
    list_append(&listener->sessions, &answer->link);
    switch (response->question->what_case) {
    case ASK__QUESTION__WHAT_LOGS:
        remote_handle_logs(listener->loop, listener->config.dir, response->question, remote);
        return;
    case ASK__QUESTION__WHAT_EXEC:
        remote_handle_exec(listener->loop, listener->config.dir, response->question, remote);
        return;
    case ASK__QUESTION__WHAT_CHECK:
        remote_handle_check(listener->loop, listener->config.dir,
                            oci_choice_fixed(listener->config.choice), remote);
        return;
    default:
        remote_session_start(
            remote, &(struct remote_session_callbacks){
                        .on_ready = refuse, .on_closed = on_refusal_closed, .context = remote});
        return;
    }
}

/* ---- listening */

static void listen_now(struct remote_listener *listener);

static void on_retry_timer(uv_timer_t *timer)
{
    listen_now(timer->data);
}

static void schedule_retry(struct remote_listener *listener)
{
    uv_timer_start(&listener->retry_timer, on_retry_timer, listener->retry_ms, 0);
    listener->retry_ms *= 2;
    if (listener->retry_ms > RETRY_MAX_MS)
        listener->retry_ms = RETRY_MAX_MS;
}

static void on_listen_done(void *context, enum grpc_status status, const char *text,
                           struct bytes reply)
{
    struct remote_listener *listener = context;
    Worker__ListenResponse *response =
        status == GRPC_OK ? worker__listen_response__unpack(&unpacking, reply.len, reply.base)
                          : NULL;

    (void)text; /* The worker's session reports failures, and old managers do not have this call. */
    listener->is_listening = false;
    if (response && response->question && !listener->is_closed) {
        listener->retry_ms = RETRY_FIRST_MS;
        listen_now(listener);
        answer(listener, response);
    } else if (!listener->is_closed) {
        schedule_retry(listener);
    }
    if (response)
        worker__listen_response__free_unpacked(response, NULL);
    free_if_idle(listener);
}

static void listen_now(struct remote_listener *listener)
{
    Worker__ListenRequest request = WORKER__LISTEN_REQUEST__INIT;

    if (!listener->is_registered || listener->is_listening)
        return;
    request.worker_id = listener->config.identity->worker_id;
    request.session = listener->config.identity->session;
    listener->is_listening =
        manager_link_grpc_call(listener->config.link, "/worker.Dispatcher/Listen", &request.base, 0,
                               on_listen_done, listener);
}

void remote_listener_turn(struct remote_listener *listener, bool is_registered)
{
    bool was_registered = listener->is_registered;

    listener->is_registered = is_registered;
    if (was_registered || !is_registered)
        return;
    listener->retry_ms = RETRY_FIRST_MS;
    uv_timer_stop(&listener->retry_timer);
    listen_now(listener);
}

/* ---- lifecycle */

struct remote_listener *remote_listener_new(uv_loop_t *loop,
                                            const struct remote_listener_config *config)
{
    struct remote_listener *listener = mem_new(struct remote_listener);

    listener->config = *config;
    listener->loop = loop;
    listener->retry_ms = RETRY_FIRST_MS;
    list_init(&listener->sessions);
    uv_timer_init(loop, &listener->retry_timer);
    listener->retry_timer.data = listener;
    listener->is_handle_open = true;
    return listener;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct remote_listener *listener = handle->data;

    listener->is_handle_open = false;
    free_if_idle(listener);
}

void remote_listener_close(struct remote_listener *listener)
{
    if (!listener)
        return;
    listener->is_closed = true;
    list_each (link, &listener->sessions)
        remote_session_abort(list_entry(link, struct answer, link)->remote);
    uv_close((uv_handle_t *)&listener->retry_timer, on_timer_closed);
}
