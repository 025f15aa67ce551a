#include "server/model/logs/log_events.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/utf8.h"

enum { MATCHED_BYTES = 1024, STEPS = 100000 };

/* The regular expression for each strftime directive. */
static const struct {
    char letter;
    const char *regex;
} directives[] = {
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

static void append_directive(char letter, struct buffer *out)
{
    for (size_t i = 0; i < sizeof directives / sizeof *directives; i++)
        if (directives[i].letter == letter)
            buffer_append_format(out, "(?:%s)", directives[i].regex);
    if (letter == '%')
        buffer_append_text(out, "%");
}

/* Return whether this "[" has a directive before its "]", and so cannot be a character class. */
static bool encloses_directive(const char *bracket)
{
    const char *end = bracket + strcspn(bracket, "]");
    const char *percent = strchr(bracket, '%');

    return percent && percent + 1 < end;
}

/* Append the format with its directives expanded, treating the rest as a regular expression or as
 * literal text. */
static void append_format(const char *format, bool is_literal, struct buffer *out)
{
    for (const char *at = format; *at; at++) {
        if (*at == '%' && at[1]) {
            append_directive(*++at, out);
            continue;
        }
        if (is_literal ? strchr("\\^$.|?*+()[]{}", *at) != NULL
                       : *at == '[' && encloses_directive(at))
            buffer_append_text(out, "\\");
        else if (*at == '\\' && at[1] && at[1] != '%')
            buffer_append(out, at++, 1);
        buffer_append(out, at, 1);
    }
}

/* Return whether the expression is valid and does not match every line. */
static bool is_useful(const char *begins)
{
    scope(pattern_free) struct pattern *pattern = NULL;
    scope(text_free) char *problem = NULL;

    return log_events_parse(begins, &pattern, &problem) == 0 && !log_event_begins(pattern, "", 0);
}

/* Docker reads the format as a regular expression. Also match it as literal text, which is what
 * formats such as "[%d/%b/%Y]" intend. */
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

char *log_events_start_pattern(const Ecs__LogConfiguration *logging)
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
    char text[MATCHED_BYTES + 1];

    len = len < MATCHED_BYTES ? len : utf8_cut(line, MATCHED_BYTES);
    memcpy(text, line, len);
    text[len] = '\0';
    return pattern_match(begins, text) == PATTERN_MATCHES;
}
