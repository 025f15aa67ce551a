/*
 * Functions for protobuf messages of any type: free, copy, and access fields by descriptor.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>

#include "server/base/scope.h"

/* Free a message that was parsed, unpacked, or built on the heap. Accepts NULL. */
static inline void message_free(ProtobufCMessage *message)
{
    if (message)
        protobuf_c_message_free_unpacked(message, NULL);
}

SCOPED(ProtobufCMessage *, message_free);

/* Create an empty message. The caller frees it. */
ProtobufCMessage *message_new(const ProtobufCMessageDescriptor *type);

/* Replace a string field of a heap-allocated message. Takes ownership of `text`. */
static inline void message_set_text(char **member, char *text)
{
    if (*member != (const char *)protobuf_c_empty_string)
        free(*member);
    *member = text;
}

/* Return a deep copy. The caller frees it. */
ProtobufCMessage *message_copy(const ProtobufCMessage *message);

/* Return a deep copy as another type, dropping fields that `type` does not have. Fields with the
 * same number must have the same type. The caller frees the result. */
ProtobufCMessage *message_copy_as(const ProtobufCMessageDescriptor *type,
                                  const ProtobufCMessage *message);

/* Replace each field of `to` that is present in `from` with a copy. Both are proto2 messages,
 * related as for message_copy_as(), and `to` is on the heap. */
void message_overlay(ProtobufCMessage *to, const ProtobufCMessage *from);

/* Return whether two messages have the same type and content. */
bool message_equals(const ProtobufCMessage *a, const ProtobufCMessage *b);

/* Return whether a field is present, even if it is empty. */
bool message_has(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field);

/* Return whether a field has a value other than an empty list, an empty string, or false. */
bool message_has_value(const ProtobufCMessage *message, const char *field);

/* Return the size of a value of this type in a message, or in the array of a repeated field. */
size_t message_value_size(ProtobufCType type);

/* Like message_has_value(), but also false for 0 and for a message whose fields all have such
 * default values. Always true for a non-empty list. */
bool message_has_non_default(const ProtobufCMessage *message, const char *field);

/* Access a field as an lvalue of this C type, using its offset from the message's descriptor. */
#define message_member(message, type, offset) (*(type *)(void *)((char *)(message) + (offset)))
#define message_const_member(message, type, offset)                                                \
    (*(type const *)(const void *)((const char *)(message) + (offset)))
