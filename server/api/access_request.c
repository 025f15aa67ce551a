/*
 * The policy inputs that all APIs share: a request's tags, permission to tag what it creates, and
 * condition keys that come directly from its members.
 */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/access.h"
#include "server/api/hooks.h"
#include "server/api/operation.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"

/* Return whether the called operation is in this space-separated list of names. */
static bool operation_is_in(const struct access *access, const char *names)
{
    const char *name = access->operation->name + strlen(access->operation->api->prefix);
    size_t len = strlen(name);

    for (const char *at = strstr(names, name); at; at = strstr(at + 1, name))
        if ((at == names || at[-1] == ' ') && (at[len] == ' ' || !at[len]))
            return true;
    return false;
}

/* ---- condition keys from request members */

static void put_member_keys(struct access *access)
{
    const struct api_definition *api = access->operation->api;

    for (size_t i = 0; i < api->member_key_count; i++) {
        const struct member_key *row = &api->member_keys[i];
        const char *const *values;
        size_t count;

        if (!access_wants(access, row->key) || !operation_is_in(access, row->operations))
            continue;
        count = access_values(access, row->path, &values);
        access_key_values(access, &access->request_keys, row->key, values, count);
        if (count == 0)
            access_key(access, &access->request_keys, row->key, row->default_value);
    }
}

/* ---- tags */

static void put_key(struct access *access, const char *name, const char *value)
{
    if (access_wants(access, name))
        access_key(access, &access->request_keys, name, value);
}

/* Get the request's tags, whatever message type its API uses for them. Returns their number. */
static size_t request_tags(const struct access *access, const ProtobufCMessage *const **out)
{
    const ProtobufCMessageDescriptor *type = access->request->descriptor;
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(type, "tags");

    if (!field)
        field = protobuf_c_message_descriptor_get_field_by_name(type, "initial_tags");
    if (!field || field->type != PROTOBUF_C_TYPE_MESSAGE ||
        field->label != PROTOBUF_C_LABEL_REPEATED)
        return 0;
    *out = message_const_member(access->request, const ProtobufCMessage *const *, field->offset);
    return message_const_member(access->request, size_t, field->quantifier_offset);
}

static void put_request_tags(struct access *access)
{
    const char *prefix = access->operation->api->request_tag_prefix;
    const ProtobufCMessage *const *tags = NULL;
    char *const *keys = NULL;
    size_t count = access_members(access, "tag_keys", &keys);

    if (count == 0)
        count = access_members(access, "tags", &keys); /* UntagLogGroup */
    if (access_wants(access, "aws:TagKeys"))
        access_key_values(access, &access->request_keys, "aws:TagKeys", (const char *const *)keys,
                          count);
    count = request_tags(access, &tags);
    for (size_t i = 0; i < count; i++) {
        const char *key = access_text_in(tags[i], "key"), *value = access_text_in(tags[i], "value");

        put_key(access, "aws:TagKeys", key);
        if (key)
            put_key(access, access_text(access, "aws:RequestTag/%s", key), text_or(value, ""));
        if (key && prefix)
            put_key(access, access_text(access, "%s%s", prefix, key), text_or(value, ""));
    }
}

static struct tagging tagging_of(struct access *access)
{
    const struct api_definition *api = access->operation->api;

    for (size_t i = 0; i < api->tagging_count; i++)
        if (!api->taggings[i].operation || operation_is_in(access, api->taggings[i].operation))
            return api->taggings[i];
    return (struct tagging){.action = access_text(access, "%s:TagResource", api->service)};
}

/* CloudWatch Logs also accepts its older action, and policies name a group with or without ":*". */
static void allow_log_group_forms(struct access *access, struct access_need *need)
{
    access_add_alternative(access, need, "logs:TagLogGroup", need->resource);
    access_add_alternative(
        access, need, need->action,
        access_arn(access, "logs", "log-group:%s", access_member(access, "log_group_name")));
}

/* Require permission to tag the created resource, with the keys and policies of the operation's own
 * action. */
static void need_tagging(struct access *access)
{
    const char *action = access_own_action(access), *name = strchr(action, ':') + 1;
    const ProtobufCMessage *const *tags;
    const struct access_need *own = access->needs;
    struct access_need *need;
    struct tagging tagging;

    while (own && strcmp(own->action, action) != 0)
        own = own->next;
    if (!own || strstr(name, "Tag") || request_tags(access, &tags) == 0)
        return;
    tagging = tagging_of(access);
    need = access_action(access, tagging.action, text_or(access->created, own->resource));
    need->trust_policy = own->trust_policy;
    need->resource_policy = own->resource_policy;
    for (size_t i = need->key_count; i < own->key_count; i++)
        if (!access->created || !strcasestr(own->keys[i].name, ":ResourceTag/"))
            access_key_values(access, need, own->keys[i].name, own->keys[i].values,
                              own->keys[i].count);
    if (tagging.key)
        access_key(access, need, tagging.key, name);
    if (strcmp(tagging.action, "logs:TagResource") == 0)
        allow_log_group_forms(access, need);
}

int access_collect(struct access *access)
{
    int r;

    if (strcmp(access->operation->api->service, "ec2") == 0)
        put_key(access, "ec2:Region", access->settings->region);
    if (access->request) {
        put_request_tags(access);
        put_member_keys(access);
    }
    r = operation_access(access->operation)(access);
    if (r == 0 && access->request)
        need_tagging(access);
    return err_up(r < 0 ? r : HOOKS_CALL(access_implied, access));
}
