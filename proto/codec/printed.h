/*
 * Decides which fields of a response are printed, for all codecs.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "proto/codec/message.h"

/* Return whether this field is an object of structures on the wire. Each element has a name as its
 * first field and a message as its second. */
bool field_is_keyed(const ProtobufCFieldDescriptor *field);

/* When a list is printed. AWS omits some empty lists (see the tables in printed.c). */
enum printed_list {
    PRINTED_NEVER, /* Internal to Cais. */
    PRINTED_IF_FILLED,
    /* Also if it is empty but has an array, which is how json_parse() stores []. */
    PRINTED_IF_GIVEN,
    PRINTED_ALWAYS,
};

/* Return the rule for each field of a type. The array lives until the process exits. */
const enum printed_list *printed_lists(const ProtobufCMessageDescriptor *type);

/* Return whether the field with this index is printed. `lists` is printed_lists() for the message's
 * type. */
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
