/*
 * Numbers take as few bytes as possible, and all lengths are definite.
 */
#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "proto/cloudwatch.pb-c.h"
#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/printed.h"
#include "proto/ecs.pb-c.h"
#include "proto/secrets.pb-c.h"
#include "proto/wire/cbor.h"
#include "server/base/utf8.h"

/* The first byte of a head is one of these major types plus the number, if that is below 24, or
 * plus 24 to 27 if the number is in the next 1, 2, 4 or 8 bytes. */
enum { UNSIGNED = 0, NEGATIVE = 0x20, BYTES = 0x40, TEXT = 0x60, LIST = 0x80, MAP = 0xa0 };
enum { TIME = 0xc1, IS_FALSE = 0xf4, IS_TRUE, IS_NULL, SINGLE = 0xfa, DOUBLE };
enum { IMMEDIATE = 24 };

static void print_bits(uint8_t first, uint64_t number, size_t width, struct buffer *out)
{
    uint8_t *at = buffer_extend(out, 1 + width);

    *at = first;
    for (; width > 0; width--, number >>= 8)
        at[width] = (uint8_t)number;
}

static void print_head(uint8_t major, uint64_t number, struct buffer *out)
{
    if (number < IMMEDIATE)
        print_bits((uint8_t)(major + number), 0, 0, out);
    else if (number <= UINT8_MAX)
        print_bits(major + IMMEDIATE, number, 1, out);
    else if (number <= UINT16_MAX)
        print_bits(major + IMMEDIATE + 1, number, 2, out);
    else if (number <= UINT32_MAX)
        print_bits(major + IMMEDIATE + 2, number, 4, out);
    else
        print_bits(major + IMMEDIATE + 3, number, 8, out);
}

void cbor_print_map(size_t count, struct buffer *out)
{
    print_head(MAP, count, out);
}

void cbor_print_list(size_t count, struct buffer *out)
{
    print_head(LIST, count, out);
}

/* ---- strings */

static const char replacement[] = "\xef\xbf\xbd"; /* U+FFFD */

/* Append a string, replacing each byte that is not valid UTF-8. */
static void print_sanitized(const char *text, struct buffer *out)
{
    scope(buffer_fini) struct buffer sanitized = {0};

    while (*text) {
        size_t len = utf8_length(text);

        buffer_append(&sanitized, text, len);
        text += len;
        if (!*text)
            break;
        buffer_append_text(&sanitized, replacement);
        text++;
    }
    print_head(TEXT, sanitized.len, out);
    buffer_append(out, sanitized.base, sanitized.len);
}

void cbor_print_text(const char *text, struct buffer *out)
{
    size_t len = utf8_length(text);

    if (text[len]) {
        print_sanitized(text, out);
        return;
    }
    print_head(TEXT, len, out);
    buffer_append(out, text, len);
}

/* The length is known only after the name is written, and few names need a second byte for it. */
static void print_name(const ProtobufCMessageDescriptor *type, const char *field,
                       struct buffer *out)
{
    size_t at = out->len, len;

    buffer_extend(out, 1);
    json_name_append(type, field, out);
    len = out->len - at - 1;
    if (len >= IMMEDIATE) {
        buffer_extend(out, 1);
        memmove(out->base + at + 2, out->base + at + 1, len);
        out->base[at + 1] = (uint8_t)len;
        out->base[at] = TEXT + IMMEDIATE;
    } else {
        out->base[at] = (uint8_t)(TEXT + len);
    }
}

/* ---- values */

static void print_integer(int64_t value, struct buffer *out)
{
    if (value < 0)
        print_head(NEGATIVE, (uint64_t)(-1 - value), out);
    else
        print_head(UNSIGNED, (uint64_t)value, out);
}

/* As in JSON, responses contain no infinities or NaN. */
static void print_real(double value, struct buffer *out)
{
    uint64_t bits;
    uint32_t narrow;
    float single;

    if (!isfinite(value))
        value = 0;
    single = fabs(value) <= 3e38 ? (float)value : 0;
    memcpy(&bits, &value, sizeof bits);
    memcpy(&narrow, &single, sizeof narrow);
    if ((double)single == value)
        print_bits(SINGLE, narrow, sizeof narrow, out);
    else
        print_bits(DOUBLE, bits, sizeof bits, out);
}

static void print_time(int64_t ms, struct buffer *out)
{
    print_bits(TIME, 0, 0, out);
    if (ms % 1000 == 0)
        print_integer(ms / 1000, out);
    else
        print_real((double)ms / 1000, out);
}

static void print_value(const ProtobufCFieldDescriptor *field, const void *at, struct buffer *out)
{
    const ProtobufCEnumValue *name;
    const ProtobufCBinaryData *data;

    switch (field->type) {
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
        print_integer(*(const int32_t *)at, out);
        return;
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
        print_head(UNSIGNED, *(const uint32_t *)at, out);
        return;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
        print_integer(*(const int64_t *)at, out);
        return;
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        print_head(UNSIGNED, *(const uint64_t *)at, out);
        return;
    case PROTOBUF_C_TYPE_SFIXED64:
        print_time(*(const int64_t *)at, out);
        return;
    case PROTOBUF_C_TYPE_FLOAT:
        print_real(*(const float *)at, out);
        return;
    case PROTOBUF_C_TYPE_DOUBLE:
        print_real(*(const double *)at, out);
        return;
    case PROTOBUF_C_TYPE_BOOL:
        print_bits(*(const protobuf_c_boolean *)at ? IS_TRUE : IS_FALSE, 0, 0, out);
        return;
    case PROTOBUF_C_TYPE_ENUM:
        name = protobuf_c_enum_descriptor_get_value(field->descriptor, *(const int *)at);
        if (name)
            cbor_print_text(json_name_of_value(name), out);
        else
            print_bits(IS_NULL, 0, 0, out); /* From a newer release. */
        return;
    case PROTOBUF_C_TYPE_STRING:
        cbor_print_text(*(char *const *)at, out);
        return;
    case PROTOBUF_C_TYPE_BYTES:
        data = at;
        print_head(BYTES, data->len, out);
        buffer_append(out, data->data, data->len);
        return;
    case PROTOBUF_C_TYPE_MESSAGE:
        cbor_print(*(ProtobufCMessage *const *)at, out);
        return;
    }
}

/* ---- lists, maps, messages */

static void print_map(Ecs__MapEntry *const *entries, size_t count, struct buffer *out)
{
    cbor_print_map(count, out);
    for (size_t i = 0; i < count; i++) {
        cbor_print_text(entries[i]->key ? entries[i]->key : "", out);
        cbor_print_text(entries[i]->value ? entries[i]->value : "", out);
    }
}

static void print_keyed(ProtobufCMessage *const *entries, size_t count, struct buffer *out)
{
    cbor_print_map(count, out);
    for (size_t i = 0; i < count; i++) {
        const ProtobufCFieldDescriptor *fields = entries[i]->descriptor->fields;
        const char *name = message_const_member(entries[i], char *, fields[0].offset);
        const ProtobufCMessage *value =
            message_const_member(entries[i], ProtobufCMessage *, fields[1].offset);

        cbor_print_text(name ? name : "", out);
        if (value)
            cbor_print(value, out);
        else
            cbor_print_map(0, out);
    }
}

static void print_numbers(Cloudwatch__Number *const *entries, size_t count, struct buffer *out)
{
    cbor_print_map(count, out);
    for (size_t i = 0; i < count; i++) {
        cbor_print_text(entries[i]->key, out);
        print_real(entries[i]->value, out);
    }
}

static void print_stages(Secrets__Stages *const *entries, size_t count, struct buffer *out)
{
    cbor_print_map(count, out);
    for (size_t i = 0; i < count; i++) {
        cbor_print_text(entries[i]->version_id, out);
        cbor_print_list(entries[i]->n_stages, out);
        for (size_t j = 0; j < entries[i]->n_stages; j++)
            cbor_print_text(entries[i]->stages[j], out);
    }
}

static void print_field(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
                        struct buffer *out)
{
    const char *at = (const char *)message + field->offset;
    const void *items;
    size_t count;

    if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        print_value(field, at, out);
        return;
    }
    items = *(const void *const *)(const void *)at;
    count = message_const_member(message, size_t, field->quantifier_offset);
    if (field->descriptor == &ecs__map_entry__descriptor) {
        print_map(items, count, out);
    } else if (field->descriptor == &cloudwatch__number__descriptor) {
        print_numbers(items, count, out);
    } else if (field_is_keyed(field)) {
        print_keyed(items, count, out);
    } else if (field->descriptor == &secrets__stages__descriptor) {
        print_stages(items, count, out);
    } else {
        cbor_print_list(count, out);
        for (size_t i = 0; i < count; i++)
            print_value(field, (const char *)items + i * message_value_size(field->type), out);
    }
}

void cbor_print(const ProtobufCMessage *message, struct buffer *out)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    const enum printed_list *lists = printed_lists(type);
    size_t count = 0;

    for (unsigned i = 0; i < type->n_fields; i++)
        count += member_is_printed(message, lists, i);
    cbor_print_map(count, out);
    for (unsigned i = 0; i < type->n_fields; i++) {
        if (!member_is_printed(message, lists, i))
            continue;
        print_name(type, type->fields[i].name, out);
        print_field(message, &type->fields[i], out);
    }
}
