/*
 * Handles an API call from its headers to its response: finds the operation, checks the caller and
 * the request, submits a call to the core, and renders the response from the tables.
 */
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/level/level.h"
#include "proto/limits/consensus.h"
#include "server/api/ec2/foreign_groups.h"
#include "server/api/ecs/definition/pin.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/service/cleared_fields.h"
#include "server/api/elbv2/group/local_targets.h"
#include "server/api/iam/api.h"
#include "server/api/iam/unsupported.h"
#include "server/api/redact.h"
#include "server/api/secretsmanager/api.h"
#include "server/base/err.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/balancing/request_errors.h"
#include "server/manager/features/console/console.h"
#include "server/manager/features/logs/log_service.h"
#include "server/manager/features/oidc/issuers.h"
#include "server/manager/guard.h"
#include "server/manager/http/authorize.h"
#include "server/manager/http/composed.h"
#include "server/manager/http/fanout.h"
#include "server/manager/http/protocol.h"
#include "server/manager/http/unzip.h"
#include "server/migrations/model/exit_codes.h"
#include "server/model/task/empty_lists.h"
#include "server/system/log.h"
#include "server/system/random_bytes.h"

#define JSON_TYPE     "application/x-amz-json-1.1"
#define JSON_1_0_TYPE "application/x-amz-json-1.0"

/* JSON without a Content-Type is tolerated. */
static bool content_type_fits(const struct http_exchange *exchange)
{
    return exchange->protocol != API_JSON || protocol_has_type(exchange, JSON_TYPE) ||
           protocol_has_type(exchange, JSON_1_0_TYPE) ||
           !exchange_header(exchange, MHD_HTTP_HEADER_CONTENT_TYPE);
}

static bool has_encoding(const struct http_exchange *exchange, const char *name)
{
    const char *encoding = exchange_header(exchange, MHD_HTTP_HEADER_CONTENT_ENCODING);

    return strcasecmp(encoding && *encoding ? encoding : "identity", name) == 0;
}

/* The results of authenticating and parsing a request, which is guarded work (guard.h). If that was
 * aborted, they are not touched again. */
struct request_check {
    struct http_exchange *exchange;
    char secret[TOKEN_SECRET_TEXT];
    struct caller caller;
    Sts__Session *session; /* The caller's session, or NULL. */
    bool is_authenticated; /* The caller is authenticated, or need not be. */
    ProtobufCMessage *request;
    Command__Problem *problem;
};

/* ECS treats an empty cluster name like a missing one, as the default cluster; Terraform sends it
 * for a service that names none. */
static void omit_empty_cluster(ProtobufCMessage *request)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "cluster");
    char **cluster;

    if (!field || field->type != PROTOBUF_C_TYPE_STRING ||
        field->label == PROTOBUF_C_LABEL_REPEATED)
        return;
    cluster = &message_member(request, char *, field->offset);
    if (*cluster && !**cluster)
        message_set_text(cluster, NULL);
}

int operation_read(const struct operation *operation, enum api_protocol protocol,
                   const struct http_request *http, char secret[TOKEN_SECRET_TEXT],
                   ProtobufCMessage **out, Command__Problem **out_problem)
{
    scope(message_free) ProtobufCMessage *request = NULL;
    int r;

    if (protocols[protocol].parse(operation, http, &request, out_problem) == JSON_REFUSED)
        return RENDER_PROBLEM;
    omit_empty_cluster(request);
    if (operation->api->locate)
        operation->api->locate(request, http->uri);
    if (operation->prepare && operation->prepare(request, random_bytes, secret) < 0) {
        *out_problem = problem_new(COMMAND__ERROR_CODE__ERROR_SERVER,
                                   "This manager could not get random bytes from the kernel.");
        return RENDER_PROBLEM;
    }
    r = validate_request(request, out_problem);
    if (r == VALIDATE_NO_ID)
        *out = steal(request);
    if (r != 0)
        return RENDER_PROBLEM;
    if (request->descriptor == &ecs__update_service_request__descriptor)
        cleared_fields_mark((Ecs__UpdateServiceRequest *)request);
    if (request->descriptor == &ecs__register_task_definition_request__descriptor)
        exit_codes_store((Ecs__RegisterTaskDefinitionRequest *)request);
    *out = steal(request);
    return 0;
}

static bool wants_stale(const struct http_exchange *exchange)
{
    const char *consistency = exchange_header(exchange, "X-Cais-Consistency");

    return consistency && strcasecmp(consistency, "stale") == 0;
}

/* The problem is a malformed id. If the cluster does not exist, ECS reports that first. */
static void report_cluster_first(struct request_check *request_check)
{
    scope(message_free) ProtobufCMessage *request = steal(request_check->request);
    scope(guard_read_end) struct txn *txn = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    struct render render = {0};
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "cluster");

    if (!field || guard_read(request_check->exchange->api->config.env, &txn) != 0)
        return;
    render.txn = txn;
    if (render_cluster(&render, message_member(request, char *, field->offset), &cluster) !=
        RENDER_PROBLEM)
        return;
    problem_free(request_check->problem);
    request_check->problem = render.problem;
}

/* Decompress a gzip body, at most once. The signature covers the compressed body. */
static Command__Problem *unzip_body(struct http_exchange *exchange)
{
    size_t max_bytes;
    int r;

    if (!has_encoding(exchange, "gzip") || exchange->unzipped.base)
        return NULL;
    max_bytes = protocol_body_max(exchange);
    r = unzip(exchange->content, max_bytes, &exchange->unzipped);
    exchange->content = (struct bytes){exchange->unzipped.base, exchange->unzipped.len};
    if (r == 0)
        return NULL;
    if (r == UNZIP_TOO_LARGE)
        return problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION,
                           "A request must be at most %zu MiB after decompression.",
                           max_bytes >> 20);
    return problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION,
                       "Content-Encoding is gzip, but the body is not valid gzip.");
}

/* A form must be decompressed to find its operation. Other bodies are decompressed only after
 * authentication. */
static Command__Problem *find_content(struct http_exchange *exchange)
{
    const char *query = strchr(exchange_uri(exchange), '?');

    exchange->content = (struct bytes){exchange->body.base, exchange->body.len};
    if (exchange_is_link(exchange))
        exchange->content = text_bytes(query + 1);
    return protocol_is_form(exchange->protocol) ? unzip_body(exchange) : NULL;
}

/* Return whether the caller was refused despite a valid key and signature, as with a read-only
 * key. */
static bool is_authenticated_refusal(const Command__Problem *problem, const struct caller *caller)
{
    return problem->code == COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED && *caller->key;
}

static void authenticate(void *context)
{
    struct request_check *request_check = context;

    request_check->problem = caller_problem(request_check->exchange, &request_check->caller,
                                            &request_check->session, NULL);
    request_check->is_authenticated =
        !request_check->problem ||
        is_authenticated_refusal(request_check->problem, &request_check->caller);
}

static void parse(void *context)
{
    struct request_check *request_check = context;
    struct http_exchange *exchange = request_check->exchange;
    struct http_request request;

    if (!request_check->problem)
        request_check->problem = unzip_body(exchange);
    request = exchange_request(exchange, exchange->content);
    if (!request_check->problem)
        operation_read(exchange->operation, exchange->protocol, &request, request_check->secret,
                       &request_check->request, &request_check->problem);
    if (request_check->problem && request_check->request)
        report_cluster_first(request_check);
    else if (request_check->request && request_check->caller.kind == CALLER_USER)
        iam_default_to_caller(request_check->request, request_check->caller.name);
    if (!request_check->problem && request_check->request)
        request_check->problem =
            unsupported_policy_problem(exchange->operation, request_check->request);
    if (!request_check->problem && request_check->request && !exchange->api->config.lab_panel)
        request_check->problem = foreign_group_problem(request_check->request)
                                     ?: local_target_problem(request_check->request);
    if (request_check->request &&
        request_check->request->descriptor == &ecs__register_task_definition_request__descriptor)
        empty_lists_record((Ecs__RegisterTaskDefinitionRequest *)request_check->request);
    if (request_check->request && exchange->operation->api->set_caller)
        exchange->operation->api->set_caller(request_check->request, &request_check->caller);
}

enum MHD_Result answer_internal_error(struct http_exchange *exchange)
{
    return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
                          "An internal error kept this manager from responding: see answer.failed "
                          "in its log for the location.");
}

static enum MHD_Result answer_too_large(struct http_exchange *exchange)
{
    scope(text_free) char *text =
        mem_format("A request must be at most %zu MiB.", protocol_body_max(exchange) >> 20);

    return answer_http(exchange, MHD_HTTP_CONTENT_TOO_LARGE, "RequestEntityTooLargeException", text,
                       NULL);
}

static enum MHD_Result answer_throttled(struct http_exchange *exchange)
{
    return answer_http(exchange, MHD_HTTP_BAD_REQUEST, "ThrottlingException", "Rate exceeded",
                       NULL);
}

/* Takes ownership of `request`. If its task definition is missing here or not pinned, apply might
 * find one whose roles were never checked. Such a request waits for a linearizable read, and then
 * for authorize_again(). */
static enum MHD_Result submit(struct http_exchange *exchange, ProtobufCMessage *request,
                              const char *secret)
{
    bool is_held = exchange->operation->compose || exchange->lacks_definition;

    exchange->parsed_request = is_held ? steal(request) : NULL;
    return exchange_submit(exchange, exchange->operation, request,
                           !is_held && wants_stale(exchange), secret)
               ? MHD_YES
               : MHD_NO; /* MHD_NO when shutting down. */
}

static int pin_definition(struct http_exchange *exchange)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(exchange->api->config.env, &txn);

    if (r == 0 && exchange->operation->pin)
        return err_up(exchange->operation->pin(txn, exchange->parsed_request));
    return err_up(r < 0 ? r : definition_pin(txn, exchange->parsed_request));
}

static enum MHD_Result authorize_again(struct http_exchange *exchange)
{
    scope(problem_free) Command__Problem *problem = NULL;

    if (pin_definition(exchange) < 0)
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
                              "The state of this manager could not be read.");
    exchange->session = steal(exchange->pending->session);
    problem = authorize(exchange, exchange->session, exchange->parsed_request);
    if (!problem && exchange->lacks_definition)
        problem = problem_new(COMMAND__ERROR_CODE__ERROR_CLIENT, "TaskDefinition not found.");
    return problem ? answer_problem(exchange, problem)
                   : submit(exchange, steal(exchange->parsed_request), NULL);
}

/* This reads the files that an UpdateSettings names, so the caller must have been authorized. */
static Command__Problem *check_settings(const struct api_config *config,
                                        const ProtobufCMessage *request)
{
    scope(text_free) char *error = NULL;

    if (config->check_settings && request &&
        request->descriptor == &operator__update_settings_request__descriptor)
        error = config->check_settings(config->check_context, (const void *)request);
    return error ? problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                               "manager %s cannot use this: %s", config->name, error)
                 : NULL;
}

/* The token alone identifies the caller, even if the request is signed. This takes a lock, so it is
 * not part of the guarded work. */
static void authenticate_web_identity(struct request_check *check)
{
    const Sts__AssumeRoleWithWebIdentityRequest *request = (const void *)check->request;

    if (check->exchange->operation->request !=
        &sts__assume_role_with_web_identity_request__descriptor)
        return;
    session_free(steal(check->session));
    check->caller = (struct caller){.kind = CALLER_ANONYMOUS};
    if (!check->problem)
        check->problem = oidc_issuers_verify(check->exchange->settings->issuers,
                                             request->web_identity_token, check->caller.name);
    check->is_authenticated = !check->problem;
}

static enum MHD_Result parse_and_submit(struct request_check *check)
{
    struct http_exchange *exchange = check->exchange;
    enum MHD_Result result;

    if (!guard_run(exchange->operation->name, parse, check))
        return answer_internal_error(exchange);
    authenticate_web_identity(check);
    exchange->caller = check->caller;
    if (check->is_authenticated)
        region_log_mismatch(exchange);
    if (check->problem && check->is_authenticated)
        record_refused(exchange, check->session);
    /* answer_upgrade() authorizes those. */
    else if (!check->problem && !exchange->operation->upgrades)
        check->problem = authorize(exchange, check->session, check->request);
    if (!check->problem)
        check->problem = check_settings(&exchange->api->config, check->request);
    exchange->session = check->session;
    if (check->problem) {
        scope(problem_free) Command__Problem *problem = check->problem;

        exchange->parsed_request = steal(check->request); /* For the audit record. */
        explicit_bzero(check->secret, sizeof check->secret);
        return answer_problem(exchange, problem);
    }
    result = submit(exchange, check->request, check->secret);
    explicit_bzero(check->secret, sizeof check->secret);
    return result;
}

/* Without a leader the caller's budget is used up because nothing completes. That is no overload,
 * so the request goes on, and the core reports the cause. */
static enum MHD_Result proceed(struct http_exchange *exchange, enum claim_state claim)
{
    const struct core_handle *handle = &exchange->api->config.handle;
    struct core_status status = {0};

    if (claim == CLAIM_WAITING)
        return MHD_YES;
    if (claim == CLAIM_REFUSED)
        handle->status(handle->core, &status);
    if (claim == CLAIM_REFUSED && (status.leader || operation_fans_out(exchange->operation)))
        return answer_throttled(exchange);
    return parse_and_submit(&(struct request_check){.exchange = exchange,
                                                    .caller = exchange->caller,
                                                    .session = steal(exchange->session),
                                                    .is_authenticated = true});
}

static enum MHD_Result begin(struct http_exchange *exchange)
{
    struct request_check check = {.exchange = exchange};
    scope(problem_free) Command__Problem *unreadable = NULL;

    if (!protocol_body_fits(exchange))
        return answer_too_large(exchange);
    if (exchange->throttled)
        return answer_throttled(exchange);
    if (!has_encoding(exchange, "identity") && !has_encoding(exchange, "gzip"))
        return answer_http(exchange, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, "SerializationException",
                           "Content-Encoding must be gzip or omitted.", NULL);
    unreadable = find_content(exchange);
    if (unreadable)
        return answer_problem(exchange, unreadable);
    exchange->operation = protocol_operation(exchange);
    if (!exchange->operation)
        return answer_unserved(exchange);
    if (!exchange_admit_call(exchange))
        return answer_quarantined(exchange);
    if (!content_type_fits(exchange))
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_UNKNOWN_OPERATION,
                              "The requested operation is not recognized by the service: "
                              "Content-Type has to be " JSON_TYPE ".");
    if (!guard_run(exchange->operation->name, authenticate, &check))
        return answer_internal_error(exchange);
    if (check.problem)
        return parse_and_submit(&check);
    exchange->caller = check.caller;
    exchange->session = check.session;
    return proceed(exchange, share_claim(exchange, has_encoding(exchange, "gzip") &&
                                                       !exchange->unzipped.base));
}

/* Free the decompressed body now, not after a wait, or after a slow client has read its response.
 */
static enum MHD_Result drop_content(struct http_exchange *exchange, enum MHD_Result result)
{
    buffer_fini(&exchange->unzipped);
    exchange->content = (struct bytes){0};
    return result;
}

enum MHD_Result exchange_begin(struct http_exchange *exchange)
{
    return drop_content(exchange, begin(exchange));
}

enum MHD_Result exchange_continue(struct http_exchange *exchange)
{
    problem_free(find_content(exchange)); /* It has succeeded before. */
    return drop_content(exchange, proceed(exchange, exchange->claim.state));
}

/* ---- the response */

static int render_in(struct render *render, const struct operation *operation)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = table_settings(render->txn, &settings);

    if (r == TABLE_ABSENT)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVER,
                             "This installation has not been bootstrapped yet.");
    if (r < 0)
        return err_up(r);
    render->settings = settings;
    r = operation->render(render);
    message_free(render->cached);
    return r < 0 ? err_up(r) : r;
}

/* The data that a response is rendered from. */
struct render_input {
    struct pending_call *pending;
    const Command__CommandResult *result; /* Set for a write. */
    struct txn *txn;
    const struct manager_part *parts; /* Set for an operation that fans out to all managers. */
    size_t part_count;
    const Operator__RequestErrors *request_errors;
    const struct log_sizes *log_sizes;
};

static void render_from(struct pending_call *pending, const struct render_input *from)
{
    struct render render = {.request = pending->request,
                            .result = from->result,
                            .parts = from->parts,
                            .part_count = from->part_count,
                            .request_errors = from->request_errors,
                            .log_sizes = from->log_sizes,
                            .caller = &pending->caller,
                            .session = pending->session,
                            .registry = pending->registry,
                            .backups = pending->backups,
                            .origin = pending->origin,
                            .secret = pending->secret,
                            .now_ms = core_loop_wall_ms(),
                            .random_fill = random_bytes,
                            .txn = from->txn};

    pending->response = message_new(pending->operation->response);
    render.response = pending->response;
    pending->rendered = render_in(&render, pending->operation);
    pending->problem = render.problem;
    if (pending->rendered < 0)
        log_error("api.render_failed action=%s error=\"%s\" trace=\"%s\"", pending->operation->name,
                  strerror(-pending->rendered), err_trace());
}

static void collect(void *context)
{
    const struct render_input *render_input = context;

    render_from(render_input->pending, render_input);
}

/* Guarded work was aborted. Abandon its results, which may be half built or already freed. */
static void discard_results(struct pending_call *pending)
{
    pending->response = NULL;
    pending->problem = NULL;
    pending->rendered = RENDER_ABORTED;
}

void pending_call_collect(struct call *call, const Command__CommandResult *result, struct txn *txn)
{
    struct render_input render_input = {
        .pending = list_entry(call, struct pending_call, call), .result = result, .txn = txn};

    quarantine_enter(&render_input.pending->fingerprint);
    if (!guard_run(call->operation->name, collect, &render_input))
        discard_results(render_input.pending);
    quarantine_leave();
}

/* Render a read. The transaction ends before anything is printed or sent. */
static void render_from_tables(const struct api *api, struct pending_call *pending,
                               const Operator__RequestErrors *request_errors,
                               const struct log_sizes *log_sizes)
{
    scope(guard_read_end) struct txn *txn = NULL;
    struct manager_part parts[LIMIT_MANAGERS];
    size_t count = fanout_responses(pending, parts);
    int r = guard_read(api->config.env, &txn);

    if (r == 0)
        render_from(pending, &(struct render_input){.txn = txn,
                                                    .parts = parts,
                                                    .part_count = count,
                                                    .request_errors = request_errors,
                                                    .log_sizes = log_sizes});
    else
        pending->rendered = r;
    fanout_responses_free(parts, count);
}

struct response_output {
    const struct http_exchange *exchange;
    Operator__RequestErrors *request_errors; /* A copy, because guarded code takes no lock. */
    struct log_sizes *log_sizes;             /* The same. */
    struct buffer body;
};

static void render_output(void *context)
{
    struct response_output *response_output = context;
    struct pending_call *pending = response_output->exchange->pending;

    if (!pending->call.write || pending->operation->renders_as_read)
        render_from_tables(response_output->exchange->api, pending, response_output->request_errors,
                           response_output->log_sizes);
    if (pending->rendered == 0 && pending->operation->complete)
        pending->operation->complete(pending->request, pending->response);
    if (pending->rendered == 0 && pending->caller.read_only)
        redact_configuration(pending->response);
}

static void print_output(void *context)
{
    struct response_output *response_output = context;
    const struct http_exchange *exchange = response_output->exchange;

    protocols[exchange->protocol].print(exchange, exchange->pending->response,
                                        &response_output->body);
}

static bool reports_conditions(const struct operation *operation)
{
    return operation->request == &operator__get_overview_request__descriptor ||
           operation->request == &operator__list_service_conditions_request__descriptor;
}

static enum MHD_Result answer_rendered(struct http_exchange *exchange)
{
    struct response_output response_output = {.exchange = exchange};
    struct pending_call *pending = exchange->pending;
    const bool reads = operation_reads(pending->operation);
    const uint64_t began_us = reads ? share_begin_render() : 0;

    if (reports_conditions(pending->operation))
        response_output.request_errors = request_errors_copy(exchange->api->config.request_errors);
    if (pending->operation->request == &logs__describe_log_groups_request__descriptor)
        response_output.log_sizes = log_service_sizes(exchange->api->config.logs);
    if (!guard_run(exchange->operation->name, render_output, &response_output))
        discard_results(pending);
    if (pending->rendered == 0) /* This takes a lock, so it is not guarded as a whole. */
        authorize_output(exchange, pending->response);
    if (pending->rendered == 0 &&
        !guard_run(exchange->operation->name, print_output, &response_output))
        discard_results(pending);
    if (reads)
        share_count_render(exchange, began_us);
    message_free((ProtobufCMessage *)response_output.request_errors);
    log_sizes_free(response_output.log_sizes);
    if (pending->rendered == RENDER_ABORTED)
        return answer_internal_error(exchange);
    if (pending->rendered == RENDER_PROBLEM)
        return answer_problem(exchange, pending->problem);
    if (pending->rendered < 0)
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
                              "The state of this manager could not be read.");
    return answer_printed(exchange, &response_output.body);
}

/* A policy may deny by the tags or container of a task that this manager did not know yet. */
static enum MHD_Result authorize_and_render(struct http_exchange *exchange)
{
    scope(problem_free) Command__Problem *refusal =
        authorize(exchange, exchange->pending->session, exchange->pending->request);

    return refusal ? answer_problem(exchange, refusal) : answer_rendered(exchange);
}

static enum MHD_Result answer_unavailable(struct http_exchange *exchange)
{
    const struct core_handle *handle = &exchange->api->config.handle;
    struct core_status status;

    handle->status(handle->core, &status);
    return answer_refusal(
        exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
        status.upgrading
            ? LEVEL_UPGRADING ": " NOTHING_DONE ". If that lasts, see docs/guides/upgrades.md."
            : "No leader is known to this manager, or it has no majority: " NOTHING_DONE
              ". Try again.");
}

enum MHD_Result exchange_finish(struct http_exchange *exchange)
{
    const struct call *call = &exchange->pending->call;
    enum MHD_Result result;

    if (exchange->lacks_definition && call->outcome == CALL_DONE)
        return authorize_again(exchange);
    if (exchange->operation->compose && composed_continue(exchange, &result))
        return result;
    switch (call->outcome) {
    case CALL_NO_LEADER:
        return answer_unavailable(exchange);
    case CALL_UNKNOWN:
        return answer_refusal(
            exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
            "Leadership was lost or the request timed out: this may or may not have been done.");
    case CALL_THROTTLED:
        return answer_throttled(exchange);
    case CALL_DONE:
    case CALL_STALE:
        break;
    }
    if (call->result && call->result->problem)
        return answer_problem(exchange, call->result->problem);
    if (exchange->operation->upgrades)
        return answer_upgrade(exchange);
    if (exchange->operation->request == &ecs__execute_command_request__descriptor)
        return authorize_and_render(exchange);
    if (exchange->operation->request == &operator__check_access_request__descriptor)
        return answer_verdicts(exchange);
    if (exchange->operation->request == &operator__get_task_output_request__descriptor)
        return answer_task_output(exchange);
    if (!exchange->operation->render)
        return answer_backup(exchange);
    return answer_rendered(exchange);
}
