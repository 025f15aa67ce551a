#include "server/api/iam/request.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/api/iam/api.h"
#include "server/base/mem.h"

static const ProtobufCFieldDescriptor *field_of(const void *message, const char *member)
{
    return protobuf_c_message_descriptor_get_field_by_name(
        ((const ProtobufCMessage *)message)->descriptor, member);
}

/* ---- requests */

const char *iam_text(const void *request, const char *member)
{
    const ProtobufCFieldDescriptor *field = field_of(request, member);

    return field ? message_const_member(request, char *, field->offset) : NULL;
}

struct iam_subject iam_subject(const void *request)
{
    if (field_of(request, "user_name"))
        return (struct iam_subject){STATE__IDENTITY_KIND__IDENTITY_USER,
                                    iam_text(request, "user_name")};
    if (field_of(request, "group_name"))
        return (struct iam_subject){STATE__IDENTITY_KIND__IDENTITY_GROUP,
                                    iam_text(request, "group_name")};
    return (struct iam_subject){STATE__IDENTITY_KIND__IDENTITY_ROLE,
                                iam_text(request, "role_name")};
}

void iam_default_to_caller(ProtobufCMessage *request, const char *user)
{
    const ProtobufCFieldDescriptor *field = field_of(request, "user_name");

    if (strcmp(request->descriptor->package_name, "iam") != 0 || !field || !*user)
        return;
    if (!message_member(request, char *, field->offset))
        message_member(request, char *, field->offset) = mem_string(user);
}

/* ---- responses */

void iam_set_text(void *response, const char *member, char *value)
{
    message_set_text(&message_member(response, char *, field_of(response, member)->offset), value);
}

void iam_set_bool(void *response, const char *member, bool value)
{
    const ProtobufCFieldDescriptor *field = field_of(response, member);

    message_member(response, protobuf_c_boolean, field->quantifier_offset) = 1;
    message_member(response, protobuf_c_boolean, field->offset) = value;
}

void iam_add(void *response, const char *member, void *item)
{
    const ProtobufCFieldDescriptor *field = field_of(response, member);
    void ***items = &message_member(response, void **, field->offset);
    size_t *count = &message_member(response, size_t, field->quantifier_offset);

    *items = mem_resize(*items, *count + 1, sizeof **items);
    (*items)[(*count)++] = item;
}
