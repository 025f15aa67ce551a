/*
 * Handles a call that opens a session (server/api/operator/sessions.h), once this manager's tables
 * are up to date. It first resolves the task that the request refers to, and then authorizes access
 * to that task. The resolved request is the one that is forwarded, so a name cannot come to mean
 * another task in between.
 */
#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/task/execute.h"
#include "server/api/operator/sessions.h"
#include "server/base/err.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/http/audit_calls.h"
#include "server/manager/http/authorize.h"
#include "server/manager/http/request_keys.h"
#include "server/manager/http/sessions/plugin_session.h"
#include "server/manager/http/sessions/session_proxy.h"
#include "server/manager/http/sessions/websocket.h"
#include "server/manager/remote/find_task.h"
#include "server/manager/remote/service_tasks.h"
#include "server/net/grpc/frame.h"
#include "server/net/local.h"

struct session_target {
    Ask__Question *question;
    /* The whole response if the request lists a service's tasks; otherwise NULL. */
    Ask__Tasks *tasks;
    char *problem; /* An error message, or NULL. */
};

static void opening_fini_scoped(struct session_target *session_target)
{
    message_free((ProtobufCMessage *)session_target->question);
    message_free((ProtobufCMessage *)session_target->tasks);
    free(session_target->problem);
}

/* ---- resolving the target */

/* A worker accepts a short id, but policies only match full ids. */
static int complete_id(struct txn *txn, struct session_target *session_target, char **id)
{
    scope(task_record_free) State__Task *task = NULL;
    uint64_t seq;
    int r = **id ? table_task_seq_by_short_id(txn, *id, &seq) : TABLE_SEVERAL;

    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r == 0)
        message_set_text(id, mem_string(task->id));
    if (r == TABLE_SEVERAL)
        session_target->problem = mem_format("several tasks begin with \"%s\"", *id);
    return r < 0 ? err_up(r) : 0;
}

static int complete_ids(struct env *env, struct session_target *session_target)
{
    Ask__Question *question = session_target->question;
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = complete_id(txn, session_target, &question->task);
    for (size_t i = 0; i < question->logs->n_tasks && r == 0 && !session_target->problem; i++)
        r = complete_id(txn, session_target, &question->logs->tasks[i]);
    return err_up(r);
}

static int resolve(struct env *env, struct session_target *session_target)
{
    Ask__Question *question = session_target->question;
    scope(text_free) char *worker_id = NULL, *worker = NULL;
    int r = REMOTE_TASKS_NONE;

    if (question->what_case == ASK__QUESTION__WHAT_TOP || remote_is_about_machine(question))
        return 0;
    if (question->what_case == ASK__QUESTION__WHAT_LOGS && question->logs->list &&
        !*question->worker)
        r = remote_tasks(env, question, &session_target->tasks);
    if (r != REMOTE_TASKS_NONE)
        return r < 0 ? err_up(r) : 0;
    r = remote_find(env, question, &worker_id, &worker, &session_target->problem);
    if (r == 0 && question->what_case == ASK__QUESTION__WHAT_LOGS)
        r = complete_ids(env, session_target);
    return r < 0 ? err_up(r) : 0;
}

static int is_exec_enabled(struct env *env, const char *id, bool *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(task_record_free) State__Task *task = NULL;
    uint64_t seq;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = table_task_seq(txn, id, &seq);
    if (r == 0)
        r = table_task(txn, seq, &task);
    *out = r == 0 && task->enable_execute_command;
    return r < 0 ? err_up(r) : 0;
}

/* Policies may forbid enableExecuteCommand, so it is enforced for callers that have policies. */
static int check_enabled(const struct http_exchange *exchange,
                         struct session_target *session_target)
{
    const enum caller_kind kind = exchange->caller.kind;
    const char *task = session_target->question->task;
    bool is_enabled = true;
    int r = 0;

    if (session_target->question->what_case == ASK__QUESTION__WHAT_EXEC &&
        !session_target->problem && (kind == CALLER_USER || kind == CALLER_ROLE))
        r = is_exec_enabled(exchange->api->config.env, task, &is_enabled);
    if (!is_enabled)
        session_target->problem =
            mem_format("task %s was started without enableExecuteCommand, which users and roles "
                       "need: start it again with that option",
                       task);
    return err_up(r);
}

/* ---- the session */

/* Describe the caller for the leader's log. The caller of this function frees the result. */
static char *name_of_caller(const struct http_exchange *exchange)
{
    const struct caller *caller = &exchange->caller;
    char source[INET6_ADDRSTRLEN];

    return mem_format("%s%s%s from %s", *caller->name ? caller->name : "anybody",
                      *caller->session ? "/" : "", caller->session,
                      request_source(exchange->connection, source));
}

static int prepare_proxy(struct http_exchange *exchange,
                         const struct session_target *session_target, struct session_proxy **out)
{
    scope(buffer_fini) struct buffer packed = {0};
    Ask__Frame frame = ASK__FRAME__INIT;

    if (session_target->tasks) {
        frame.body_case = ASK__FRAME__BODY_TASKS;
        frame.tasks = session_target->tasks;
    } else {
        message_set_text(&session_target->question->by, name_of_caller(exchange));
        frame.body_case = ASK__FRAME__BODY_QUESTION;
        frame.question = session_target->question;
    }
    ask__frame__pack(&frame, frame_open(&packed, ask__frame__get_packed_size(&frame)));
    return err_up(
        session_proxy_new(exchange->api->session_proxies,
                          session_target->tasks ? NULL : exchange->api->config.operator_dir,
                          (struct bytes){packed.base, packed.len}, out));
}

/* `headers` ends with CRLF. Takes ownership of `proxy`. A client sends nothing before it has the
 * response, so libmicrohttpd has read no data of the session. */
static enum MHD_Result switch_protocols(struct http_exchange *exchange, struct session_proxy *proxy,
                                        const char *headers)
{
    scope(text_free) char *head =
        mem_format("HTTP/1.1 101 Switching Protocols\r\n"
                   "Connection: Upgrade\r\nx-amzn-RequestId: %s\r\n%s\r\n",
                   exchange->id, headers);

    record_answer(exchange, NULL, NULL);
    answer_count(exchange, MHD_HTTP_SWITCHING_PROTOCOLS);
    exchange->state = EXCHANGE_DETACHED;
    return session_proxy_start(proxy, exchange->connection, head) ? MHD_YES : MHD_NO;
}

static enum MHD_Result answer_failure(struct http_exchange *exchange, int r)
{
    return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
                          "This manager cannot open a session, so " NOTHING_DONE ": %s.",
                          r == -EAGAIN ? "too many are open" : strerror(-r));
}

static bool wants_upgrade(const struct http_exchange *exchange, const char *wanted)
{
    const char *protocol = exchange_header(exchange, MHD_HTTP_HEADER_UPGRADE);

    return exchange->api->config.listen && exchange->api->config.operator_dir && protocol &&
           strcasecmp(protocol, wanted) == 0;
}

static enum MHD_Result open_session(struct http_exchange *exchange,
                                    struct session_target *session_target)
{
    struct session_proxy *proxy = NULL;
    int r = check_enabled(exchange, session_target);

    if (r == 0 && session_target->problem)
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s",
                              session_target->problem);
    if (r == 0)
        r = prepare_proxy(exchange, session_target, &proxy);
    return r < 0 ? answer_failure(exchange, r)
                 : switch_protocols(exchange, proxy, "Upgrade: " ASK_PROTOCOL "\r\n");
}

enum MHD_Result answer_upgrade(struct http_exchange *exchange)
{
    const struct pending_call *pending = exchange->pending;
    scope(opening_fini) struct session_target session_target = {
        .question = session_question(pending->request)};
    scope(problem_free) Command__Problem *refusal = NULL;

    if (!wants_upgrade(exchange, ASK_PROTOCOL))
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                              "%s needs the header \"Upgrade: " ASK_PROTOCOL
                              "\" on the API port. Any proxy in between must forward it.",
                              exchange->operation->name);
    if (resolve(exchange->api->config.env, &session_target) < 0)
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
                              "The state of this manager could not be read.");
    exchange->subject = session_target.question;
    refusal = authorize(exchange, pending->session, pending->request);
    exchange->subject = NULL;
    return refusal ? answer_problem(exchange, refusal) : open_session(exchange, &session_target);
}

/* ---- the WebSocket of ECS ExecuteCommand, which has already authorized it */

/* Return the cluster's settings if the URL has a valid ticket, or NULL. The caller frees them. */
static State__Settings *check_ticket(const struct http_exchange *exchange)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    const char *uri = exchange_uri(exchange);

    if (!text_starts_with(uri, EXECUTE_URI) || read_stale(exchange->api->config.env, &txn) != 0 ||
        table_settings(txn, &settings) != 0 ||
        !execute_ticket_open(settings, uri + strlen(EXECUTE_URI), core_loop_wall_ms(), NULL))
        return NULL;
    return steal(settings);
}

enum MHD_Result answer_websocket(struct http_exchange *exchange)
{
    const char *key = exchange_header(exchange, "Sec-WebSocket-Key");
    scope(settings_record_free) State__Settings *settings = check_ticket(exchange);
    scope(buffer_fini) struct buffer headers = {0};
    char source[INET6_ADDRSTRLEN];
    struct session_proxy *proxy;
    int r;

    if (!settings || !connection_is_private(exchange->connection))
        return answer_http(exchange, MHD_HTTP_FORBIDDEN, "AccessDeniedException",
                           "This needs the streamUrl of a recent ExecuteCommand, over HTTPS.",
                           NULL);
    if (!key || exchange->body_seen || !wants_upgrade(exchange, "websocket"))
        return answer_http(exchange, MHD_HTTP_BAD_REQUEST, "InvalidParameterException",
                           "This is a WebSocket. Any proxy in between must forward Upgrade.", NULL);
    r = session_proxy_new(exchange->api->session_proxies, NULL, (struct bytes){0}, &proxy);
    if (r < 0)
        return answer_failure(exchange, r);
    session_proxy_set_plugin(proxy,
                             plugin_session_new(steal(settings), exchange->api->config.operator_dir,
                                                request_source(exchange->connection, source)));
    buffer_append_text(&headers, "Upgrade: websocket\r\nSec-WebSocket-Accept: ");
    websocket_accept(key, &headers);
    buffer_append_text(&headers, "\r\n");
    return switch_protocols(exchange, proxy, buffer_text(&headers));
}
