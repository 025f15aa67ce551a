#include "server/manager/http/composed.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/manager/core_loop.h"
#include "server/manager/guard.h"
#include "server/system/log.h"
#include "server/system/random_bytes.h"

enum { STEPS_MAX = 250 }; /* Deleting a service takes one step per revision. */

/* ---- finding the next request */

static int compose(const struct operation *operation, struct render *render, unsigned step,
                   ProtobufCMessage **out_next)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = table_settings(render->txn, &settings);

    if (r > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVER,
                             "This installation has not been bootstrapped yet.");
    render->settings = settings;
    if (r == 0)
        r = operation->compose(render, step, out_next);
    if (r == 0 && *out_next && validate_request(*out_next, &render->problem) != 0)
        r = RENDER_PROBLEM;
    return render_up(r);
}

int composed_next(const struct operation *operation, const ProtobufCMessage *request,
                  const char *user_agent, unsigned step, struct txn *txn,
                  ProtobufCMessage **out_next, Command__Problem **out_problem)
{
    struct render render = {.request = request,
                            .now_ms = core_loop_wall_ms(),
                            .random_fill = random_bytes,
                            .txn = txn,
                            .user_agent = user_agent};
    ProtobufCMessage *next = NULL;
    int r = compose(operation, &render, step, &next);

    if (r == 0) {
        *out_next = next;
        return 0;
    }
    if (r == RENDER_PROBLEM && next)
        composed_translate(operation, operation_of_request(next->descriptor), render.problem);
    message_free(next);
    *out_problem = render.problem;
    return render_up(r);
}

void composed_translate(const struct operation *operation, const struct operation *step,
                        Command__Problem *problem)
{
    if (step->api != operation->api && problem_status(problem->code) < 500 &&
        problem->code != COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE)
        problem->code = COMMAND__ERROR_CODE__ERROR_CLIENT;
}

/* ---- steps */

/* The results of guarded work (guard.h). */
struct next_step {
    const struct http_exchange *exchange;
    int r;
    ProtobufCMessage *next;
    Command__Problem *problem;
};

static void find_next_step(void *context)
{
    struct next_step *next_step = context;
    const struct http_exchange *exchange = next_step->exchange;
    const char *agent = exchange_header(exchange, MHD_HTTP_HEADER_USER_AGENT);
    scope(guard_read_end) struct txn *txn = NULL;

    next_step->r = guard_read(exchange->api->config.env, &txn);
    if (next_step->r == 0)
        next_step->r = composed_next(exchange->operation, exchange->parsed_request, agent,
                                     exchange->steps, txn, &next_step->next, &next_step->problem);
}

static enum MHD_Result submit(struct http_exchange *exchange, const struct operation *operation,
                              ProtobufCMessage *request)
{
    return exchange_submit(exchange, operation, request, false, NULL) ? MHD_YES : MHD_NO;
}

static enum MHD_Result answer_read_failed(struct http_exchange *exchange, int r)
{
    log_error("api.render_failed action=%s error=\"%s\" trace=\"%s\"", exchange->operation->name,
              strerror(-r), err_trace());
    return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
                          "The state of this manager could not be read.");
}

static bool run_step(struct http_exchange *exchange, enum MHD_Result *out)
{
    struct next_step next_step = {.exchange = exchange};

    if (!guard_run(exchange->operation->name, find_next_step, &next_step)) {
        *out = answer_internal_error(exchange);
    } else if (next_step.r < 0) {
        *out = answer_read_failed(exchange, next_step.r);
    } else if (next_step.problem) {
        *out = answer_problem(exchange, next_step.problem);
        problem_free(next_step.problem);
    } else if (!next_step.next) {
        exchange->pending->request = steal(exchange->parsed_request);
        return false;
    } else if (exchange->steps++ == STEPS_MAX) {
        message_free(next_step.next);
        *out = answer_refusal(
            exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
            "This operation needs more steps than one call allows: repeat the call to continue.");
    } else {
        *out = submit(exchange, operation_of_request(next_step.next->descriptor), next_step.next);
    }
    return true;
}

bool composed_continue(struct http_exchange *exchange, enum MHD_Result *out)
{
    struct pending_call *pending = exchange->pending;
    struct call *call = &pending->call;
    Command__Problem *problem = call->result ? call->result->problem : NULL;

    if (problem) {
        composed_translate(exchange->operation, pending->operation, problem);
        *out = answer_problem(exchange, problem);
        return true;
    }
    if (call->write) { /* Whatever the outcome, the tables will show it. */
        *out = submit(exchange, exchange->operation, NULL);
        return true;
    }
    if (call->outcome == CALL_DONE || call->outcome == CALL_STALE)
        return run_step(exchange, out);
    if (exchange->steps > 0)
        call->outcome = CALL_UNKNOWN; /* The operation is partly done. */
    return false;
}
