/*
 * Helpers shared by the kit's modules: message fields by name, and error messages with
 * placeholders.
 */
#pragma once

#include "proto/secrets.pb-c.h"

/* A list of tags inside the message that owns it. Every tag type starts with the fields `key` and
 * `value`, as secrets.Tag does. */
struct tag_list {
    Secrets__Tag ***tags;
    size_t *count;
    const ProtobufCMessageDescriptor *type;
};

/* Return the field that holds a message type's tags, or NULL if there is none. */
const ProtobufCFieldDescriptor *tags_field(const ProtobufCMessageDescriptor *type);
/* Return the message's list of tags. The message must have one. */
struct tag_list tag_list_of(ProtobufCMessage *message);
/* Move a record's tags to a response that has none. If their tag types differ, the response is a
 * map, in which a missing value is "". */
void tags_move(void *response, void *record);

/* Return the string field with this name, or NULL if it is not set. The message's type must have
 * the field. */
const char *field_text(const ProtobufCMessage *message, const char *name);

/* Return a copy of `text` with its placeholder, if any, replaced by printf-style output. The caller
 * frees it. */
char *placeholder_fill(const char *text, const char *placeholder, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
