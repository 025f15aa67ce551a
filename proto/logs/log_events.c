#include "proto/logs/log_events.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/utf8.h"

enum { LOOKED_AT = 1024, STEPS = 100000 };

/* What the parts of a time look like. */
static const struct {
    char letter;
    const char *looks;
} parts[] = {
    {'a', "(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)"},
    {'A', "(?:Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day"},
    {'b', "(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)"},
    {'B', "(?:January|February|March|April|May|June|July|August|September|October|November|"
          "December)"},
    {'d', "\\d{2}"},
    {'f', "\\d{6}"},
    {'H', "\\d{2}"},
    {'I', "\\d{2}"},
    {'j', "\\d{3}"},
    {'L', "\\.\\d{3}"},
    {'m', "\\d{2}"},
    {'M', "\\d{2}"},
    {'p', "[AP]M"},
    {'S', "\\d{2}"},
    {'U', "\\d{2}"},
    {'w', "\\d"},
    {'y', "\\d{2}"},
    {'Y', "\\d{4}"},
    {'z', "[+-]\\d{4}"},
    {'Z', "[A-Z]{1,4}T?"},
};

static const char *option(const Ecs__LogConfiguration *logging, const char *name)
{
    for (size_t i = 0; logging && i < logging->n_options; i++)
        if (logging->options[i]->key && strcmp(logging->options[i]->key, name) == 0)
            return logging->options[i]->value;
    return NULL;
}

static void append_part(char letter, struct buffer *out)
{
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        if (parts[i].letter == letter)
            buffer_append_format(out, "(?:%s)", parts[i].looks);
    if (letter == '%')
        buffer_append_text(out, "%");
}

/* Whether this "[" has a part of a time before its "]", and so cannot mean a class. */
static bool encloses_part(const char *bracket)
{
    const char *end = bracket + strcspn(bracket, "]");
    const char *percent = strchr(bracket, '%');

    return percent && percent + 1 < end;
}

/* Append the format with its parts expanded, and the rest as a regular expression or as text. */
static void append_format(const char *format, bool is_text, struct buffer *out)
{
    for (const char *at = format; *at; at++) {
        if (*at == '%' && at[1]) {
            append_part(*++at, out);
            continue;
        }
        if (is_text ? strchr("\\^$.|?*+()[]{}", *at) != NULL : *at == '[' && encloses_part(at))
            buffer_append_text(out, "\\");
        else if (*at == '\\' && at[1] && at[1] != '%')
            buffer_append(out, at++, 1);
        buffer_append(out, at, 1);
    }
}

/* Whether it is well-formed, and does not find every line. */
static bool is_useful(const char *begins)
{
    scope(pattern_free) struct pattern *pattern = NULL;
    scope(text_free) char *problem = NULL;

    return log_events_parse(begins, &pattern, &problem) == 0 && !log_event_begins(pattern, "", 0);
}

/* Docker reads the format as a regular expression. Lines that have it as plain text count too, as
 * formats such as "[%d/%b/%Y]" are meant. */
static char *pattern_of_time(const char *format)
{
    scope(buffer_fini) struct buffer out = {0};
    size_t text_len;

    append_format(format, true, &out);
    text_len = out.len;
    buffer_append_text(&out, "|");
    append_format(format, false, &out);
    if (!is_useful(buffer_text(&out)))
        out.len = text_len;
    return mem_string(buffer_text(&out));
}

char *log_events_begin(const Ecs__LogConfiguration *logging)
{
    const char *pattern = option(logging, "awslogs-multiline-pattern");
    const char *time = option(logging, "awslogs-datetime-format");

    if (pattern && *pattern)
        return mem_string(pattern);
    return time && *time ? pattern_of_time(time) : NULL;
}

int log_events_parse(const char *begins, struct pattern **out, char **out_problem)
{
    scope(text_free) char *anywhere = mem_format("(?s:.*?)(?:%s)(?s:.*)", begins);
    size_t offset;
    int r = pattern_parse(anywhere, out, &offset, out_problem);

    if (r == 0) {
        pattern_limit(*out, STEPS);
        pattern_limit_memory(*out);
    }
    return r;
}

bool log_event_begins(const struct pattern *begins, const char *line, size_t len)
{
    char text[LOOKED_AT + 1];

    len = len < LOOKED_AT ? len : utf8_cut(line, LOOKED_AT);
    memcpy(text, line, len);
    text[len] = '\0';
    return pattern_match(begins, text) == PATTERN_MATCHES;
}
