#include "proto/wire/xml.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

#include "proto/cloudwatch.pb-c.h"
#include "proto/codec/json.h"
#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/ecs.pb-c.h"
#include "proto/wire/flat.h"
#include "proto/wire/list_item.h"
#include "server/base/base64.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/base/utf8.h"

/* Return the character's escape, or NULL if it needs none. */
static const char *escape_of(unsigned char c)
{
    switch (c) {
    case '&':
        return "&amp;";
    case '<':
        return "&lt;";
    case '>':
        return "&gt;";
    case '"':
        return "&quot;";
    case '\r': /* An XML parser would convert it to a line feed. */
        return "&#13;";
    default:
        return c < 0x20 && c != '\t' && c != '\n' ? "\xef\xbf\xbd" : NULL;
    }
}

/* Return whether XML allows the character, which excludes U+FFFE and U+FFFF. */
static bool is_character(const unsigned char *at, size_t len)
{
    return len > 0 && !(len == 3 && at[0] == 0xef && at[1] == 0xbf && at[2] >= 0xbe);
}

void xml_print_text(const char *text, struct buffer *out)
{
    const unsigned char *at = (const unsigned char *)text;

    while (*at) {
        const char *escape = escape_of(*at);
        size_t len = utf8_sequence(at);

        if (!escape && is_character(at, len))
            buffer_append(out, at, len);
        else
            buffer_append_text(out, escape ? escape : "\xef\xbf\xbd");
        at += len > 0 ? len : 1;
    }
}

static void print_value(const ProtobufCFieldDescriptor *field, const void *at,
                        enum xml_dialect dialect, struct buffer *out)
{
    const ProtobufCBinaryData *bytes = at;

    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        xml_print(*(ProtobufCMessage *const *)at, dialect, out);
    } else if (field->type == PROTOBUF_C_TYPE_STRING) {
        xml_print_text(*(char *const *)at, out);
    } else if (field->type == PROTOBUF_C_TYPE_BYTES) {
        base64_append((struct bytes){bytes->data, bytes->len}, out);
    } else if (field->type == PROTOBUF_C_TYPE_SFIXED64) {
        timestamp_print(*(const int64_t *)at, out);
    } else if (field->type == PROTOBUF_C_TYPE_ENUM) {
        const ProtobufCEnumValue *value =
            protobuf_c_enum_descriptor_get_value(field->descriptor, *(const int *)at);

        buffer_append_text(out, value ? json_name_of_value(value) : "");
    } else {
        json_print_value(field, at, out);
    }
}

static void print_entry(const Ecs__MapEntry *entry, struct buffer *out)
{
    buffer_append_text(out, "<entry><key>");
    xml_print_text(entry->key ? entry->key : "", out);
    buffer_append_text(out, "</key><value>");
    xml_print_text(entry->value ? entry->value : "", out);
    buffer_append_text(out, "</value></entry>");
}

static void print_number(const Cloudwatch__Number *entry, struct buffer *out)
{
    const ProtobufCFieldDescriptor *value =
        protobuf_c_message_descriptor_get_field_by_name(entry->base.descriptor, "value");

    buffer_append_text(out, "<entry><key>");
    xml_print_text(entry->key, out);
    buffer_append_text(out, "</key><value>");
    json_print_value(value, &entry->value, out);
    buffer_append_text(out, "</value></entry>");
}

static const char *ec2_item_name(const ProtobufCMessageDescriptor *type)
{
    return text_equals(type->name, "ec2.ResponseInterface") ? "groupId" : "item";
}

static void print_list(const ProtobufCMessageDescriptor *type,
                       const ProtobufCFieldDescriptor *field, const char *items, size_t count,
                       enum xml_dialect dialect, struct buffer *out)
{
    const char *name = dialect == XML_EC2 ? ec2_item_name(type) : list_item_name(type, field);
    size_t size = message_value_size(field->type);

    for (size_t i = 0; i < count; i++) {
        const void *at = items + i * size;

        if (field->descriptor == &ecs__map_entry__descriptor) {
            print_entry(*(Ecs__MapEntry *const *)at, out);
            continue;
        }
        if (field->descriptor == &cloudwatch__number__descriptor) {
            print_number(*(Cloudwatch__Number *const *)at, out);
            continue;
        }
        buffer_append_format(out, "<%s>", name);
        print_value(field, at, dialect, out);
        buffer_append_format(out, "</%s>", name);
    }
}

static void print_flat_entry(const Ecs__MapEntry *entry, const char *name, struct buffer *out)
{
    const char *key = strcmp(name, "Tag") == 0 ? "Key" : "Name";

    buffer_append_format(out, "<%s>", key);
    xml_print_text(entry->key ? entry->key : "", out);
    buffer_append_format(out, "</%s><Value>", key);
    xml_print_text(entry->value ? entry->value : "", out);
    buffer_append_text(out, "</Value>");
}

static void print_flat(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
                       const char *name, struct buffer *out)
{
    const char *items = message_const_member(message, char *, field->offset);
    size_t count = message_const_member(message, size_t, field->quantifier_offset);

    for (size_t i = 0; i < count; i++) {
        const void *at = items + i * message_value_size(field->type);

        buffer_append_format(out, "<%s>", name);
        if (field->descriptor == &ecs__map_entry__descriptor)
            print_flat_entry(*(Ecs__MapEntry *const *)at, name, out);
        else
            print_value(field, at, XML_QUERY, out);
        buffer_append_format(out, "</%s>", name);
    }
}

/* Route 53's model forbids these lists to be empty, and clients send back what they have read. */
static bool is_omitted_in_rest(const ProtobufCMessage *message,
                               const ProtobufCFieldDescriptor *field)
{
    static const char *const lists[] = {"regions", "resource_records", "vpcs", NULL};

    return text_in_list(field->name, lists) && !message_has_value(message, field->name);
}

static bool is_present(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return field->descriptor != &cloudwatch__number__descriptor ||
               message_const_member(message, size_t, field->quantifier_offset) > 0;
    if (field->type == PROTOBUF_C_TYPE_STRING || field->type == PROTOBUF_C_TYPE_MESSAGE)
        return message_const_member(message, void *, field->offset) != NULL;
    return message_const_member(message, protobuf_c_boolean, field->quantifier_offset);
}

static void print_tag(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
                      enum xml_dialect dialect, const char *opening, struct buffer *out)
{
    size_t at;

    buffer_append_text(out, opening);
    at = out->len;
    json_name_append(message->descriptor, field->name, out);
    if (dialect == XML_EC2)
        out->base[at] = (uint8_t)tolower(out->base[at]);
    buffer_append_text(out, ">");
}

void xml_print(const ProtobufCMessage *message, enum xml_dialect dialect, struct buffer *out)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const char *at = (const char *)message + field->offset;
        const char *flat = flat_name(message->descriptor, field);

        if (flat)
            print_flat(message, field, flat, out);
        if (flat || !is_present(message, field) ||
            (dialect == XML_REST && is_omitted_in_rest(message, field)))
            continue;
        print_tag(message, field, dialect, "<", out);
        if (field->label == PROTOBUF_C_LABEL_REPEATED)
            print_list(message->descriptor, field, *(const char *const *)(const void *)at,
                       message_const_member(message, size_t, field->quantifier_offset), dialect,
                       out);
        else
            print_value(field, at, dialect, out);
        print_tag(message, field, dialect, "</", out);
    }
}
