#include "server/api/access.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/iam/names.h"
#include "server/api/operation.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/format.h"
#include "server/base/mem.h"
#include "server/base/timestamp.h"
#include "server/model/arn/arn.h"
#include "server/policy/keys.h"

void access_fini(struct access *access)
{
    arena_fini(&access->arena);
    access->needs = NULL;
}

static void *alloc_zeroed(struct access *access, size_t size)
{
    ProtobufCAllocator memory = arena_allocator(&access->arena);

    return memset(memory.alloc(memory.allocator_data, size), 0, size);
}

/* ---- strings */

static const char *format_text(struct access *access, const char *prefix, const char *format,
                               va_list args) __attribute__((format(printf, 3, 0)));

static const char *format_text(struct access *access, const char *prefix, const char *format,
                               va_list args)
{
    char none[1];
    size_t len = format_into(none, sizeof none, format, args);
    char *out = alloc_zeroed(access, strlen(prefix) + len + 1);

    format_into(stpcpy(out, prefix), len + 1, format, args);
    return out;
}

const char *access_text(struct access *access, const char *format, ...)
{
    const char *text;
    va_list args;

    va_start(args, format);
    text = format_text(access, "", format, args);
    va_end(args);
    return text;
}

const char *access_arn(struct access *access, const char *service, const char *format, ...)
{
    const char *text, *prefix = access_text(access, "arn:aws:%s:%s:%s:", service,
                                            access->settings->region, access->settings->account);
    va_list args;

    va_start(args, format);
    text = format_text(access, prefix, format, args);
    va_end(args);
    return text;
}

const char *access_own_arn(struct access *access, const char *arn)
{
    const char *service = access->operation->api->service,
               *resource = arn_resource_part(arn, service);

    return resource ? access_arn(access, service, "%s", resource) : access_text(access, "%s", arn);
}

/* ---- the request's members */

static const ProtobufCFieldDescriptor *find_string_field(const ProtobufCMessage *message,
                                                         const char *name, bool repeated)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);

    return field && field->type == PROTOBUF_C_TYPE_STRING &&
                   (field->label == PROTOBUF_C_LABEL_REPEATED) == repeated
               ? field
               : NULL;
}

const char *access_text_in(const ProtobufCMessage *message, const char *name)
{
    const ProtobufCFieldDescriptor *field = find_string_field(message, name, false);
    const char *text = field ? message_const_member(message, char *, field->offset) : NULL;

    return text && *text ? text : NULL;
}

const char *access_member(const struct access *access, const char *name)
{
    return access_text_in(access->request, name);
}

size_t access_members(const struct access *access, const char *name, char *const **out)
{
    const ProtobufCFieldDescriptor *field = find_string_field(access->request, name, true);

    if (!field)
        return 0;
    *out = message_const_member(access->request, char *const *, field->offset);
    return message_const_member(access->request, size_t, field->quantifier_offset);
}

struct values {
    const char **texts;
    size_t count;
};

/* Convert one scalar value to a string. Returns NULL for an empty string or an unsupported type. */
static const char *value_text(struct access *access, const ProtobufCFieldDescriptor *field,
                              const void *value)
{
    const ProtobufCEnumValue *named;

    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        return text_or(*(char *const *)value, NULL);
    case PROTOBUF_C_TYPE_BOOL:
        return *(const protobuf_c_boolean *)value ? "true" : "false";
    case PROTOBUF_C_TYPE_INT32:
        return access_text(access, "%" PRId32, *(const int32_t *)value);
    case PROTOBUF_C_TYPE_INT64:
        return access_text(access, "%" PRId64, *(const int64_t *)value);
    case PROTOBUF_C_TYPE_ENUM:
        named = protobuf_c_enum_descriptor_get_value(field->descriptor, *(const int *)value);
        return named ? named->name : NULL;
    default:
        return NULL;
    }
}

static void find_values(struct access *access, const ProtobufCMessage *message, const char *path,
                        struct values *out)
{
    const char *dot = strchr(path, '.');
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(
        message->descriptor, dot ? access_text(access, "%.*s", (int)(dot - path), path) : path);
    const char *at;
    size_t count = 1;

    if (!field || !message_has(message, field))
        return;
    at = (const char *)message + field->offset;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        count = message_const_member(message, size_t, field->quantifier_offset);
        at = message_const_member(message, char *, field->offset);
    }
    for (size_t i = 0; i < count; i++, at += message_value_size(field->type)) {
        const char *text = dot ? NULL : value_text(access, field, at);

        if (dot && field->type == PROTOBUF_C_TYPE_MESSAGE)
            find_values(access, *(ProtobufCMessage *const *)(const void *)at, dot + 1, out);
        if (text && out->texts)
            out->texts[out->count] = text;
        out->count += text != NULL;
    }
}

size_t access_values(struct access *access, const char *path, const char *const **out)
{
    struct values counted = {0}, found = {0};

    find_values(access, access->request, path, &counted);
    found.texts = alloc_zeroed(access, (counted.count + 1) * sizeof *found.texts);
    find_values(access, access->request, path, &found);
    *out = found.texts;
    return found.count;
}

const char *access_value_in(struct access *access, const ProtobufCMessage *message,
                            const char *name)
{
    const char *text = NULL;

    if (message)
        find_values(access, message, name, &(struct values){.texts = &text});
    return text ? access_text(access, "%s", text) : NULL;
}

/* ---- needs */

/* The key array grows in steps of this size. */
enum { KEYS_STEP = 16 };

static void copy_keys(struct access *access, const struct access_need *from, struct access_need *to)
{
    size_t capacity = (from->key_count / KEYS_STEP + 1) * KEYS_STEP;
    struct policy_key *keys = alloc_zeroed(access, capacity * sizeof *keys);

    if (from->key_count > 0)
        memcpy(keys, from->keys, from->key_count * sizeof *keys);
    to->keys = keys;
    to->key_count = from->key_count;
}

struct access_need *access_action(struct access *access, const char *action, const char *resource)
{
    struct access_need *need = alloc_zeroed(access, sizeof *need);

    need->action = action;
    need->resource = resource;
    copy_keys(access, &access->request_keys, need);
    *(access->needs ? &access->last->next : &access->needs) = need;
    access->last = need;
    return need;
}

struct access_need *access_add_alternative(struct access *access, struct access_need *need,
                                           const char *action, const char *resource)
{
    struct access_need *other = alloc_zeroed(access, sizeof *other);

    *other = (struct access_need){
        .action = action, .resource = resource, .alternative = need->alternative};
    copy_keys(access, need, other);
    need->alternative = other;
    return other;
}

void access_resource_policy(struct access *access, struct access_need *need, const char *document)
{
    need->resource_policy = *document ? access_text(access, "%s", document) : NULL;
}

const struct access_need *access_decide(const struct access_need *need,
                                        const struct policy_set *set,
                                        struct policy_request *question,
                                        struct policy_decision *out)
{
    const struct access_need *deciding = NULL;
    struct policy_request query = *question;

    for (; need; need = need->alternative) {
        struct policy_decision decision;

        query.action = need->action;
        query.resource = need->resource;
        query.keys = need->keys;
        query.key_count = need->key_count;
        query.has_unknown_tags = need->has_unknown_tags;
        policy_decide(set, &query, &decision);
        if (!deciding || decision.verdict == POLICY_DENIED ||
            (decision.verdict == POLICY_ALLOWED && out->verdict != POLICY_ALLOWED)) {
            deciding = need;
            *question = query;
            *out = decision;
        }
        if (decision.verdict == POLICY_DENIED)
            break;
    }
    return deciding;
}

const char *access_own_action(struct access *access)
{
    const struct api_definition *api = access->operation->api;

    return access_text(access, "%s:%s", api->service,
                       access->operation->name + strlen(api->prefix));
}

struct access_need *access_need(struct access *access, const char *resource)
{
    return access_action(access, access_own_action(access), resource);
}

static struct policy_key *find_key(struct access_need *need, const char *name)
{
    for (size_t i = 0; i < need->key_count; i++)
        if (strcasecmp(need->keys[i].name, name) == 0)
            return &need->keys[i];
    return NULL;
}

static struct policy_key *add_key(struct access *access, struct access_need *need, const char *name)
{
    if (need->key_count % KEYS_STEP == 0)
        copy_keys(access, need, need);
    need->keys[need->key_count].name = name;
    return &need->keys[need->key_count++];
}

void access_key_values(struct access *access, struct access_need *need, const char *name,
                       const char *const *values, size_t count)
{
    struct policy_key *key;
    const char **all;

    if (count == 0)
        return;
    key = find_key(need, name);
    if (!key)
        key = add_key(access, need, name);
    all = alloc_zeroed(access, (key->count + count) * sizeof *all);
    if (key->count > 0)
        memcpy(all, key->values, key->count * sizeof *all);
    memcpy(all + key->count, values, count * sizeof *all);
    key->values = all;
    key->count += count;
}

void access_key(struct access *access, struct access_need *need, const char *name,
                const char *value)
{
    access_key_values(access, need, name, &value, value != NULL);
}

void access_put_time(struct access *access, uint64_t now_ms)
{
    scope(buffer_fini) struct buffer text = {0};

    timestamp_print((int64_t)now_ms, &text);
    access_key(access, &access->request_keys, "aws:CurrentTime",
               access_text(access, "%s", buffer_text(&text)));
    access_key(access, &access->request_keys, "aws:EpochTime",
               access_text(access, "%llu", (unsigned long long)(now_ms / 1000)));
}

bool access_wants(const struct access *access, const char *name)
{
    for (size_t i = 0; access->wanted && i < access->wanted_count; i++)
        if (strncasecmp(access->wanted[i], name, strlen(name)) == 0)
            return true;
    return !access->wanted;
}

bool access_wants_tags(const struct access *access)
{
    for (size_t i = 0; i < api_count; i++)
        if (apis[i]->resource_tag_prefix && access_wants(access, apis[i]->resource_tag_prefix))
            return true;
    return access_wants(access, "aws:ResourceTag/");
}

static const char *own_tag_key(const char *resource)
{
    const char *service = strncmp(resource, "arn:aws:", 8) == 0 ? resource + 8 : "";

    for (size_t i = 0; i < api_count; i++) {
        const char *prefix = apis[i]->resource_tag_prefix;

        if (prefix && key_belongs_to_service(prefix, service))
            return prefix;
    }
    return NULL;
}

void access_tags(struct access *access, struct access_need *need, size_t count, const void *tags)
{
    const ProtobufCMessage *const *messages = tags;
    const char *own = own_tag_key(need->resource);

    for (size_t i = 0; i < count; i++) {
        const char *key = text_or(access_text_in(messages[i], "key"), "");
        const char *value =
            access_text(access, "%s", text_or(access_text_in(messages[i], "value"), ""));

        access_key(access, need, access_text(access, "aws:ResourceTag/%s", key), value);
        if (own)
            access_key(access, need, access_text(access, "%s%s", own, key), value);
    }
}

/* A role is found by its name, ignoring case and the account in its ARN. */
int access_role(struct access *access, const char *action, const char *role_name,
                struct access_need **out)
{
    scope(identity_record_free) State__Identity *role = NULL;
    scope(text_free) char *arn = NULL;
    int r = task_role(access->txn, role_name, &role);

    if (r < 0)
        return err_up(r);
    arn = role ? identity_arn(access->settings, role) : mem_string(role_name);
    *out = access_action(access, action, access_text(access, "%s", arn));
    if (role)
        ACCESS_TAGS(access, *out, role);
    return 0;
}

int access_pass_role(struct access *access, const char *role, const char *service)
{
    struct access_need *need = NULL;
    int r = role && *role ? access_role(access, "iam:PassRole", role, &need) : 0;

    if (need)
        access_key(access, need, "iam:PassedToService", service);
    return err_up(r);
}

int access_any(struct access *access)
{
    access_need(access, "*");
    return 0;
}

int access_unrestricted(struct access *access)
{
    (void)access;
    return 0;
}
