#include "server/api/kit/fields.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"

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
