#include "server/base/utf8.h"

size_t utf8_sequence(const unsigned char *at)
{
    static const struct {
        unsigned char from, to;  /* First byte. */
        unsigned char low, high; /* Second byte: no overlong form, no surrogate. */
        size_t len;
    } shapes[] = {
        {0x01, 0x7f, 0x00, 0x00, 1}, {0xc2, 0xdf, 0x80, 0xbf, 2}, {0xe0, 0xe0, 0xa0, 0xbf, 3},
        {0xe1, 0xec, 0x80, 0xbf, 3}, {0xed, 0xed, 0x80, 0x9f, 3}, {0xee, 0xef, 0x80, 0xbf, 3},
        {0xf0, 0xf0, 0x90, 0xbf, 4}, {0xf1, 0xf3, 0x80, 0xbf, 4}, {0xf4, 0xf4, 0x80, 0x8f, 4},
    };

    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) {
        if (at[0] < shapes[i].from || at[0] > shapes[i].to)
            continue;
        if (shapes[i].len > 1 && (at[1] < shapes[i].low || at[1] > shapes[i].high))
            return 0;
        for (size_t n = 2; n < shapes[i].len; n++)
            if ((at[n] & 0xc0) != 0x80)
                return 0;
        return shapes[i].len;
    }
    return 0;
}

size_t utf8_length(const char *text)
{
    const unsigned char *at = (const unsigned char *)text;
    size_t len;

    do {
        while (*at > 0 && *at < 0x80)
            at++;
        len = utf8_sequence(at);
        at += len;
    } while (len > 0);
    return (size_t)(at - (const unsigned char *)text);
}

size_t utf8_cut(const void *base, size_t len)
{
    const unsigned char *text = base;

    for (size_t back = 1; back <= 3 && back <= len; back++) {
        unsigned char byte = text[len - back];
        size_t needed = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1;

        if ((byte & 0xc0) != 0x80)
            return needed > back ? len - back : len;
    }
    return len;
}
