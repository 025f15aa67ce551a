/*
 * Prints directly into the buffer. The only other allocation is for each type's field names, once.
 */
#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/cloudwatch.pb-c.h"
#include "proto/codec/json.h"
#include "proto/codec/json_name.h"
#include "proto/codec/json_plain.h"
#include "proto/codec/message.h"
#include "proto/codec/printed.h"
#include "proto/codec/type_cache.h"
#include "proto/ecs.pb-c.h"
#include "proto/secrets.pb-c.h"
#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/utf8.h"

/* Return the letter after the backslash in a short JSON escape, or 0. */
static char short_escape(unsigned char c)
{
    switch (c) {
    case '"':
    case '\\':
        return (char)c;
    case '\b':
        return 'b';
    case '\f':
        return 'f';
    case '\n':
        return 'n';
    case '\r':
        return 'r';
    case '\t':
        return 't';
    default:
        return 0;
    }
}

/* Append one character that is not plain. Returns its length in the input. */
static size_t print_special(const unsigned char *at, struct buffer *out)
{
    static const char hex[] = "0123456789abcdef";
    char letter = short_escape(*at);
    size_t len;

    if (letter) {
        buffer_append(out, (char[2]){'\\', letter}, 2);
        return 1;
    }
    if (*at < 0x20) {
        buffer_append(out, (char[6]){'\\', 'u', '0', '0', hex[*at >> 4], hex[*at & 15]}, 6);
        return 1;
    }
    len = utf8_sequence(at);
    if (len == 0) {
        buffer_append_text(out, "\xef\xbf\xbd"); /* U+FFFD, the replacement character. */
        return 1;
    }
    buffer_append(out, at, len);
    return len;
}

void json_print_text(const char *text, struct buffer *out)
{
    const unsigned char *at = (const unsigned char *)text;
    size_t len = strlen(text);

    if (json_plain_len(text, len) == len) { /* Fast path: most strings need no escapes. */
        uint8_t *place = buffer_extend(out, len + 2);

        memcpy(place + 1, text, len + 1);
        place[0] = place[len + 1] = '"';
        return;
    }
    buffer_append(out, "\"", 1);
    while (*at) {
        const unsigned char *run = at;

        while (json_is_plain(*at))
            at++;
        buffer_append(out, run, (size_t)(at - run));
        if (*at)
            at += print_special(at, out);
    }
    buffer_append(out, "\"", 1);
}

/* Append the number with at least `min_digits` digits. */
static void print_digits(uint64_t value, size_t min_digits, struct buffer *out)
{
    char digits[20];
    size_t at = sizeof digits;

    while (value > 0 || sizeof digits - at < min_digits) {
        digits[--at] = (char)('0' + value % 10);
        value /= 10;
    }
    buffer_append(out, digits + at, sizeof digits - at);
}

/* Append the sign, and return the absolute value. */
static uint64_t print_sign(int64_t value, struct buffer *out)
{
    if (value >= 0)
        return (uint64_t)value;
    buffer_append(out, "-", 1);
    return 0 - (uint64_t)value;
}

static void print_integer(int64_t value, struct buffer *out)
{
    print_digits(print_sign(value, out), 1, out);
}

/* Print milliseconds as seconds with three decimals. */
static void print_time(int64_t ms, struct buffer *out)
{
    uint64_t magnitude = print_sign(ms, out);

    print_digits(magnitude / 1000, 1, out);
    buffer_append(out, ".", 1);
    print_digits(magnitude % 1000, 3, out);
}

/* Print the shorter of two forms that parse back to the same number. JSON has no infinite
 * numbers. */
static void print_real(double value, struct buffer *out)
{
    char text[40];
    int len;

    if (!isfinite(value))
        value = 0;
    len = snprintf(text, sizeof text, "%.15g", value);
    if (strtod(text, NULL) != value)
        len = snprintf(text, sizeof text, "%.17g", value);
    buffer_append(out, text, (size_t)len);
    if (strspn(text, "-0123456789") == (size_t)len)
        buffer_append_text(out, ".0");
}

static void print_enum(const ProtobufCEnumDescriptor *type, int number, struct buffer *out)
{
    const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(type, number);

    if (value)
        json_print_text(json_name_of_value(value), out);
    else
        buffer_append_text(out, "null"); /* From a newer release. */
}

static void print_bytes(const ProtobufCBinaryData *data, struct buffer *out)
{
    buffer_append(out, "\"", 1);
    base64_append((struct bytes){data->data, data->len}, out);
    buffer_append(out, "\"", 1);
}

void json_print_value(const ProtobufCFieldDescriptor *field, const void *at, struct buffer *out)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
        print_integer(*(const int32_t *)at, out);
        return;
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
        print_integer(*(const uint32_t *)at, out);
        return;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
        print_integer(*(const int64_t *)at, out);
        return;
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        print_digits(*(const uint64_t *)at, 1, out);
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
        buffer_append_text(out, *(const protobuf_c_boolean *)at ? "true" : "false");
        return;
    case PROTOBUF_C_TYPE_ENUM:
        print_enum(field->descriptor, *(const int *)at, out);
        return;
    case PROTOBUF_C_TYPE_STRING:
        json_print_text(*(char *const *)at, out);
        return;
    case PROTOBUF_C_TYPE_BYTES:
        print_bytes(at, out);
        return;
    case PROTOBUF_C_TYPE_MESSAGE:
        json_print(*(ProtobufCMessage *const *)at, out);
        return;
    }
}

static void print_list(const ProtobufCFieldDescriptor *field, const char *items, size_t count,
                       struct buffer *out)
{
    size_t size = message_value_size(field->type);

    buffer_append(out, "[", 1);
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            buffer_append(out, ",", 1);
        json_print_value(field, items + i * size, out);
    }
    buffer_append(out, "]", 1);
}

static void print_map(Ecs__MapEntry *const *entries, size_t count, struct buffer *out)
{
    buffer_append(out, "{", 1);
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            buffer_append(out, ",", 1);
        json_print_text(entries[i]->key ? entries[i]->key : "", out);
        buffer_append(out, ":", 1);
        json_print_text(entries[i]->value ? entries[i]->value : "", out);
    }
    buffer_append(out, "}", 1);
}

static void print_numbers(Cloudwatch__Number *const *entries, size_t count, struct buffer *out)
{
    buffer_append(out, "{", 1);
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            buffer_append(out, ",", 1);
        json_print_text(entries[i]->key, out);
        buffer_append(out, ":", 1);
        print_real(entries[i]->value, out);
    }
    buffer_append(out, "}", 1);
}

static void print_stages(Secrets__Stages *const *entries, size_t count, struct buffer *out)
{
    buffer_append(out, "{", 1);
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            buffer_append(out, ",", 1);
        json_print_text(entries[i]->version_id, out);
        buffer_append(out, ":[", 2);
        for (size_t j = 0; j < entries[i]->n_stages; j++) {
            if (j > 0)
                buffer_append(out, ",", 1);
            json_print_text(entries[i]->stages[j], out);
        }
        buffer_append(out, "]", 1);
    }
    buffer_append(out, "}", 1);
}

static void print_keyed(ProtobufCMessage *const *entries, size_t count, struct buffer *out)
{
    buffer_append(out, "{", 1);
    for (size_t i = 0; i < count; i++) {
        const ProtobufCFieldDescriptor *fields = entries[i]->descriptor->fields;
        const char *name = message_const_member(entries[i], char *, fields[0].offset);
        const ProtobufCMessage *value =
            message_const_member(entries[i], ProtobufCMessage *, fields[1].offset);

        if (i > 0)
            buffer_append(out, ",", 1);
        json_print_text(name ? name : "", out);
        buffer_append(out, ":", 1);
        if (value)
            json_print(value, out);
        else
            buffer_append_text(out, "{}");
    }
    buffer_append(out, "}", 1);
}

static bool is_stages(const ProtobufCFieldDescriptor *field)
{
    return field->descriptor == &secrets__stages__descriptor;
}

static bool is_map(const ProtobufCFieldDescriptor *field)
{
    return field->descriptor == &ecs__map_entry__descriptor;
}

static void print_field(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
                        struct buffer *out)
{
    const char *at = (const char *)message + field->offset;
    size_t count;

    if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        json_print_value(field, at, out);
        return;
    }
    count = message_const_member(message, size_t, field->quantifier_offset);
    if (is_map(field))
        print_map(*(Ecs__MapEntry *const *const *)(const void *)at, count, out);
    else if (field->descriptor == &cloudwatch__number__descriptor)
        print_numbers(*(Cloudwatch__Number *const *const *)(const void *)at, count, out);
    else if (field_is_keyed(field))
        print_keyed(*(ProtobufCMessage *const *const *)(const void *)at, count, out);
    else if (is_stages(field))
        print_stages(*(Secrets__Stages *const *const *)(const void *)at, count, out);
    else
        print_list(field, *(const char *const *)(const void *)at, count, out);
}

/* The JSON keys of a type's fields, each preformatted as ,"name": */
struct field_keys {
    size_t offset;  /* Offset of the key strings, which follow `ends`. */
    size_t ends[1]; /* End offset of each field's key within the key strings. */
};

static void *field_keys_new(const ProtobufCMessageDescriptor *type)
{
    size_t offset = sizeof(struct field_keys) + type->n_fields * sizeof(size_t);
    struct field_keys *field_keys = mem_zeroed(1, offset);
    scope(buffer_fini) struct buffer text = {0};

    for (unsigned i = 0; i < type->n_fields; i++) {
        buffer_append(&text, ",\"", 2);
        json_name_append(type, type->fields[i].name, &text);
        buffer_append(&text, "\":", 2);
        field_keys->ends[i] = text.len;
    }
    field_keys = mem_resize(field_keys, offset + text.len, 1);
    field_keys->offset = offset;
    if (text.len > 0)
        memcpy((char *)field_keys + offset, text.base, text.len);
    return field_keys;
}

static struct type_cache field_keys_cache;

void json_print(const ProtobufCMessage *message, struct buffer *out)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    const struct field_keys *field_keys = type_cache_get(&field_keys_cache, type, field_keys_new);
    const enum printed_list *lists = printed_lists(type);
    size_t begin = out->len;

    for (unsigned i = 0; i < type->n_fields; i++) {
        size_t from;

        if (!member_is_printed(message, lists, i))
            continue;
        from = i > 0 ? field_keys->ends[i - 1] : 0;
        buffer_append(out, (const char *)field_keys + field_keys->offset + from,
                      field_keys->ends[i] - from);
        print_field(message, &type->fields[i], out);
    }
    if (out->len == begin)
        buffer_append(out, "{", 1);
    out->base[begin] = '{';
    buffer_append(out, "}", 1);
}
