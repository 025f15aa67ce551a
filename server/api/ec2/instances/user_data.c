#include "server/api/ec2/instances/user_data.h"

#include <ctype.h>
#include <zlib.h>

#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"

#define BLANKS   " \t"
#define QUOTES   "\\\"'"
#define WORD_END QUOTES BLANKS "\r\n;>|&)"

enum { TEXT_BYTES_MAX = 128 * 1024, INDIRECTIONS_MAX = 4, GZIP_FORMAT = 16 };

/* Return NULL if the data is damaged or too large. */
static char *gunzip(const struct buffer *data)
{
    scope(text_free) char *text = mem_zeroed(1, TEXT_BYTES_MAX + 1);
    z_stream stream = {.next_in = data->base,
                       .avail_in = (uInt)data->len,
                       .next_out = (Bytef *)text,
                       .avail_out = TEXT_BYTES_MAX};
    int r = inflateInit2(&stream, GZIP_FORMAT + MAX_WBITS);

    if (r == Z_OK)
        r = inflate(&stream, Z_FINISH);
    inflateEnd(&stream);
    if (r == Z_MEM_ERROR)
        mem_must_have(NULL);
    return r == Z_STREAM_END ? steal(text) : NULL;
}

static char *decode(const char *encoded)
{
    scope(buffer_fini) struct buffer data = {0};

    if (encoded && *encoded && !base64_read(encoded, &data))
        return NULL;
    return text_starts_with(buffer_text(&data), "\x1f\x8b") ? gunzip(&data)
                                                            : mem_string(buffer_text(&data));
}

static void blank_comments(char *text)
{
    for (char *at = text; (at = strchr(at, '#')); at++)
        if (at == text || isspace((unsigned char)at[-1]))
            memset(at, ' ', strcspn(at, "\n"));
}

static bool is_identifier_char(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

/* Return the last non-empty value that is assigned to the variable before `end`, or NULL. */
static const char *find_value(const char *text, const char *end, struct bytes variable)
{
    const char *found = NULL;

    for (const char *at = text; at < end; at++) {
        const char *word = at;

        if (text_starts_with(at, "\\n")) { /* As in printf "A=1\nB=2". */
            at++;
            continue;
        }
        while (is_identifier_char(*at))
            at++;
        if ((size_t)(at - word) == variable.len && memcmp(word, variable.base, variable.len) == 0) {
            const char *value = at + strspn(at, BLANKS);

            if (*value++ == '=') {
                value += *at == '=' ? 0 : strspn(value, BLANKS);
                value += strspn(value, QUOTES);
                found = strchr(WORD_END, *value) ? found : value;
            }
        }
        at -= at > word;
    }
    return found;
}

/* If the value is $NAME or ${NAME}, return that variable's value. Otherwise return NULL. */
static const char *dereference(const char *text, const char *value)
{
    size_t len = strcspn(value, WORD_END);
    size_t braces = len > 2 && value[1] == '{' && value[len - 1] == '}';
    const struct bytes name = {value + 1 + braces, len - 1 - 2 * braces};
    const char *line = memrchr(text, '\n', (size_t)(value - text));

    return line && name.len > 0 ? find_value(text, line, name) : NULL;
}

/* Return whether more of the value follows its closing quote, as in "web-"$STAGE. */
static bool is_concatenated(const char *value)
{
    const char *rest = value + strcspn(value, WORD_END);

    return strcspn(rest + strspn(rest, "\"'"), WORD_END ",]") > 0;
}

char *user_data_cluster(const char *encoded, const char *fallback)
{
    scope(text_free) char *text = decode(encoded), *word = NULL;
    const char *value;
    char *name = NULL;

    if (!text)
        return NULL;
    blank_comments(text);
    value = find_value(text, text + strlen(text),
                       text_bytes(strstr(text, "[settings.ecs]") ? "cluster" : "ECS_CLUSTER"));
    if (!value)
        return mem_string(fallback);
    for (unsigned i = 0; i < INDIRECTIONS_MAX && value && *value == '$'; i++)
        value = is_concatenated(value) ? NULL : dereference(text, value);
    if (!value || is_concatenated(value))
        return NULL;
    word = mem_format("%.*s", (int)strcspn(value, WORD_END), value);
    return arn_parse_cluster(word, &name) == 0 ? name : NULL;
}
