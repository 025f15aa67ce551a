#include "proto/codec/outline.h"

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "proto/command.pb-c.h"

enum { VARINT_MAX = 10, WIRE_VARINT = 0, WIRE_BYTES = 2 };

static bool read_varint(struct bytes *left, uint64_t *out)
{
    const uint8_t *at = left->base;

    *out = 0;
    for (size_t i = 0; i < left->len && i < VARINT_MAX; i++) {
        *out |= (uint64_t)(at[i] & 0x7f) << (7 * i);
        if (at[i] & 0x80)
            continue;
        *left = (struct bytes){at + i + 1, left->len - i - 1};
        return true;
    }
    return false;
}

bool outline_next(struct bytes *left, struct outline_member *out)
{
    const uint8_t *from = left->base;
    uint64_t tag;

    if (left->len >= 2 && (from[0] | from[1]) < 0x80) { /* Most fields: one byte for each. */
        tag = from[0];
        out->value = from[1];
        *left = (struct bytes){from + 2, left->len - 2};
    } else if (!read_varint(left, &tag) || !read_varint(left, &out->value)) {
        return false;
    }
    out->number = (uint32_t)(tag >> 3);
    out->wire = tag & 7;
    out->content = (struct bytes){0};
    if (out->wire == WIRE_BYTES) {
        if (out->value > left->len)
            return false;
        out->content = (struct bytes){left->base, (size_t)out->value};
        *left = (struct bytes){(const uint8_t *)left->base + out->value,
                               left->len - (size_t)out->value};
    } else if (out->wire != WIRE_VARINT) {
        return false;
    }
    out->whole = (struct bytes){from, (size_t)((const uint8_t *)left->base - from)};
    return true;
}

void outline_read(struct bytes command, struct outline *out)
{
    struct outline_member member = {0};
    struct bytes body;

    *out = (struct outline){0};
    while (out->body == 0 && outline_next(&command, &member)) {
        if (member.number == 1 && member.wire == WIRE_VARINT)
            out->time_ms = member.value;
        else
            out->body = member.number;
    }
    if (out->body == 0 || member.wire != WIRE_BYTES)
        return;
    body = member.content;
    if (outline_next(&body, &member))
        out->request = member.whole;
}

const char *outline_name(uint32_t body)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field(&command__command__descriptor, body);

    return field ? field->name : "unknown";
}
