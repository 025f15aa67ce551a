#include "server/base/safe_text.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/utf8.h"

static uint32_t decode(const unsigned char *at, size_t len)
{
    uint32_t code = len == 1 ? *at : *at & (0x7fu >> len);

    for (size_t i = 1; i < len; i++)
        code = code << 6 | (at[i] & 0x3fu);
    return code;
}

static bool is_unsafe(uint32_t code)
{
    static const struct {
        uint32_t first, last;
    } ranges[] = {
        {0x0000, 0x001f}, {0x007f, 0x009f}, {0x061c, 0x061c},
        {0x200e, 0x200f}, {0x2028, 0x202e}, {0x2066, 0x2069},
    };

    for (size_t i = 0; i < sizeof ranges / sizeof *ranges && code >= ranges[i].first; i++)
        if (code <= ranges[i].last)
            return true;
    return false;
}

size_t safe_text_next(const char *text, char escape[SAFE_TEXT_ESCAPE_BYTES])
{
    const unsigned char *at = (const unsigned char *)text;
    size_t len = *at < 0x80 ? 1 : utf8_sequence(at);

    *escape = '\0';
    if (len == 0)
        snprintf(escape, SAFE_TEXT_ESCAPE_BYTES, "\\x%02x", *at);
    else if (is_unsafe(decode(at, len)))
        snprintf(escape, SAFE_TEXT_ESCAPE_BYTES, "\\u%04x", (uint16_t)decode(at, len));
    return len > 0 ? len : 1;
}

char *safe_text_masked(const char *text)
{
    char *masked = mem_zeroed(1, strlen(text) + 1), *to = masked;
    char escape[SAFE_TEXT_ESCAPE_BYTES];

    for (size_t len; *text; text += len) {
        len = safe_text_next(text, escape);
        to = *escape ? mempcpy(to, "?", 1) : mempcpy(to, text, len);
    }
    return masked;
}
