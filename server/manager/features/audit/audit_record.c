#include "server/manager/features/audit/audit_record.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/api/cloudtrail/lookup.h"
#include "server/api/cloudtrail/resource_type.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/iam/names.h"
#include "server/api/operation.h"
#include "server/api/redact.h"
#include "server/api/sts/api.h"
#include "server/base/rng.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/system/random_bytes.h"

enum { TEXT_MAX = 1000 }; /* Maximum length of client-supplied strings and error messages. */

struct audit_record *audit_record_new(void)
{
    return mem_new(struct audit_record);
}

void audit_record_free(struct audit_record *record)
{
    if (!record)
        return;
    free(record->account);
    free(record->region);
    free(record->task);
    buffer_fini(&record->identity);
    buffer_fini(&record->request);
    buffer_fini(&record->response);
    buffer_fini(&record->verdicts);
    for (size_t i = 0; i < record->resource_count; i++)
        free(record->resources[i]);
    free(record);
}

/* ---- JSON */

/* Begin a member of the object being printed. `name` must need no escapes. */
static void add_name(struct buffer *out, const char *name)
{
    const size_t len = strlen(name);
    const bool has_comma = out->len == 0 || out->base[out->len - 1] != '{';
    uint8_t *at = buffer_extend(out, has_comma + len + 3);

    if (has_comma)
        *at++ = ',';
    *at++ = '"';
    at = mempcpy(at, name, len);
    *at++ = '"';
    *at = ':';
}

/* Append a member to the object being printed, unless `text` is NULL. */
static void add_text(struct buffer *out, const char *name, const char *text)
{
    scope(text_free) char *cut =
        text && strlen(text) > TEXT_MAX ? mem_format("%.*s...", TEXT_MAX, text) : NULL;

    if (!text)
        return;
    add_name(out, name);
    json_print_text(cut ? cut : text, out);
}

/* In whole seconds, as in CloudTrail. */
static void add_time(struct buffer *out, const char *name, uint64_t ms)
{
    time_t seconds = (time_t)(ms / 1000);
    char text[32];
    struct tm tm;

    strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&seconds, &tm));
    add_text(out, name, text);
}

/* ---- the caller */

/* Add the role of a session. */
static void add_issuer(struct audit_record *record, const State__Settings *settings,
                       const State__Identity *role)
{
    scope(text_free) char *arn = identity_arn(settings, role);
    struct buffer *out = &record->identity;

    buffer_append_text(out, ",\"sessionIssuer\":{");
    add_text(out, "type", "Role");
    add_text(out, "principalId", role->id);
    add_text(out, "arn", arn);
    add_text(out, "accountId", settings->account);
    add_text(out, "userName", role->name);
    buffer_append_text(out, "}");
}

static void add_session(struct audit_record *record, const State__Settings *settings,
                        const struct caller *caller, const State__Identity *user,
                        const Sts__Session *session)
{
    struct buffer *out = &record->identity;

    buffer_append_text(out, ",\"sessionContext\":{\"attributes\":{");
    add_time(out, "creationDate", session->issued_ms);
    add_text(out, "mfaAuthenticated", "false");
    buffer_append_text(out, "}");
    if (caller->kind == CALLER_ROLE && user)
        add_issuer(record, settings, user);
    buffer_append_text(out, "}");
}

static const char *type_of(const struct caller *caller)
{
    return caller->kind == CALLER_ROLE ? "AssumedRole" : *caller->key ? "IAMUser" : "Root";
}

void audit_record_caller(struct audit_record *record, const State__Settings *settings,
                         const struct caller *caller, const char *arn, const State__Identity *user,
                         const Sts__Session *session)
{
    scope(text_free) char *principal =
        caller->kind == CALLER_ROLE ? mem_format("%s:%s", caller->id, caller->session)
        : user                      ? mem_string(user->id)
                                    : mem_string(*caller->key ? caller->key : settings->account);
    struct buffer *out = &record->identity;

    record->account = mem_string(settings->account);
    record->region = mem_string(settings->region);
    record->task = session && session->task ? mem_string(session->task) : NULL;
    buffer_append_text(out, "{");
    if (caller_is_web_identity(caller)) {
        add_text(out, "type", "WebIdentityUser");
        add_text(out, "identityProvider", caller->name);
        buffer_append_text(out, "}");
        return;
    }
    if (caller->kind == CALLER_ANONYMOUS) {
        add_text(out, "type", "AWSAccount");
        add_text(out, "accountId", "ANONYMOUS_PRINCIPAL");
        buffer_append_text(out, "}");
        return;
    }
    add_text(out, "type", type_of(caller));
    add_text(out, "principalId", principal);
    add_text(out, "arn", arn);
    add_text(out, "accountId", settings->account);
    add_text(out, "accessKeyId", *caller->key ? caller->key : NULL);
    if (caller->kind != CALLER_ROLE)
        add_text(out, "userName", *caller->key ? caller->name : "root");
    if (session)
        add_session(record, settings, caller, user, session);
    buffer_append_text(out, "}");
}

/* ---- the request */

static void print_redacted(ProtobufCMessage *message, size_t max_bytes, struct buffer *out)
{
    redact_secrets(message);
    json_print(message, out);
    if (out->len <= max_bytes)
        return;
    buffer_clear(out);
    buffer_append_text(out, "{\"omitted\":true}");
}

static void add_resource(struct audit_record *record, const char *arn)
{
    if (!arn || !*arn || strcmp(arn, "*") == 0 || record->resource_count == RECORD_RESOURCES)
        return;
    for (size_t i = 0; i < record->resource_count; i++)
        if (strcmp(record->resources[i], arn) == 0)
            return;
    record->resources[record->resource_count++] = mem_string(arn);
}

void audit_record_request(struct audit_record *record, ProtobufCMessage *request)
{
    print_redacted(request, RECORD_REQUEST_BYTES, &record->request);
    /* Operator resources have no ARNs. */
    if (strcmp(request->descriptor->package_name, "operator") == 0)
        add_resource(record, access_text_in(request, "name"));
}

static void add_verdict(struct audit_record *record, const struct access_need *need,
                        const struct policy_decision *decision)
{
    struct buffer *out = &record->verdicts;

    if (out->len > RECORD_VERDICT_BYTES)
        return;
    buffer_append_text(out, out->len > 0 ? ",{" : "{");
    add_text(out, "action", need->action);
    add_text(out, "resource", need->resource);
    add_text(out, "effect", decision->verdict == POLICY_ALLOWED ? "Allow" : "Deny");
    if (decision->by) {
        add_text(out, "policy", decision->by->name);
        buffer_append_format(out, ",\"statement\":%zu", decision->statement);
        add_text(out, "sid", decision->sid);
    }
    buffer_append_text(out, "}");
}

void audit_record_need(struct audit_record *record, const struct access_need *need,
                       const struct policy_decision *decision)
{
    add_resource(record, need->resource);
    for (const struct access_need *each = need->alternative; each; each = each->alternative)
        add_resource(record, each->resource);
    if (decision)
        add_verdict(record, need, decision);
}

/* ---- the response */

/* Return whether the field is the message's own ARN: task_arn in a Task, or arn in any message. */
static bool is_own_arn(const ProtobufCMessageDescriptor *type, const char *field)
{
    const char *name = type->short_name;

    if (strcmp(field, "arn") == 0)
        return true;
    for (; *field && *name; field++)
        if (*field != '_' && (*field | 0x20) != (*name++ | 0x20))
            return false;
    return !*name && strcmp(field, "_arn") == 0;
}

static bool is_text(const ProtobufCFieldDescriptor *field)
{
    return field->type == PROTOBUF_C_TYPE_STRING && field->label != PROTOBUF_C_LABEL_REPEATED;
}

/* ECS's policies name a resource that a call will create by a pattern: task-definition/web:*. */
static bool is_placeholder_for(const char *pattern, const char *arn)
{
    return arn_resource_part(pattern, "ecs") && text_ends_with(pattern, "*") &&
           strncmp(pattern, arn, strlen(pattern) - 1) == 0;
}

/* Readers take the first resource as the call's subject, so a new one goes before its pattern. */
static void add_response_resource(struct audit_record *record, const char *arn)
{
    char *subject = record->resource_count > 0 ? record->resources[0] : NULL;

    if (!arn || !subject || !is_placeholder_for(subject, arn)) {
        add_resource(record, arn);
        return;
    }
    record->resources[0] = mem_string(arn);
    add_resource(record, subject);
    free(subject);
}

/* Add the ARN of a resource in a response. */
static void find_arn(struct audit_record *record, const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;

    for (unsigned i = 0; i < type->n_fields; i++)
        if (is_text(&type->fields[i]) && is_own_arn(type, type->fields[i].name))
            add_response_resource(record,
                                  message_const_member(message, char *, type->fields[i].offset));
}

void audit_record_response(struct audit_record *record, ProtobufCMessage *response)
{
    const ProtobufCMessageDescriptor *type = response->descriptor;

    print_redacted(response, RECORD_RESPONSE_BYTES, &record->response);
    find_arn(record, response);
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        bool is_list = field->label == PROTOBUF_C_LABEL_REPEATED;

        if (field->type != PROTOBUF_C_TYPE_MESSAGE || !message_has(response, field))
            continue;
        if (!is_list)
            find_arn(record,
                     message_const_member(response, const ProtobufCMessage *, field->offset));
        for (size_t n = 0;
             is_list && n < message_const_member(response, size_t, field->quantifier_offset); n++)
            find_arn(record, message_const_member(response, const ProtobufCMessage *const *,
                                                  field->offset)[n]);
    }
}

/* ---- the line */

static void add_json(struct buffer *out, const char *name, const struct buffer *json)
{
    add_name(out, name);
    if (json && json->len > 0)
        buffer_append(out, json->base, json->len);
    else
        buffer_append_text(out, "null");
}

static void add_resources(const struct audit_record *record, struct buffer *out)
{
    buffer_append_text(out, ",\"resources\":[");
    for (size_t i = 0; i < record->resource_count; i++) {
        scope(buffer_fini) struct buffer type = {0};

        resource_type_append(record->resources[i], &type);
        buffer_append_text(out, i > 0 ? ",{" : "{");
        add_text(out, "accountId", record->account);
        add_text(out, "type", type.len > 0 ? buffer_text(&type) : NULL);
        add_text(out, "ARN", record->resources[i]);
        buffer_append_text(out, "}");
    }
    buffer_append_text(out, "]");
}

static void add_cais_data(const struct audit_record *record, const struct audit_call *call,
                          struct buffer *out)
{
    buffer_append_text(out, ",\"additionalEventData\":{");
    add_text(out, "manager", call->manager);
    add_text(out, "task", record->task);
    add_text(out, "worker", call->worker);
    if (call->has_uid)
        buffer_append_format(out, ",\"uid\":%u", call->uid);
    if (record->verdicts.len > 0) {
        buffer_append_text(out, ",\"statements\":[");
        buffer_append(out, record->verdicts.base, record->verdicts.len);
        buffer_append_text(out, "]");
    }
    buffer_append_text(out, "}}");
}

void audit_record_print(const struct audit_record *record, const struct audit_call *call,
                        struct buffer *out)
{
    const struct operation *operation = call->operation;
    scope(text_free) char *source = mem_format("%s.amazonaws.com", operation->api->service);
    bool changes = !operation_reads(operation) || operation->upgrades ||
                   operation->request == &ecs__execute_command_request__descriptor;
    char id[EVENT_ID_CHARS + 1];

    event_id_generate(call->now_ms, call->request_id, id);
    buffer_append_format(out, RECORD_HEAD "%s\",\"eventVersion\":\"1.11\"", id);
    add_time(out, "eventTime", call->now_ms);
    add_text(out, "eventSource", source);
    add_text(out, "eventName", operation->name + strlen(operation->api->prefix));
    add_text(out, "awsRegion", record->region);
    add_text(out, "sourceIPAddress", call->source);
    add_text(out, "userAgent", call->agent);
    add_json(out, "userIdentity", &record->identity);
    add_text(out, "errorCode", call->error);
    add_text(out, "errorMessage", call->message);
    add_json(out, "requestParameters", &record->request);
    /* Only the response has the subject of a web identity's token. */
    add_json(out, "responseElements",
             (changes || call->operation->render == render_web_identity) && !call->error
                 ? &record->response
                 : NULL);
    add_text(out, "requestID", call->request_id);
    buffer_append_format(out, ",\"readOnly\":%s", changes ? "false" : "true");
    add_resources(record, out);
    buffer_append_text(out, ",\"eventType\":\"AwsApiCall\",\"managementEvent\":true,"
                            "\"eventCategory\":\"Management\"");
    add_text(out, "recipientAccountId", record->account);
    add_cais_data(record, call, out);
}

/* ---- records without a client */

static void generate_request_id(uint64_t seed, char out[EVENT_ID_CHARS + 1])
{
    struct rng rng;

    (void)random_bytes(&seed, sizeof seed);
    rng_seed(&rng, seed);
    rng_uuid(&rng, out);
}

static void add_reader(struct audit_record *record, const struct secrets_read *read)
{
    struct buffer *out = &record->identity;

    buffer_append_text(out, "{");
    add_text(out, "type", read->role ? "AssumedRole" : "AWSService");
    add_text(out, "invokedBy", TASKS_PRINCIPAL);
    if (read->role) {
        scope(text_free) char *principal = mem_format("%s:%s", read->role->id, read->session);
        scope(text_free) char *arn = mem_format("arn:aws:sts::%s:assumed-role/%s/%s",
                                                record->account, read->role->name, read->session);

        add_text(out, "principalId", principal);
        add_text(out, "arn", arn);
        add_text(out, "accountId", record->account);
        buffer_append_text(out, ",\"sessionContext\":{\"attributes\":{}");
        add_issuer(record, read->settings, read->role);
        buffer_append_text(out, "}");
    }
    buffer_append_text(out, "}");
}

static void add_requested(struct audit_record *record, const struct secrets_read *read,
                          bool are_parameters)
{
    struct buffer *out = &record->request;

    buffer_append_text(out, are_parameters ? "{\"names\":[" : "{\"secretId\":");
    for (size_t i = 0; i < read->count; i++) {
        buffer_append_text(out, i > 0 ? "," : "");
        json_print_text(read->arns[i], out);
        add_resource(record, read->arns[i]);
    }
    buffer_append_text(out, are_parameters ? "]}" : "}");
}

void audit_secrets_print(const struct secrets_read *read, uint64_t now_ms, const char *manager,
                         struct buffer *out)
{
    const bool are_parameters = arn_resource_part(read->arns[0], "ssm") != NULL;
    struct audit_record *record = audit_record_new();
    char request_id[EVENT_ID_CHARS + 1];
    const struct audit_call call = {
        .operation = operation_named(are_parameters ? "AmazonSSM.GetParameters"
                                                    : "secretsmanager.GetSecretValue"),
        .now_ms = now_ms,
        .request_id = request_id,
        .manager = manager,
        .source = TASKS_PRINCIPAL,
        .worker = read->worker,
        .error = read->problem ? "ResourceInitializationError" : NULL,
        .message = read->problem,
    };

    generate_request_id(now_ms, request_id);
    record->account = mem_string(read->settings->account);
    record->region = mem_string(read->settings->region);
    record->task = read->task_arn ? mem_string(read->task_arn) : NULL;
    add_reader(record, read);
    add_requested(record, read, are_parameters);
    audit_record_print(record, &call, out);
    audit_record_free(record);
}

void audit_event_print(const char *name, uint64_t now_ms, const char *manager, const char *detail,
                       struct buffer *out)
{
    char random[EVENT_ID_CHARS + 1], id[EVENT_ID_CHARS + 1];

    generate_request_id(now_ms, random);
    event_id_generate(now_ms, random, id);
    buffer_append_format(out, RECORD_HEAD "%s\",\"eventVersion\":\"1.11\"", id);
    add_time(out, "eventTime", now_ms);
    add_text(out, "eventSource", "cais.amazonaws.com");
    add_text(out, "eventName", name);
    buffer_append_format(out,
                         ",\"userIdentity\":{\"type\":\"AWSService\",\"invokedBy\":"
                         "\"cais.amazonaws.com\"},\"requestParameters\":%s,"
                         "\"responseElements\":null,\"readOnly\":false,\"resources\":[],"
                         "\"eventType\":\"AwsServiceEvent\",\"managementEvent\":true,"
                         "\"eventCategory\":\"Management\",\"additionalEventData\":{",
                         detail);
    add_text(out, "manager", manager);
    buffer_append_text(out, "}}");
}
