#include "proto/level/level.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"

/* Return the level that added a field or enum value or, if `name` is NULL, the type itself. 0: the
 * previous release has it. */
static uint32_t added_in(const struct levels *levels, const void *type, const char *name)
{
    for (size_t i = 0; i < levels->row_count; i++) {
        const struct level_row *row = &levels->rows[i];

        if (row->type == type && !row->name == !name && (!name || strcmp(row->name, name) == 0))
            return row->level;
    }
    return 0;
}

static uint32_t max_level(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* ---- field access by descriptor */

/* A field without a presence flag counts as set if it is not zero or empty. */
static bool is_nonzero(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    static const char zeroes[sizeof(ProtobufCBinaryData)];
    const char *member = &message_const_member(message, char, field->offset);
    const char *text;

    if (field->type == PROTOBUF_C_TYPE_STRING) {
        text = message_const_member(message, char *, field->offset);
        return text && *text;
    }
    if (field->type == PROTOBUF_C_TYPE_BYTES)
        return ((const ProtobufCBinaryData *)(const void *)member)->len > 0;
    return memcmp(member, zeroes, message_value_size(field->type)) != 0;
}

static bool is_present(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)
        return message_const_member(message, uint32_t, field->quantifier_offset) == field->id;
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return message_const_member(message, size_t, field->quantifier_offset) > 0;
    if (field->type == PROTOBUF_C_TYPE_MESSAGE ||
        (field->type == PROTOBUF_C_TYPE_STRING && field->label == PROTOBUF_C_LABEL_OPTIONAL))
        return message_const_member(message, void *, field->offset) != NULL;
    if (field->label == PROTOBUF_C_LABEL_OPTIONAL)
        return message_const_member(message, protobuf_c_boolean, field->quantifier_offset);
    return is_nonzero(message, field);
}

/* Get the nested messages in a field that is set, and return their number. */
static size_t messages_in(ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
                          ProtobufCMessage ***out)
{
    if (field->type != PROTOBUF_C_TYPE_MESSAGE)
        return 0;
    if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        *out = &message_member(message, ProtobufCMessage *, field->offset);
        return 1;
    }
    *out = message_member(message, ProtobufCMessage **, field->offset);
    return message_member(message, size_t, field->quantifier_offset);
}

/* ---- required level */

static uint32_t value_added_in(const struct levels *levels, const ProtobufCEnumDescriptor *type,
                               int number)
{
    const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(type, number);

    return value ? added_in(levels, type, value->name) : LEVEL_UNKNOWN;
}

static uint32_t values_added_in(const struct levels *levels, const ProtobufCMessage *message,
                                const ProtobufCFieldDescriptor *field)
{
    const int *values = &message_const_member(message, int, field->offset);
    uint32_t level = 0;
    size_t count = 1;

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        values = message_const_member(message, int *, field->offset);
        count = message_const_member(message, size_t, field->quantifier_offset);
    }
    for (size_t i = 0; i < count; i++)
        level = max_level(level, value_added_in(levels, field->descriptor, values[i]));
    return level;
}

/* Return the highest of the levels that added the field, its type, and its enum value. */
static uint32_t field_added_in(const struct levels *levels, const ProtobufCMessage *message,
                               const ProtobufCFieldDescriptor *field)
{
    uint32_t level = added_in(levels, message->descriptor, field->name);

    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        return max_level(level, added_in(levels, field->descriptor, NULL));
    if (field->type == PROTOBUF_C_TYPE_ENUM)
        return max_level(level, values_added_in(levels, message, field));
    return level;
}

static uint32_t text_added_in(const struct levels *levels, const ProtobufCMessage *message,
                              const ProtobufCFieldDescriptor *field)
{
    for (size_t i = 0; i < levels->text_count; i++) {
        const struct level_text *row = &levels->texts[i];

        if (row->type == message->descriptor && strcmp(row->member, field->name) == 0 &&
            text_equals(row->value, message_const_member(message, char *, field->offset)))
            return row->level;
    }
    return 0;
}

static uint32_t field_level_needed(const struct levels *levels, const ProtobufCMessage *message,
                                   const ProtobufCFieldDescriptor *field)
{
    uint32_t level =
        max_level(field_added_in(levels, message, field), text_added_in(levels, message, field));
    ProtobufCMessage **inner = NULL;
    size_t count = messages_in((ProtobufCMessage *)message, field, &inner);

    for (size_t i = 0; i < count; i++)
        level = max_level(level, level_needed(levels, inner[i], NULL));
    return level;
}

uint32_t level_needed(const struct levels *levels, const ProtobufCMessage *message,
                      const char **out_field)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    uint32_t highest = message->n_unknown_fields > 0 ? LEVEL_UNKNOWN : added_in(levels, type, NULL);
    const char *which = NULL;

    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        uint32_t level =
            is_present(message, field) ? field_level_needed(levels, message, field) : 0;

        if (level <= highest)
            continue;
        highest = level;
        which = field->name;
    }
    if (out_field)
        *out_field = which;
    return highest;
}

/* ---- trimming */

static void swap(void *a, void *b, size_t size)
{
    char saved[sizeof(ProtobufCBinaryData)];

    memcpy(saved, a, size);
    memcpy(a, b, size);
    memcpy(b, saved, size);
}

/* Swap a field between two messages. Used to move it into an empty message that is then freed. */
static void swap_member(ProtobufCMessage *a, ProtobufCMessage *b,
                        const ProtobufCFieldDescriptor *field)
{
    bool repeated = field->label == PROTOBUF_C_LABEL_REPEATED;

    swap(&message_member(a, char, field->offset), &message_member(b, char, field->offset),
         repeated ? sizeof(void *) : message_value_size(field->type));
    if (field->quantifier_offset != 0)
        swap(&message_member(a, char, field->quantifier_offset),
             &message_member(b, char, field->quantifier_offset),
             repeated ? sizeof(size_t) : sizeof(uint32_t));
}

static void drop_unknown(ProtobufCMessage *message)
{
    ProtobufCMessage *scratch;

    if (message->n_unknown_fields == 0)
        return;
    scratch = message_new(message->descriptor);
    scratch->n_unknown_fields = message->n_unknown_fields;
    scratch->unknown_fields = message->unknown_fields;
    message->n_unknown_fields = 0;
    message->unknown_fields = NULL;
    message_free(scratch);
}

static void drop_member(ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    ProtobufCMessage *scratch = message_new(message->descriptor);

    swap_member(message, scratch, field);
    message_free(scratch);
}

/* Every report of a task is trimmed, so the rows are not searched when none can be above `level`.
 */
static bool is_above(const struct levels *levels, uint32_t level, const ProtobufCMessage *message,
                     const ProtobufCFieldDescriptor *field)
{
    static const struct levels no_rows;

    return field_added_in(level >= levels->highest ? &no_rows : levels, message, field) > level;
}

void level_trim(const struct levels *levels, uint32_t level, ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;

    drop_unknown(message);
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        ProtobufCMessage **inner = NULL;
        size_t count;

        if (!is_present(message, field))
            continue;
        if (is_above(levels, level, message, field)) {
            drop_member(message, field);
            continue;
        }
        count = messages_in(message, field, &inner);
        for (size_t j = 0; j < count; j++)
            level_trim(levels, level, inner[j]);
    }
}
