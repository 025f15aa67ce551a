#include "server/api/operation.h"

#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/task/secret.h"

/* Return the address of a request's clientToken field, or NULL if it has none. */
static char **token_of(ProtobufCMessage *request)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "client_token");

    return field ? (char **)(void *)((char *)request + field->offset) : NULL;
}

void command_digest(const ProtobufCMessage *request, ProtobufCBinaryData *out)
{
    ProtobufCMessage *copy = message_copy(request);
    char **token = token_of(copy);
    size_t len;
    uint8_t *packed;

    if (token) {
        free(*token);
        *token = NULL;
    }
    len = protobuf_c_message_get_packed_size(copy);
    packed = mem_zeroed(1, len ? len : 1);
    protobuf_c_message_pack(copy, packed);
    protobuf_c_message_free_unpacked(copy, NULL);

    out->len = SHA256_DIGEST_LENGTH;
    out->data = mem_zeroed(1, SHA256_DIGEST_LENGTH);
    SHA256(packed, len, out->data);
    free(packed);
}

/* The first digit is not 0. */
char *new_service_deployment_id(struct rng *rng)
{
    const uint64_t min = 1000000000000000000u;

    return mem_format("ecs-svc/%llu", (unsigned long long)(min + rng_below(rng, 9 * min)));
}

static char *uuid(struct rng *rng)
{
    char text[37];

    rng_uuid(rng, text);
    return mem_string(text);
}

/* Return the field of a body that holds this request type: its `request`, or a oneof field. */
static const ProtobufCFieldDescriptor *request_field_in(const ProtobufCFieldDescriptor *body,
                                                        const ProtobufCMessageDescriptor *request)
{
    const ProtobufCMessageDescriptor *type = body->descriptor;

    for (unsigned i = 0; body->type == PROTOBUF_C_TYPE_MESSAGE && i < type->n_fields; i++)
        if (type->fields[i].descriptor == request &&
            (type->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF ||
             strcmp(type->fields[i].name, "request") == 0))
            return &type->fields[i];
    return NULL;
}

/* Takes ownership of `request`. */
static void set_request(Command__Command *out, ProtobufCMessage *request)
{
    const ProtobufCFieldDescriptor *body = out->base.descriptor->fields, *request_field;
    const ProtobufCMessageDescriptor *type;
    ProtobufCMessage *message;

    while (!(request_field = request_field_in(body, request->descriptor))) {
        body++;
        must(body < out->base.descriptor->fields + out->base.descriptor->n_fields);
    }
    type = body->descriptor;
    message = mem_zeroed(1, type->sizeof_message);
    protobuf_c_message_init(type, message);
    if (request_field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)
        message_member(message, uint32_t, request_field->quantifier_offset) = request_field->id;
    message_member(message, ProtobufCMessage *, request_field->offset) = request;
    message_member(out, ProtobufCMessage *, body->offset) = message;
    out->body_case = (Command__Command__BodyCase)body->id;
}

void command_wrap_request(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    (void)rng;
    set_request(out, message_copy(request));
}

void build_start_task(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    Command__StartTask *body;

    command_wrap_request(out, request, rng);
    body = out->start_task;
    body->n_task_ids = body->request->n_container_instances;
    body->task_ids = mem_new_array(char *, body->n_task_ids);
    for (size_t i = 0; i < body->n_task_ids; i++) {
        char id[33];

        rng_id(rng, id);
        body->task_ids[i] = mem_string(id);
    }
}

void build_create_service(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    command_wrap_request(out, request, rng);
    command_digest(request, &out->create_service->digest);
    out->create_service->deployment_id = new_service_deployment_id(rng);
    out->create_service->event_id = uuid(rng);
}

void build_update_service(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    command_wrap_request(out, request, rng);
    out->update_service->deployment_id = new_service_deployment_id(rng);
    out->update_service->event_id = uuid(rng);
}

void build_delete_service(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    command_wrap_request(out, request, rng);
    out->delete_service->event_id = uuid(rng);
}

void build_create_task_set(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    command_wrap_request(out, request, rng);
    out->create_task_set->deployment_id = new_service_deployment_id(rng);
}

void build_update_cluster_settings(Command__Command *out, const ProtobufCMessage *request,
                                   struct rng *rng)
{
    const Ecs__UpdateClusterSettingsRequest *settings_request =
        (const Ecs__UpdateClusterSettingsRequest *)request;
    Ecs__UpdateClusterRequest update = ECS__UPDATE_CLUSTER_REQUEST__INIT;

    update.cluster = settings_request->cluster;
    update.n_settings = settings_request->n_settings;
    update.settings = settings_request->settings;
    command_wrap_request(out, &update.base, rng);
}

void build_change_secret(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    char suffix[SECRET_SUFFIX_CHARS + 1] = "";

    command_wrap_request(out, request, rng);
    for (size_t i = 0; i < SECRET_SUFFIX_CHARS; i++)
        suffix[i] = alphabet[rng_below(rng, sizeof alphabet - 1)];
    out->change_secret->suffix = mem_string(suffix);
    out->change_secret->version_id = uuid(rng);
}

void build_change_balancing(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    command_wrap_request(out, request, rng);
    out->change_balancing->id = mem_format("%016llx", (unsigned long long)rng_next(rng));
}

void build_scale_service(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    (void)rng;
    out->body_case = COMMAND__COMMAND__BODY_SCALE_SERVICE;
    out->scale_service = (Command__ScaleService *)message_copy(request);
}

void build_report_host(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    (void)rng;
    out->body_case = COMMAND__COMMAND__BODY_REPORT_HOST;
    out->report_host = (Command__ReportHost *)message_copy(request);
}

void build_report_targets(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    (void)rng;
    out->body_case = COMMAND__COMMAND__BODY_REPORT_TARGETS;
    out->report_targets = (Command__ReportTargets *)message_copy(request);
}

Command__Command *command_build(const struct operation *operation, const ProtobufCMessage *request,
                                const struct stamp *stamp)
{
    Command__Command *command = mem_new(Command__Command);

    must(operation->kind == OPERATION_CHANGES);
    must(request->descriptor == operation->request);
    command__command__init(command);
    command->time_ms = stamp->time_ms;
    if (operation->build)
        operation->build(command, request, stamp->rng);
    else
        set_request(command, (ProtobufCMessage *)request); /* Borrowed. */
    return command;
}

void command_release(Command__Command *command, const ProtobufCMessage *request)
{
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(
        command->base.descriptor, (unsigned)command->body_case);
    ProtobufCMessage *body = message_member(command, ProtobufCMessage *, field->offset);
    const ProtobufCFieldDescriptor *request_field = request_field_in(field, request->descriptor);

    if (request_field &&
        message_member(body, const ProtobufCMessage *, request_field->offset) == request)
        message_member(body, ProtobufCMessage *, request_field->offset) = NULL;
    command__command__free_unpacked(command, NULL);
}
