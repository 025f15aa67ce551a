/*
 * Which members of an answer are printed, for all codecs.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "proto/codec/message.h"

/* Is this field an object of structures on the wire? Each of its elements has a name as its first
 * member, and a message as its second. */
bool field_is_keyed(const ProtobufCFieldDescriptor *field);

/* When a list is printed. AWS leaves some empty ones out (the table in printed.c). */
enum printed_list {
    PRINTED_NEVER, /* It is Cais's own. */
    PRINTED_IF_FILLED,
    PRINTED_IF_GIVEN, /* Also if it is empty, but has an array: as json_parse() leaves []. */
    PRINTED_ALWAYS,
};

/* That of each field of a type. The array lives until the process ends. */
const enum printed_list *printed_lists(const ProtobufCMessageDescriptor *type);

/* Is the member with this index printed? `lists` is printed_lists() of the message's type. */
static inline bool member_is_printed(const ProtobufCMessage *message,
                                     const enum printed_list *lists, unsigned index)
{
    const ProtobufCFieldDescriptor *field = &message->descriptor->fields[index];

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        if (lists[index] == PRINTED_IF_FILLED)
            return message_const_member(message, size_t, field->quantifier_offset) > 0;
        if (lists[index] == PRINTED_IF_GIVEN)
            return message_const_member(message, void *, field->offset) != NULL;
        return lists[index] == PRINTED_ALWAYS;
    }
    if (field->type == PROTOBUF_C_TYPE_STRING || field->type == PROTOBUF_C_TYPE_MESSAGE)
        return message_const_member(message, void *, field->offset) != NULL;
    return message_const_member(message, protobuf_c_boolean, field->quantifier_offset);
}
