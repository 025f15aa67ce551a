#include "server/worker/metadata/metadata_protection.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/system/clock.h"

enum { TIMEOUT_MS = 5000, TIME_BYTES = 40 };

void metadata_protect_fini(struct metadata_protect *protect)
{
    free(protect->task_id);
    free(protect->task_arn);
    *protect = (struct metadata_protect){0};
}

static unsigned put(json_t *body, unsigned status, struct buffer *out)
{
    char *text = json_dumps(body, JSON_COMPACT);

    buffer_append_text(out, text);
    free(text);
    json_decref(body);
    return status;
}

static unsigned put_error(const char *arn, const char *code, const char *message, unsigned status,
                          struct buffer *out)
{
    return put(
        json_pack("{s:{s:s, s:s, s:s}}", "error", "Arn", arn, "Code", code, "Message", message),
        status, out);
}

/* ---- the request */

/* Refuses unknown members. */
static const char *read_body(const struct buffer *body, struct metadata_protect *out)
{
    json_t *json = json_loadb((const char *)body->base, body->len, 0, NULL);
    json_t *enabled = json_object_get(json, "ProtectionEnabled");
    json_t *minutes = json_object_get(json, "ExpiresInMinutes");
    size_t known = (enabled ? 1U : 0U) + (minutes ? 1U : 0U);
    const char *problem = NULL;

    if (!json_is_object(json) || json_object_size(json) != known ||
        (enabled && !json_is_boolean(enabled)) || (minutes && !json_is_integer(minutes)) ||
        json_integer_value(minutes) > INT32_MAX)
        problem = "UpdateTaskProtection: failed to decode request";
    else if (!enabled)
        problem = "Invalid request: does not contain 'ProtectionEnabled' field";
    out->enabled = json_is_true(enabled);
    out->minutes = (int32_t)json_integer_value(minutes);
    if (!problem && minutes && out->minutes <= 0)
        problem = "Invalid request: 'ExpiresInMinutes' must be greater than 0";
    json_decref(json);
    return problem;
}

unsigned metadata_protect_read(const struct metadata_caller *caller, bool change,
                               const struct buffer *body, struct metadata_protect *out,
                               struct buffer *response_body)
{
    struct metadata_protect protect = {.change = change};
    const char *problem = change ? read_body(body, &protect) : NULL;

    if (problem)
        return put_error(caller->spec->assignment->task_arn, "InvalidParameterException", problem,
                         400, response_body);
    protect.task_id = mem_string(caller->spec->task_id);
    protect.task_arn = mem_string(caller->spec->assignment->task_arn);
    *out = protect;
    return 0;
}

/* ---- the response */

static unsigned put_state(const char *arn, uint64_t until_ms, struct buffer *out)
{
    bool enabled = until_ms > clock_wall_ms();
    json_t *state = json_pack("{s:b, s:s}", "ProtectionEnabled", (int)enabled, "TaskArn", arn);
    time_t until_s = (time_t)(until_ms / 1000);
    char text[TIME_BYTES];
    struct tm utc;

    if (enabled) {
        gmtime_r(&until_s, &utc);
        strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &utc);
        json_object_set_new(state, "ExpirationDate", json_string(text));
    }
    return put(json_pack("{s:o}", "protection", state), 200, out);
}

static unsigned put_response(const struct metadata_protect *protect,
                             const Worker__ProtectResponse *response)
{
    const char *arn = protect->task_arn;

    if (*response->code)
        return put_error(arn, response->code, response->message,
                         strcmp(response->code, "ServerException") == 0 ? 500 : 400,
                         protect->response_body);
    if (*response->failure)
        return put(json_pack("{s:{s:s, s:n, s:s}}", "failure", "Arn", arn, "Detail", "Reason",
                             response->failure),
                   200, protect->response_body);
    return put_state(arn, response->until_ms, protect->response_body);
}

static void on_leader_response(void *context, enum grpc_status status, const char *text,
                               struct bytes reply)
{
    struct metadata_protect *protect = context;
    Worker__ProtectResponse *response =
        status == GRPC_OK ? worker__protect_response__unpack(&unpacking, reply.len, reply.base)
                          : NULL;
    unsigned http =
        response ? put_response(protect, response)
                 : put_error(protect->task_arn, "ServerException",
                             *text ? text : grpc_status_name((int)status),
                             status == GRPC_DEADLINE_EXCEEDED ? 504 : 500, protect->response_body);

    if (response)
        worker__protect_response__free_unpacked(response, NULL);
    protect->on_done(protect->context, http);
}

void metadata_protect_send(struct metadata_protect *protect, struct manager_link *link,
                           const Worker__RegisterRequest *identity, struct buffer *response_body,
                           void (*on_done)(void *context, unsigned status), void *context)
{
    Worker__ProtectRequest request = WORKER__PROTECT_REQUEST__INIT;

    protect->response_body = response_body;
    protect->on_done = on_done;
    protect->context = context;
    if (identity) {
        request.worker_id = identity->worker_id;
        request.session = identity->session;
    }
    request.task_id = protect->task_id;
    request.change = protect->change;
    request.enabled = protect->enabled;
    request.minutes = protect->minutes;
    if (!link || !manager_link_grpc_call(link, "/worker.Dispatcher/Protect", &request.base,
                                         TIMEOUT_MS, on_leader_response, protect))
        on_done(context,
                put_error(protect->task_arn, "ServerException",
                          "this worker has no connection to a manager", 500, response_body));
}
