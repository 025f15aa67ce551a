/*
 * Helpers shared by the kit's modules: message fields by name, and error messages with
 * placeholders.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

/* Return the string field with this name, or NULL if it is not set. The message's type must have
 * the field. */
const char *field_text(const ProtobufCMessage *message, const char *name);

/* Return a copy of `text` with its placeholder, if any, replaced by printf-style output. The caller
 * frees it. */
char *placeholder_fill(const char *text, const char *placeholder, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
