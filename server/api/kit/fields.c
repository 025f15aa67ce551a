#include "server/api/kit/fields.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "proto/base/scope.h"
#include "proto/codec/message.h"

const ProtobufCFieldDescriptor *tags_field(const ProtobufCMessageDescriptor *type)
{
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];

        if (field->descriptor == &secrets__tag__descriptor ||
            (field->type == PROTOBUF_C_TYPE_MESSAGE &&
             (strcmp(field->name, "tags") == 0 || strcmp(field->name, "initial_tags") == 0)))
            return field;
    }
    return NULL;
}

struct tag_list tag_list_of(ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *field = tags_field(message->descriptor);

    must(field);
    return (struct tag_list){&message_member(message, Secrets__Tag **, field->offset),
                             &message_member(message, size_t, field->quantifier_offset),
                             field->descriptor};
}

void tags_move(void *response, void *record)
{
    struct tag_list from = tag_list_of(record), to = tag_list_of(response);

    *to.tags = steal(*from.tags);
    *to.count = *from.count;
    *from.count = 0;
    for (size_t i = 0; to.type != from.type && i < *to.count; i++) {
        Secrets__Tag *tag = (*to.tags)[i];

        if (!tag->value)
            tag->value = mem_string("");
        (*to.tags)[i] = (Secrets__Tag *)message_copy_as(to.type, &tag->base);
        message_free(&tag->base);
    }
}

const char *field_text(const ProtobufCMessage *message, const char *name)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);

    must(field);
    return message_const_member(message, char *, field->offset);
}

char *placeholder_fill(const char *text, const char *placeholder, const char *format, ...)
{
    const char *at = strstr(text, placeholder);
    char value[256];
    va_list args;

    if (!at)
        return mem_string(text);
    va_start(args, format);
    (void)vsnprintf(value, sizeof value, format, args);
    va_end(args);
    return mem_format("%.*s%s%s", (int)(at - text), text, value, at + strlen(placeholder));
}
