#include "server/worker/remote/remote.h"

#include <stdlib.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/worker/session/watch_client.h"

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
    struct watch_client *client; /* NULL once closed. */
    struct list sessions;
};

static void free_if_idle(struct remote_listener *listener)
{
    if (!listener->client && list_is_empty(&listener->sessions))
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

struct machine_session {
    struct remote_session *remote;
    struct machine_job *job;
    bool is_sent;
};

static void send_machine_result(void *context)
{
    struct machine_session *session = context;
    const struct machine_job *job = session->job;
    Ask__Frame frame = ASK__FRAME__INIT;

    if (job->is_running || session->is_sent)
        return;
    session->is_sent = true;
    frame.body_case = ASK__FRAME__BODY_MACHINE;
    frame.machine = job->machine;
    if (job->machine)
        remote_session_send(session->remote, &frame);
    remote_session_end(session->remote, job->problem ? job->problem : "", job->problem != NULL);
}

static void on_machine_closed(void *context)
{
    struct machine_session *session = context;

    machine_job_close(session->job);
    free(session);
}

/* Describe or reboot the machine. */
static void remote_handle_machine(uv_loop_t *loop, struct machine_state state,
                                  const Ask__Question *request, struct remote_session *remote)
{
    struct machine_session *session = mem_new(struct machine_session);
    const struct remote_session_callbacks callbacks = {
        .on_ready = send_machine_result, .on_closed = on_machine_closed, .context = session};

    session->remote = remote;
    session->job = machine_job_open(loop, state, request, send_machine_result, session);
    remote_session_start(remote, &callbacks);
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
        remote_handle_logs(listener->loop, &listener->config, response->question, remote);
        return;
    case ASK__QUESTION__WHAT_DESCRIBE:
    case ASK__QUESTION__WHAT_REBOOT:
        remote_handle_machine(listener->loop,
                              listener->config.machine_state(listener->config.context),
                              response->question, remote);
        return;
    case ASK__QUESTION__WHAT_EXEC:
        remote_handle_exec(listener->loop, listener->config.dir, response->question, remote);
        return;
    case ASK__QUESTION__WHAT_CHECK:
        remote_handle_check(listener->loop, &listener->config, response->question->check, remote);
        return;
    default:
        remote_session_start(
            remote, &(struct remote_session_callbacks){
                        .on_ready = refuse, .on_closed = on_refusal_closed, .context = remote});
        return;
    }
}

/* ---- listening */

static void listen_if_due(void *context)
{
    struct remote_listener *listener = context;
    Worker__ListenRequest request = WORKER__LISTEN_REQUEST__INIT;

    if (watch_client_state(listener->client) != WATCH_DUE)
        return;
    request.worker_id = listener->config.identity->worker_id;
    request.session = listener->config.identity->session;
    watch_client_call(listener->client, &request.base, 0);
}

static bool on_result(void *context, struct watch_result *result)
{
    struct remote_listener *listener = context;
    const Worker__ListenResponse *response = (const Worker__ListenResponse *)result->response;

    if (!response || !response->question)
        return false;
    listen_if_due(listener);
    answer(listener, response);
    return true;
}

void remote_listener_turn(struct remote_listener *listener, bool is_registered)
{
    watch_client_set_registered(listener->client, is_registered);
    listen_if_due(listener);
}

/* ---- lifecycle */

struct remote_listener *remote_listener_new(uv_loop_t *loop,
                                            const struct remote_listener_config *config)
{
    struct remote_listener *listener = mem_new(struct remote_listener);
    const struct watch_client_config client = {.link = config->link,
                                               .path = "/worker.Dispatcher/Listen",
                                               .response = &worker__listen_response__descriptor,
                                               .first_retry_ms = RETRY_FIRST_MS,
                                               .max_retry_ms = RETRY_MAX_MS,
                                               .on_result = on_result,
                                               .on_wake = listen_if_due,
                                               .context = listener};

    listener->config = *config;
    listener->loop = loop;
    listener->client = watch_client_open(loop, &client);
    list_init(&listener->sessions);
    return listener;
}

void remote_listener_close(struct remote_listener *listener)
{
    if (!listener)
        return;
    list_each (link, &listener->sessions)
        remote_session_abort(list_entry(link, struct answer, link)->remote);
    watch_client_close(steal(listener->client));
    free_if_idle(listener);
}
