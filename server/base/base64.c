#include "server/base/base64.h"

#include <string.h>

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void base64_append(struct bytes bytes, struct buffer *out)
{
    const uint8_t *from = bytes.base;
    uint8_t *to = buffer_extend(out, (bytes.len + 2) / 3 * 4);

    for (size_t left = bytes.len; left > 0; to += 4) {
        size_t count = left < 3 ? left : 3;
        uint32_t group = (uint32_t)from[0] << 16 | (count > 1 ? (uint32_t)from[1] << 8 : 0) |
                         (count > 2 ? from[2] : 0);

        to[0] = (uint8_t)digits[group >> 18];
        to[1] = (uint8_t)digits[group >> 12 & 63];
        to[2] = count > 1 ? (uint8_t)digits[group >> 6 & 63] : '=';
        to[3] = count > 2 ? (uint8_t)digits[group & 63] : '=';
        from += count;
        left -= count;
    }
}

/* Decode four characters, the last one or two of which may be padding. Returns the number of
 * bytes, 0 if they are not base64; the unused bits before padding must be 0. */
static size_t read_group(const char *text, bool is_last, uint8_t out[3])
{
    size_t padding = !is_last ? 0 : text[2] == '=' && text[3] == '=' ? 2 : text[3] == '=';
    uint32_t group = 0;

    for (size_t i = 0; i < 4; i++) {
        const char *digit = i < 4 - padding ? strchr(digits, text[i]) : digits;

        if (!digit)
            return 0;
        group = group << 6 | (uint32_t)(digit - digits);
    }
    if (group & (padding == 2 ? 0xffff : padding == 1 ? 0xff : 0))
        return 0;
    out[0] = (uint8_t)(group >> 16);
    out[1] = (uint8_t)(group >> 8);
    out[2] = (uint8_t)group;
    return 3 - padding;
}

bool base64_read(const char *text, struct buffer *out)
{
    size_t len = strlen(text), before = out->len;
    uint8_t group[3];

    if (len % 4 != 0)
        return false;
    for (size_t at = 0; at < len; at += 4) {
        size_t count = read_group(text + at, at + 4 == len, group);

        if (count == 0) {
            out->len = before;
            return false;
        }
        buffer_append(out, group, count);
    }
    return true;
}
