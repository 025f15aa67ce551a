#include "proto/codec/message.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/must.h"

ProtobufCMessage *message_new(const ProtobufCMessageDescriptor *type)
{
    ProtobufCMessage *message = mem_zeroed(1, type->sizeof_message);

    protobuf_c_message_init(type, message);
    return message;
}

/* protobuf-c accepts the invalid field number 0 if its tag is padded to several bytes, stores the
 * field as an unknown one, and then cannot unpack what it has packed. Give such fields the highest
 * valid number, which no message uses. */
static void renumber_invalid_fields(const ProtobufCMessage *message)
{
    enum { FIELD_NUMBER_MAX = (1 << 29) - 1 };
    const ProtobufCMessageDescriptor *type = message->descriptor;

    for (unsigned i = 0; i < message->n_unknown_fields; i++)
        if (message->unknown_fields[i].tag == 0)
            message->unknown_fields[i].tag = FIELD_NUMBER_MAX;
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        ProtobufCMessage *const *inner;
        size_t count = 1;

        if (field->type != PROTOBUF_C_TYPE_MESSAGE)
            continue;
        inner = &message_const_member(message, ProtobufCMessage *, field->offset);
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            inner = message_const_member(message, ProtobufCMessage **, field->offset);
            count = message_const_member(message, size_t, field->quantifier_offset);
        } else if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
            count = message_const_member(message, uint32_t, field->quantifier_offset) == field->id;
        }
        for (size_t at = 0; at < count; at++)
            if (inner[at])
                renumber_invalid_fields(inner[at]);
    }
}

static ProtobufCMessage *pack_and_unpack(const ProtobufCMessageDescriptor *type,
                                         const ProtobufCMessage *message)
{
    size_t len = protobuf_c_message_get_packed_size(message);
    uint8_t *packed = mem_zeroed(1, len ? len : 1);
    ProtobufCMessage *copy;

    protobuf_c_message_pack(message, packed);
    copy = protobuf_c_message_unpack(type, &unpacking, len, packed);
    free(packed);
    return copy;
}

/* Make a deep copy. */
static ProtobufCMessage *repack(const ProtobufCMessageDescriptor *type,
                                const ProtobufCMessage *message)
{
    ProtobufCMessage *copy = pack_and_unpack(type, message);

    if (!copy) {
        renumber_invalid_fields(message);
        copy = pack_and_unpack(type, message);
    }
    must(copy != NULL);
    return copy;
}

ProtobufCMessage *message_copy(const ProtobufCMessage *message)
{
    return repack(message->descriptor, message);
}

ProtobufCMessage *message_copy_as(const ProtobufCMessageDescriptor *type,
                                  const ProtobufCMessage *message)
{
    ProtobufCMessage *copy = repack(type, message);

    while (copy->n_unknown_fields > 0)
        free(copy->unknown_fields[--copy->n_unknown_fields].data);
    return copy;
}

size_t message_value_size(ProtobufCType type)
{
    switch (type) {
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_DOUBLE:
        return sizeof(uint64_t);
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_MESSAGE:
        return sizeof(void *);
    case PROTOBUF_C_TYPE_BYTES:
        return sizeof(ProtobufCBinaryData);
    default:
        return sizeof(uint32_t);
    }
}

bool message_equals(const ProtobufCMessage *a, const ProtobufCMessage *b)
{
    size_t len = protobuf_c_message_get_packed_size(a);
    uint8_t *packed;
    bool equal;

    if (a->descriptor != b->descriptor || protobuf_c_message_get_packed_size(b) != len)
        return false;
    packed = mem_zeroed(2, len ? len : 1);
    protobuf_c_message_pack(a, packed);
    protobuf_c_message_pack(b, packed + len);
    equal = memcmp(packed, packed + len, len) == 0;
    free(packed);
    return equal;
}

bool message_has(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    const void *text;

    if (field->label == PROTOBUF_C_LABEL_REPEATED || field->type == PROTOBUF_C_TYPE_MESSAGE)
        return message_const_member(message, void *, field->offset) != NULL;
    if (field->type != PROTOBUF_C_TYPE_STRING)
        return field->quantifier_offset &&
               message_const_member(message, protobuf_c_boolean, field->quantifier_offset);
    text = message_const_member(message, void *, field->offset);
    return text && text != field->default_value && text != protobuf_c_empty_string;
}

bool message_has_value(const ProtobufCMessage *message, const char *name)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);
    const char *text;

    must(field);
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return message_const_member(message, size_t, field->quantifier_offset) > 0;
    switch (field->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        return message_const_member(message, void *, field->offset) != NULL;
    case PROTOBUF_C_TYPE_STRING:
        text = message_const_member(message, char *, field->offset);
        return text && *text;
    case PROTOBUF_C_TYPE_BOOL:
        return message_const_member(message, protobuf_c_boolean, field->quantifier_offset) &&
               message_const_member(message, protobuf_c_boolean, field->offset);
    default:
        return message_const_member(message, protobuf_c_boolean, field->quantifier_offset);
    }
}

static bool any_field_non_default(const ProtobufCMessage *message)
{
    for (unsigned i = 0; message && i < message->descriptor->n_fields; i++)
        if (message_has_non_default(message, message->descriptor->fields[i].name))
            return true;
    return false;
}

bool message_has_non_default(const ProtobufCMessage *message, const char *name)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);

    must(field);
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return message_const_member(message, size_t, field->quantifier_offset) > 0;
    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        return any_field_non_default(
            message_const_member(message, ProtobufCMessage *, field->offset));
    if (field->type == PROTOBUF_C_TYPE_INT32 &&
        message_const_member(message, int32_t, field->offset) == 0)
        return false;
    return message_has_value(message, name);
}

static void swap_member(ProtobufCMessage *a, ProtobufCMessage *b, size_t offset, size_t size)
{
    char saved[sizeof(ProtobufCBinaryData)];

    memcpy(saved, (char *)a + offset, size);
    memcpy((char *)a + offset, (char *)b + offset, size);
    memcpy((char *)b + offset, saved, size);
}

void message_overlay(ProtobufCMessage *to, const ProtobufCMessage *from)
{
    scope(message_free) ProtobufCMessage *copy = message_copy_as(to->descriptor, from);

    for (unsigned i = 0; i < to->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &to->descriptor->fields[i];
        bool is_list = field->label == PROTOBUF_C_LABEL_REPEATED;

        if (!message_has(copy, field))
            continue;
        swap_member(to, copy, field->offset,
                    is_list ? sizeof(void *) : message_value_size(field->type));
        if (field->quantifier_offset)
            swap_member(to, copy, field->quantifier_offset,
                        is_list ? sizeof(size_t) : sizeof(protobuf_c_boolean));
    }
}
