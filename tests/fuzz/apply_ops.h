/*
 * Generates commands from bytes, for fuzzing apply and for its long random test. Any command body
 * is filled in from its descriptor. Fields with known names get values that often fit together (two
 * clusters, three workers, ten tasks), so that command sequences reach interesting states.
 */
#pragma once

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/command.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "tests/unit/cluster_settings.h"

struct source {
    const uint8_t *at;
    size_t left;
    uint64_t service_seq; /* The last one generated. */
};

static inline uint8_t source_byte(struct source *source)
{
    if (source->left == 0)
        return 0;
    source->left--;
    return *source->at++;
}

/* ---- values */

static inline bool name_has(const char *name, const char *part)
{
    return strstr(name, part) != NULL;
}

/* Return one of a few Elastic Load Balancing identifiers, or NULL if field `name` is not such a
 * field. */
static inline char *ops_balancing_text(const char *name, uint8_t byte)
{
    static const char before[] = "arn:aws:elasticloadbalancing:us-east-1:000000000000:";
    unsigned one = byte % 2, other = byte / 2 % 2;

    if (strcmp(name, "id") == 0 && byte >= 192 && byte < 224)
        return mem_format("%016x", one);
    if (strcmp(name, "load_balancer_arn") == 0)
        return mem_format("%sloadbalancer/app/web/%016x", before, one);
    if (strcmp(name, "target_group_arn") == 0)
        return mem_format("%stargetgroup/web/%016x", before, one);
    if (strcmp(name, "listener_arn") == 0)
        return mem_format("%slistener/app/web/%016x/%016x", before, one, other);
    if (strcmp(name, "rule_arn") == 0)
        return mem_format("%slistener-rule/app/web/%016x/%016x/%016x", before, one, other, one);
    return strcmp(name, "protocol") == 0 ? mem_string(byte % 4 ? "HTTP" : "TCP") : NULL;
}

static inline char *ops_text(struct source *source, const char *name)
{
    static const char *const clusters[] = {"default", "default", "default", "blue"};
    static const char *const definitions[] = {"web", "web:1", "api", "api:2"};
    static const char *const any[] = {"web", "", "default", "x", ".5 vCPU", "token", "a b", "."};
    static const char *const resources[] = {
        "cluster/default", "service/default/web", "task-definition/web:1",
        "container-instance/default/00000000000000000000000000000001"};
    uint8_t byte = source_byte(source);
    char *found;

    if (byte == 255)
        return mem_format("%0600d", 7); /* Longer than any name or key. */
    found = ops_balancing_text(name, byte);
    if (found)
        return found;
    if (strcmp(name, "resource_arn") == 0)
        return mem_format("arn:aws:ecs:us-east-1:000000000000:%s", resources[byte % 4]);
    if (strcmp(name, "resource_id") == 0)
        return mem_string(byte % 4 ? "service/default/web" : "service/default/api");
    if (strcmp(name, "secret") == 0) /* An access key's secret. The next case generates its id. */
        return mem_format("%040d", byte % 4);
    if (strcmp(name, "id") == 0 && byte >= 224)
        return mem_format("%020d", byte % 4);
    if (name_has(name, "task_id") || strcmp(name, "id") == 0 || strcmp(name, "task") == 0)
        return mem_format("%032x", byte % 24u);
    if (strcmp(name, "cluster") == 0 || strcmp(name, "cluster_name") == 0)
        return mem_string(clusters[byte % 4]);
    if (strcmp(name, "family") == 0)
        return mem_string(definitions[byte % 2 * 2]);
    if (strcmp(name, "task_definition") == 0)
        return mem_string(definitions[byte % 4]);
    if (strcmp(name, "cpu") == 0 || strcmp(name, "memory") == 0)
        return mem_string(byte % 2 ? "256" : "64");
    if (name_has(name, "service"))
        return mem_string(byte % 2 ? "web" : "api");
    if (strcmp(name, "suffix") == 0)
        return mem_string("AbCdEf"); /* A secret's suffix; any other length is refused. */
    if (name_has(name, "deployment_id"))
        return mem_string("ecs-svc/1000000000000000001");
    return mem_string(any[byte % 8]);
}

static inline uint64_t ops_number(struct source *source, const char *name)
{
    uint8_t byte = source_byte(source);

    if (byte == 255)
        return UINT64_MAX - source_byte(source);
    if (name_has(name, "session"))
        return byte % 16 ? 1 : 2;
    if (name_has(name, "task_seq"))
        return byte % 24;
    if (strcmp(name, "deployment_seq") == 0 && byte % 4)
        return source->service_seq; /* They are equal until a service has a second deployment. */
    if (strcmp(name, "service_seq") == 0)
        return source->service_seq = byte % 16 ? 1 + byte % 2 : byte / 16;
    if (name_has(name, "worker_seq"))
        return byte % 16 ? 1 + byte % 3 : byte / 16;
    if (name_has(name, "seq") || name_has(name, "revision"))
        return byte % 4;
    if (name_has(name, "_ms"))
        return byte * UINT64_C(2000);
    if (strcmp(name, "cpu") == 0 || name_has(name, "memory"))
        return byte * UINT64_C(16);
    return byte;
}

/* ---- messages */

static inline ProtobufCMessage *ops_message(struct source *source,
                                            const ProtobufCMessageDescriptor *type, int depth);

static inline size_t ops_size(const ProtobufCFieldDescriptor *field)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_MESSAGE:
        return sizeof(void *);
    case PROTOBUF_C_TYPE_BYTES:
        return sizeof(ProtobufCBinaryData);
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_DOUBLE:
        return 8;
    case PROTOBUF_C_TYPE_BOOL:
        return sizeof(protobuf_c_boolean);
    default:
        return 4;
    }
}

static inline void ops_value(struct source *source, const ProtobufCFieldDescriptor *field,
                             int depth, void *out)
{
    uint64_t number;
    uint32_t half;

    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        *(char **)out = ops_text(source, field->name);
        break;
    case PROTOBUF_C_TYPE_MESSAGE:
        *(ProtobufCMessage **)out = ops_message(source, field->descriptor, depth + 1);
        break;
    case PROTOBUF_C_TYPE_BYTES:
        /* A secret's digest must have the length of SHA-256; any other is refused. */
        half = name_has(field->name, "secret") ? 32 : 1;
        *(ProtobufCBinaryData *)out = (ProtobufCBinaryData){half, mem_zeroed(1, half)};
        ((ProtobufCBinaryData *)out)->data[0] = source_byte(source) % 4;
        break;
    case PROTOBUF_C_TYPE_BOOL:
        *(protobuf_c_boolean *)out = source_byte(source) % 2;
        break;
    case PROTOBUF_C_TYPE_ENUM:
        half = source_byte(source) % 9;
        memcpy(out, &half, 4);
        break;
    default:
        number = ops_number(source, field->name);
        half = (uint32_t)number;
        memcpy(out, ops_size(field) == 8 ? (void *)&number : (void *)&half, ops_size(field));
    }
}

static inline void ops_list(struct source *source, const ProtobufCFieldDescriptor *field, int depth,
                            ProtobufCMessage *message)
{
    uint8_t byte = source_byte(source);
    size_t count = strcmp(field->name, "sessions") == 0 && byte % 4 ? 0 : byte % 5;
    size_t size = ops_size(field);
    uint8_t *items = count ? mem_zeroed(count, size) : NULL;

    for (size_t i = 0; i < count; i++)
        ops_value(source, field, depth, items + i * size);
    message_member(message, size_t, field->quantifier_offset) = count;
    message_member(message, void *, field->offset) = items;
}

/* Maybe set a field of a oneof. */
static inline void ops_choice(struct source *source, const ProtobufCFieldDescriptor *field,
                              int depth, ProtobufCMessage *message)
{
    uint32_t *chosen = &message_member(message, uint32_t, field->quantifier_offset);

    if (*chosen != 0 || source_byte(source) % 4 != 0)
        return;
    *chosen = field->id;
    ops_value(source, field, depth, (char *)message + field->offset);
}

static inline void ops_field(struct source *source, const ProtobufCFieldDescriptor *field,
                             int depth, ProtobufCMessage *message)
{
    bool message_type = field->type == PROTOBUF_C_TYPE_MESSAGE;

    if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
        ops_choice(source, field, depth, message);
        return;
    }
    if (message_type && depth > 4)
        return;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        ops_list(source, field, depth, message);
        return;
    }
    if (message_type && strcmp(field->name, "member") == 0 && source_byte(source) % 16)
        return; /* Only a service with members accepts it. */
    /* The command's own fields are nearly always set, and nested ones half of the time. */
    if (source_byte(source) % (depth <= 2 ? 16 : 2) == 1)
        return;
    if (field->quantifier_offset && field->label == PROTOBUF_C_LABEL_OPTIONAL && !message_type &&
        field->type != PROTOBUF_C_TYPE_STRING)
        message_member(message, protobuf_c_boolean, field->quantifier_offset) = true;
    ops_value(source, field, depth, (char *)message + field->offset);
}

static inline ProtobufCMessage *ops_message(struct source *source,
                                            const ProtobufCMessageDescriptor *type, int depth)
{
    ProtobufCMessage *message = mem_zeroed(1, type->sizeof_message);

    protobuf_c_message_init(type, message);
    for (unsigned i = 0; i < type->n_fields && source->left > 0; i++)
        ops_field(source, &type->fields[i], depth, message);
    return message;
}

/* ---- commands */

static inline void ops_pack(Command__Command *command, struct buffer *out)
{
    buffer_clear(out);
    command__command__pack(command, buffer_extend(out, command__command__get_packed_size(command)));
}

static inline void ops_setup_definition(const char *family, int host_port, struct buffer *out)
{
    Ecs__PortMapping mapping = ECS__PORT_MAPPING__INIT, *mappings[] = {&mapping};
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Command__RegisterTaskDefinition body = COMMAND__REGISTER_TASK_DEFINITION__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    mapping.has_container_port = mapping.has_host_port = true;
    mapping.container_port = mapping.host_port = host_port;
    container.name = "main";
    container.has_memory = true;
    container.memory = 64;
    container.port_mappings = mappings;
    container.n_port_mappings = host_port ? 1 : 0;
    request.family = (char *)family;
    request.container_definitions = containers;
    request.n_container_definitions = 1;
    body.request = &request;
    command.body_case = COMMAND__COMMAND__BODY_REGISTER_TASK_DEFINITION;
    command.register_task_definition = &body;
    ops_pack(&command, out);
}

static inline void ops_setup_worker(unsigned number, struct buffer *out)
{
    Command__RegisterWorker body = COMMAND__REGISTER_WORKER__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    char id[33];

    snprintf(id, sizeof id, "%032x", number);
    body.id = id;
    body.session = 1;
    body.cpu = body.memory = 512;
    command.body_case = COMMAND__COMMAND__BODY_REGISTER_WORKER;
    command.register_worker = &body;
    ops_pack(&command, out);
}

static inline void ops_setup_service(const char *name, struct buffer *out)
{
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    request.service_name = request.task_definition = (char *)name;
    request.has_desired_count = true;
    request.desired_count = 3;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000001";
    command.body_case = COMMAND__COMMAND__BODY_CREATE_SERVICE;
    command.create_service = &body;
    ops_pack(&command, out);
}

static inline void ops_bootstrap(uint32_t level, struct buffer *out)
{
    State__Settings settings = settings_at(level);
    Command__Bootstrap body = COMMAND__BOOTSTRAP__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    body.settings = &settings;
    command.body_case = COMMAND__COMMAND__BODY_BOOTSTRAP;
    command.bootstrap = &body;
    ops_pack(&command, out);
}

enum { OPS_SETUP = 8 };

/* Pack one of the setup commands that start every history: the settings, workers 1 to 3 in
 * "default", services web and api. */
static inline void ops_setup(unsigned step, struct buffer *out)
{
    if (step == 0)
        ops_bootstrap(CURRENT_LEVEL, out);
    else if (step <= 3)
        ops_setup_worker(step, out);
    else if (step <= 5)
        ops_setup_definition(step == 4 ? "web" : "api", step == 4 ? 0 : 8080, out);
    else
        ops_setup_service(step == 6 ? "web" : "api", out);
}

/* Choose a command body. `weights` is in field order and favours task commands. Among the later
 * fields, secrets, parameters and scaling are favoured, and occasionally any field is chosen. */
static inline const ProtobufCFieldDescriptor *ops_body(struct source *source)
{
    static const char *const later[] = {"change_secret",  "change_secret",    "change_secret",
                                        "change_secret",  "change_parameter", "change_parameter",
                                        "change_scaling", "change_balancing", "change_discovery",
                                        "scale_service"};
    static const uint8_t weights[] = {1, 1, 1, 1, 1, 7, 3, 2, 3, 1, 5, 1, 16, 14, 3, 3, 2, 2, 1};
    const ProtobufCMessageDescriptor *type = &command__command__descriptor;
    unsigned at = source_byte(source) % 90u, row = 0;

    if (at >= 78)
        return &type->fields[1 + source_byte(source) % (type->n_fields - 1)];
    if (at >= 68)
        return protobuf_c_message_descriptor_get_field_by_name(type, later[at - 68]);
    while (row + 1 < sizeof weights && at >= weights[row])
        at -= weights[row++];
    return &type->fields[1 + row]; /* Field 0 is the time. */
}

/* Pack the next command into `out`. Occasionally one byte is corrupted. */
static inline void ops_next(struct source *source, struct buffer *out)
{
    Command__Command *command = (Command__Command *)mem_zeroed(1, sizeof *command);
    const ProtobufCFieldDescriptor *field = ops_body(source);
    uint8_t flip;

    command__command__init(command);
    command->time_ms = 100000 + source_byte(source) * UINT64_C(1000);
    message_member(command, uint32_t, field->quantifier_offset) = field->id;
    message_member(command, ProtobufCMessage *, field->offset) =
        ops_message(source, field->descriptor, 1);
    ops_pack(command, out);
    command__command__free_unpacked(command, NULL);
    flip = source_byte(source);
    if (flip > 250 && out->len > 0)
        out->base[source_byte(source) % out->len] ^= flip;
}
