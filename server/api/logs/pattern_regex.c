#include "server/api/logs/pattern_regex.h"

#include <string.h>

#include "server/base/mem.h"

enum {
    ASCII_END = 0x80,
    SUBSTITUTE = 0x1a,
};

/* Return NULL if `text` is malformed. The caller frees the result. */
static struct pattern *compile(const char *text)
{
    scope(text_free) char *problem = NULL;
    struct pattern *regex = NULL;
    size_t offset;

    return pattern_parse_search(text, &regex, &offset, &problem) == 0 ? regex : NULL;
}

static bool is_ascii(const char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text >= ASCII_END)
            return false;
    return true;
}

struct pattern *log_regex_read(const char **at, const char **out_error)
{
    const size_t len = strcspn(*at, "%");
    scope(text_free) char *text = mem_format("%.*s", (int)len, *at);
    struct pattern *regex;

    if (!(*at)[len]) {
        *out_error = "a regular expression must end with %";
        return NULL;
    }
    regex = len > 0 && is_ascii(text) ? compile(text) : NULL;
    if (!regex) {
        *out_error = "a regular expression is malformed, is not ASCII, or has a back reference";
        return NULL;
    }
    *at += len + 1;
    return regex;
}

/* Lines need not be UTF-8, so each non-ASCII byte is treated as one placeholder character. */
bool log_regex_matches(const struct pattern *regex, struct bytes text)
{
    scope(text_free) char *ascii = mem_zeroed(1, text.len + 1);
    const unsigned char *from = text.base;

    for (size_t i = 0; i < text.len; i++)
        ascii[i] = (char)(from[i] > 0 && from[i] < ASCII_END ? from[i] : SUBSTITUTE);
    return pattern_search(regex, ascii) == PATTERN_MATCHES;
}
