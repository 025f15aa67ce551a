#include "server/worker/logs/error_line.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"

/* ---- cleaning a line */

/* Return the length of the UTF-8 character, or 0 if it is invalid. */
static size_t character_at(const uint8_t *at, size_t len)
{
    size_t count = *at < 0x80 ? 1 : *at < 0xc2 ? 0 : *at < 0xe0 ? 2 : *at < 0xf0 ? 3 : 4;

    if (count == 0 || count > len || *at > 0xf4)
        return 0;
    for (size_t i = 1; i < count; i++)
        if ((at[i] & 0xc0) != 0x80)
            return 0;
    if ((*at == 0xe0 && at[1] < 0xa0) || (*at == 0xed && at[1] > 0x9f) ||
        (*at == 0xf0 && at[1] < 0x90) || (*at == 0xf4 && at[1] > 0x8f))
        return 0;
    return count;
}

/* Return the length of an escape sequence, as used for colours: ESC [ parameters letter. */
static size_t escape_at(const uint8_t *at, size_t len)
{
    size_t count = 2;

    if (len < 2 || at[0] != 0x1b || at[1] != '[')
        return 0;
    while (count < len && at[count] < 0x40)
        count++;
    return count < len ? count + 1 : count;
}

/* Return a copy without control characters. The caller frees the result. */
static char *clean(const uint8_t *at, size_t len)
{
    scope(buffer_fini) struct buffer out = {0};

    while (len > 0 && out.len < ERROR_LINE_BYTES) {
        size_t skipped = escape_at(at, len);
        size_t count = skipped ? skipped : character_at(at, len);

        if (!skipped && count > 0 && *at >= 0x20 && *at != 0x7f)
            buffer_append(&out, at, count);
        else if (!skipped)
            buffer_append(&out, *at == '\t' ? " " : "?", 1);
        count += count == 0;
        at += count;
        len -= count;
    }
    if (len > 0)
        buffer_append_text(&out, "…");
    return mem_string(buffer_text(&out));
}

/* ---- choosing the line */

static bool mentions_error(const char *line, size_t len)
{
    static const char *const words[] = {"error", "exception", "panic", "fatal"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        for (size_t at = 0, count = strlen(words[i]); at + count <= len; at++)
            if (strncasecmp(line + at, words[i], count) == 0)
                return true;
    return false;
}

static bool is_blank(const char *line, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (!strchr(" \t\r", line[i]) || !line[i])
            return false;
    return true;
}

char *error_line_in(const char *text, size_t len)
{
    struct bytes last = {0}, best = {0};

    while (len > 0) {
        const char *end = memchr(text, '\n', len);
        size_t count = end ? (size_t)(end - text) : len;
        struct bytes line = {text, count - (count > 0 && text[count - 1] == '\r')};

        if (!is_blank(text, count))
            last = line;
        if (count > 0 && *text != ' ' && *text != '\t' && mentions_error(text, count))
            best = line;
        count += end != NULL;
        text += count;
        len -= count;
    }
    if (best.len == 0)
        best = last;
    return best.len ? clean(best.base, best.len) : NULL;
}
