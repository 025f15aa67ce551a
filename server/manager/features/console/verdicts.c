/*
 * Handles CheckAccess. Each call is parsed, validated and authorized by the same code as a real
 * call on this connection. Nothing is submitted or recorded.
 */

#include "proto/codec/message.h"
#include "server/api/iam/api.h"
#include "server/base/text.h"
#include "server/manager/features/audit/audit_record.h"
#include "server/manager/features/console/console.h"
#include "server/manager/guard.h"
#include "server/manager/http/authorize.h"
#include "server/manager/http/protocol.h"

/* Filled in by guarded work. */
struct parsed_call {
    const struct operation *operation;
    struct http_request http;
    ProtobufCMessage *request;
    Command__Problem *problem;
};

static void parse_call(void *context)
{
    struct parsed_call *parsed_call = context;
    char secret[TOKEN_SECRET_TEXT];

    operation_read(parsed_call->operation, API_JSON, &parsed_call->http, secret,
                   &parsed_call->request, &parsed_call->problem);
}

/* Return why a call of trial->operation would be refused, or NULL. The caller frees the result. */
static Command__Problem *evaluate(struct http_exchange *trial, const Sts__Session *session,
                                  const char *body)
{
    struct parsed_call parsed_call = {.operation = trial->operation,
                                      .http = exchange_request(trial, text_bytes(body)),
                                      .problem = operation_problem(trial, session)};

    if (!parsed_call.problem && trial->operation->upgrades)
        return problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                           "%s opens a session, which is authorized only when it is opened.",
                           trial->operation->name);
    if (!parsed_call.problem && !guard_run(trial->operation->name, parse_call, &parsed_call))
        return problem_new(COMMAND__ERROR_CODE__ERROR_SERVER, "This call could not be read.");
    if (!parsed_call.problem && trial->caller.kind == CALLER_USER)
        iam_default_to_caller(parsed_call.request, trial->caller.name);
    if (!parsed_call.problem)
        parsed_call.problem = authorize(trial, session, parsed_call.request);
    message_free(parsed_call.request);
    audit_record_free(trial->record);
    return parsed_call.problem;
}

static Operator__TrialVerdict *verdict_of(const struct http_exchange *exchange,
                                          const Operator__TrialCall *call)
{
    Operator__TrialVerdict *verdict =
        (Operator__TrialVerdict *)message_new(&operator__trial_verdict__descriptor);
    scope(problem_free) Command__Problem *problem = NULL;
    struct http_exchange trial = *exchange;

    trial.operation = operation_of_target(&exchange->api->targets, call->target, true);
    trial.record = NULL;
    problem = trial.operation
                  ? evaluate(&trial, exchange->pending->session, call->request ? call->request : "")
                  : problem_new(COMMAND__ERROR_CODE__ERROR_UNKNOWN_OPERATION,
                                "This manager has no operation " QUOTED ".", call->target);
    SET(verdict, allowed, !problem);
    verdict->reason = problem ? mem_string(problem->text) : NULL;
    return verdict;
}

enum MHD_Result answer_verdicts(struct http_exchange *exchange)
{
    const Operator__CheckAccessRequest *request = (const void *)exchange->pending->request;
    scope(message_free) ProtobufCMessage *message = message_new(exchange->operation->response);
    Operator__CheckAccessResponse *response = (Operator__CheckAccessResponse *)message;
    struct buffer body = {0};

    response->caller = *exchange->caller.name ? mem_string(exchange->caller.name) : NULL;
    for (size_t i = 0; i < request->n_calls; i++)
        ADD(response, verdicts, verdict_of(exchange, request->calls[i]));
    protocols[exchange->protocol].print(exchange, message, &body);
    return answer_printed(exchange, &body);
}
