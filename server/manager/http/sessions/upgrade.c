/*
 * Answers a call that opens a session (server/api/operator/sessions.h), once this manager's tables
 * are up to date. First it finds the task that the question means, and then asks policies about
 * that one. The question that goes on is the one that was judged, so no name can come to mean
 * another task on the way.
 */
#include <errno.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/codec/message.h"
#include "server/api/operator/sessions.h"
#include "server/manager/core/visibility.h"
#include "server/manager/http/authorize.h"
#include "server/manager/http/recorded.h"
#include "server/manager/http/request_keys.h"
#include "server/manager/http/sessions/carriers.h"
#include "server/manager/remote/find_task.h"
#include "server/manager/remote/service_tasks.h"
#include "server/net/grpc/frame.h"
#include "server/net/local.h"

struct opening {
    Ask__Question *question;
    Ask__Tasks *tasks; /* The whole answer, if the question is for a service's tasks; or NULL. */
    char *problem;     /* Why it has no answer; or NULL. */
};

static void opening_fini_scoped(struct opening *opening)
{
    message_free((ProtobufCMessage *)opening->question);
    message_free((ProtobufCMessage *)opening->tasks);
    free(opening->problem);
}

/* ---- what is meant */

/* A worker takes the beginning of an id for the whole, while policies know whole ids only. */
static int complete_id(struct txn *txn, struct opening *opening, char **id)
{
    scope(task_record_free) State__Task *task = NULL;
    uint64_t seq;
    int r = **id ? table_task_seq_like(txn, *id, &seq) : TABLE_SEVERAL;

    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r == 0)
        message_set_text(id, mem_string(task->id));
    if (r == TABLE_SEVERAL)
        opening->problem = mem_format("several tasks begin with \"%s\"", *id);
    return r < 0 ? err_up(r) : 0;
}

static int complete_ids(struct env *env, struct opening *opening)
{
    Ask__Question *question = opening->question;
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = complete_id(txn, opening, &question->task);
    for (size_t i = 0; i < question->logs->n_tasks && r == 0 && !opening->problem; i++)
        r = complete_id(txn, opening, &question->logs->tasks[i]);
    return err_up(r);
}

static int resolve(struct env *env, struct opening *opening)
{
    Ask__Question *question = opening->question;
    scope(text_free) char *worker_id = NULL, *worker = NULL;
    int r = ASK_TASKS_NONE;

    if (question->what_case == ASK__QUESTION__WHAT_TOP)
        return 0;
    if (question->what_case == ASK__QUESTION__WHAT_LOGS && question->logs->list &&
        !*question->worker)
        r = ask_tasks(env, question, &opening->tasks);
    if (r != ASK_TASKS_NONE)
        return r < 0 ? err_up(r) : 0;
    r = ask_find(env, question, &worker_id, &worker, &opening->problem);
    if (r == 0 && question->what_case == ASK__QUESTION__WHAT_LOGS)
        r = complete_ids(env, opening);
    return r < 0 ? err_up(r) : 0;
}

static int takes_commands(struct env *env, const char *id, bool *out)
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

/* Policies may forbid enableExecuteCommand, so it counts for callers who have policies. */
static int check_enabled(const struct exchange *exchange, struct opening *opening)
{
    const enum caller_kind kind = exchange->caller.kind;
    const char *task = opening->question->task;
    bool is_enabled = true;
    int r = 0;

    if (opening->question->what_case == ASK__QUESTION__WHAT_EXEC && !opening->problem &&
        (kind == CALLER_USER || kind == CALLER_ROLE))
        r = takes_commands(exchange->api->config.env, task, &is_enabled);
    if (!is_enabled)
        opening->problem = mem_format("task %s was started without enableExecuteCommand, which "
                                      "users and roles need: start it anew with that",
                                      task);
    return err_up(r);
}

/* ---- the session */

/* For the leader's log. Gives. */
static char *name_of_caller(const struct exchange *exchange)
{
    const struct caller *caller = &exchange->caller;
    char source[INET6_ADDRSTRLEN];

    return mem_format("%s%s%s from %s", *caller->name ? caller->name : "anybody",
                      *caller->session ? "/" : "", caller->session,
                      request_source(exchange->connection, source));
}

static int prepare_carrier(struct exchange *exchange, const struct opening *opening)
{
    scope(buffer_fini) struct buffer packed = {0};
    Ask__Frame frame = ASK__FRAME__INIT;

    if (opening->tasks) {
        frame.body_case = ASK__FRAME__BODY_TASKS;
        frame.tasks = opening->tasks;
    } else {
        message_set_text(&opening->question->by, name_of_caller(exchange));
        frame.body_case = ASK__FRAME__BODY_QUESTION;
        frame.question = opening->question;
    }
    ask__frame__pack(&frame, frame_open(&packed, ask__frame__get_packed_size(&frame)));
    return err_up(carrier_new(exchange->api->carriers,
                              opening->tasks ? NULL : exchange->api->config.operator_dir,
                              (struct bytes){packed.base, packed.len}, &exchange->carrier));
}

/* A client sends nothing before it has the answer's head, so there are no early bytes. */
static void upgraded(void *context, struct MHD_Connection *connection, void *held,
                     const char *early, size_t early_len, MHD_socket client,
                     struct MHD_UpgradeResponseHandle *upgrade)
{
    struct exchange *exchange = held;

    (void)context;
    (void)early;
    (void)early_len;
    carrier_start(steal(exchange->carrier), connection, client, upgrade);
}

static enum MHD_Result switch_protocols(struct exchange *exchange)
{
    struct MHD_Response *response = MHD_create_response_for_upgrade(upgraded, NULL);

    mem_must_have(response);
    MHD_add_response_header(response, MHD_HTTP_HEADER_UPGRADE, ASK_PROTOCOL);
    record_answer(exchange, NULL, NULL);
    return answer_with(exchange, MHD_HTTP_SWITCHING_PROTOCOLS, response);
}

static bool wants_upgrade(const struct exchange *exchange)
{
    const char *protocol =
        MHD_lookup_connection_value(exchange->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_UPGRADE);

    return exchange->api->config.listen && exchange->api->config.operator_dir && protocol &&
           strcasecmp(protocol, ASK_PROTOCOL) == 0;
}

static enum MHD_Result open_session(struct exchange *exchange, struct opening *opening)
{
    int r = check_enabled(exchange, opening);

    if (r == 0 && opening->problem)
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s",
                              opening->problem);
    if (r == 0)
        r = prepare_carrier(exchange, opening);
    if (r == 0)
        return switch_protocols(exchange);
    return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
                          "This manager cannot open a session, so " NOTHING_DONE ": %s.",
                          r == -EAGAIN ? "it has too many" : strerror(-r));
}

enum MHD_Result answer_upgrade(struct exchange *exchange)
{
    const struct waiting *waiting = exchange->waiting;
    scope(opening_fini) struct opening opening = {.question = session_question(waiting->request)};
    scope(problem_free) Command__Problem *refusal = NULL;

    if (!wants_upgrade(exchange))
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                              "%s needs the header \"Upgrade: " ASK_PROTOCOL "\", at the API's "
                              "port. A proxy on the way has to pass it on.",
                              exchange->operation->name);
    if (resolve(exchange->api->config.env, &opening) < 0)
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
                              "The state of this manager could not be read.");
    exchange->subject = opening.question;
    refusal = authorize(exchange, waiting->session, waiting->request);
    exchange->subject = NULL;
    return refusal ? answer_problem(exchange, refusal) : open_session(exchange, &opening);
}
