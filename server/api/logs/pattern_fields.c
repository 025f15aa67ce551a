#include "server/api/logs/pattern_fields.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/logs/pattern_condition.h"
#include "server/base/mem.h"
#include "server/base/number.h"

struct field {
    char *name;                  /* NULL if unnamed. */
    struct condition *condition; /* NULL matches any value. */
};

struct field_pattern {
    struct field fields[LOG_PATTERN_PARTS];
    size_t count;
    bool has_ellipsis;
    size_t before_ellipsis; /* The number of fields before the ellipsis. */
};

void field_pattern_free(struct field_pattern *pattern)
{
    for (size_t i = 0; pattern && i < pattern->count; i++) {
        free(pattern->fields[i].name);
        condition_free(pattern->fields[i].condition);
    }
    free(pattern);
}

/* Return the index of the field with this name, or the field count if there is none. */
static size_t index_of(const struct field_pattern *pattern, const char *name)
{
    size_t i = 0;

    while (i < pattern->count &&
           (!pattern->fields[i].name || strcmp(pattern->fields[i].name, name) != 0))
        i++;
    return i;
}

/* Return 0 if `name` is not a number. */
static size_t number_of(const char *name)
{
    return name[strspn(name, "0123456789")] ? 0 : number_prefix(name);
}

bool field_pattern_has(const struct field_pattern *pattern, const char *name)
{
    return index_of(pattern, name) < pattern->count || number_of(name) > 0;
}

/* ---- parsing */

/* A field with a condition is named by the first name in the condition. */
static void read_field(struct pattern_parser *parser, struct field *out)
{
    const char *name = parser->at + strspn(parser->at, " \t\n(");
    const size_t len = strcspn(name, FIELD_NAME_ENDS);
    const char *next = name + len + strspn(name + len, " \t\n");

    out->name = len > 0 ? mem_format("%.*s", (int)len, name) : NULL;
    if (*parser->at != '(' && (!*next || *next == ',' || *next == ']'))
        parser->at = next;
    else
        out->condition = condition_parse(parser);
}

static void read_item(struct pattern_parser *parser, struct field_pattern *pattern)
{
    if (pattern_accept(parser, "...")) {
        if (pattern->has_ellipsis)
            parser->error = "... can appear only once";
        pattern->has_ellipsis = true;
        pattern->before_ellipsis = pattern->count;
    } else if (pattern->count == LOG_PATTERN_PARTS) {
        parser->error = "it has too many fields";
    } else {
        read_field(parser, &pattern->fields[pattern->count++]);
    }
}

static const char *check_names(const struct field_pattern *pattern,
                               const struct pattern_parser *parser)
{
    for (size_t i = 0; i < parser->name_count; i++)
        if (index_of(pattern, parser->names[i]) == pattern->count)
            return "a condition names a field that is not in the pattern";
    for (size_t i = 0; i < pattern->count; i++)
        if (pattern->fields[i].name && index_of(pattern, pattern->fields[i].name) != i)
            return "two fields have the same name";
    return NULL;
}

struct field_pattern *field_pattern_parse(const char *text, const char **out_error)
{
    struct pattern_parser parser = {.at = text + 1, .uses_fields = true};
    struct field_pattern *pattern = mem_new(struct field_pattern);

    if (parser.at[strspn(parser.at, " \t\n")] == ']')
        pattern->has_ellipsis = true; /* [] is [...]. */
    else
        do
            read_item(&parser, pattern);
        while (!parser.error && pattern_accept(&parser, ","));
    pattern_expect_end(&parser, "]", "a comma or the closing bracket is missing");
    if (!parser.error)
        parser.error = check_names(pattern, &parser);
    if (!parser.error)
        return pattern;
    field_pattern_free(pattern);
    *out_error = parser.error;
    return NULL;
}

/* ---- splitting lines */

struct splitter {
    const char *at, *end;
    bool lacks_bracket; /* The rest of the line has no ]. */
};

static struct splitter splitter_of(struct bytes line)
{
    struct splitter splitter = {.at = line.base, .end = (const char *)line.base + line.len};

    while (splitter.end > splitter.at && isspace((unsigned char)splitter.end[-1]))
        splitter.end--;
    return splitter;
}

/* Return the quote or bracket that closes the next field, or NULL. */
static const char *find_closing(struct splitter *splitter)
{
    const char *at = splitter->at + 1;

    if (*splitter->at == '[' && !splitter->lacks_bracket) {
        at = memchr(at, ']', (size_t)(splitter->end - at));
        splitter->lacks_bracket = !at;
        return at;
    }
    for (; *splitter->at == '"' && at < splitter->end; at++) {
        if (*at == '"')
            return at;
        at += *at == '\\' && at + 1 < splitter->end;
    }
    return NULL;
}

/* Split off the next field. With `takes_rest` it includes any following fields. Return false at the
 * end of the line. */
static bool split_field(struct splitter *splitter, bool takes_rest, struct bytes *out)
{
    const char *from, *closing;

    while (splitter->at < splitter->end && isspace((unsigned char)*splitter->at))
        splitter->at++;
    if (splitter->at == splitter->end)
        return false;
    from = splitter->at;
    closing = find_closing(splitter);
    if (closing && (!takes_rest || closing + 1 == splitter->end)) {
        splitter->at = closing + 1;
        *out = (struct bytes){from + 1, (size_t)(closing - from - 1)};
        return true;
    }
    while (splitter->at < splitter->end && (takes_rest || !isspace((unsigned char)*splitter->at)))
        splitter->at++;
    *out = (struct bytes){from, (size_t)(splitter->at - from)};
    return true;
}

/* A line, split by a pattern. */
struct split_line {
    const struct field_pattern *pattern;
    struct bytes line;
    size_t ellipsis_count;                  /* The number of fields that the ellipsis covers. */
    struct bytes values[LOG_PATTERN_PARTS]; /* The values of the pattern's fields. */
};

/* Split off the line's field with this number. *out_index is its index in the pattern, or the
 * pattern's field count if the ellipsis covers it. */
static bool split_next(const struct split_line *split, struct splitter *splitter, size_t number,
                       size_t *out_index, struct bytes *out)
{
    const struct field_pattern *pattern = split->pattern;

    if (number <= pattern->before_ellipsis)
        *out_index = number - 1;
    else if (number <= pattern->before_ellipsis + split->ellipsis_count)
        *out_index = pattern->count;
    else
        *out_index = number - 1 - split->ellipsis_count;
    return split_field(splitter, !pattern->has_ellipsis && number == pattern->count, out);
}

/* Return false if the line has too few fields. */
static bool split_line(const struct field_pattern *pattern, struct bytes line,
                       struct split_line *out)
{
    struct splitter splitter = splitter_of(line);
    struct bytes value;
    size_t count = 0, index;

    while ((pattern->has_ellipsis || count < pattern->count) &&
           split_field(&splitter, false, &value))
        count++;
    if (count < pattern->count)
        return false;
    out->pattern = pattern;
    out->line = line;
    out->ellipsis_count = count - pattern->count;
    splitter = splitter_of(line);
    for (size_t number = 1; split_next(out, &splitter, number, &index, &value); number++)
        if (index < pattern->count)
            out->values[index] = value;
    return true;
}

/* ---- values */

/* Find a field by name or number. Return false if the line has no such field. */
static bool find_field(const struct split_line *split, const char *name, struct bytes *out)
{
    struct splitter splitter = splitter_of(split->line);
    size_t index = index_of(split->pattern, name), wanted;

    if (index < split->pattern->count) {
        *out = split->values[index];
        return true;
    }
    wanted = number_of(name);
    for (size_t number = 1; split_next(split, &splitter, number, &index, out); number++)
        if (number == wanted)
            return true;
    return false;
}

static void find_value(const void *event, const char *name, struct log_value *out)
{
    if (!find_field(event, name, &out->text))
        return;
    out->kind = LOG_VALUE_TEXT;
    out->is_number = log_number_parse(out->text, &out->number);
}

bool field_pattern_select(const struct field_pattern *pattern, struct bytes line,
                          struct log_selection *selections, size_t count)
{
    struct split_line split = {0};
    struct bytes value;

    if (!split_line(pattern, line, &split))
        return false;
    for (size_t i = 0; i < pattern->count; i++)
        if (pattern->fields[i].condition &&
            !condition_holds(pattern->fields[i].condition, find_value, &split))
            return false;
    for (size_t i = 0; i < count; i++)
        if (find_field(&split, selections[i].selector + strlen("$"), &value))
            selections[i].value = mem_format("%.*s", (int)value.len, (const char *)value.base);
    return true;
}

void field_pattern_each(const struct field_pattern *pattern, struct bytes line,
                        log_field_callback *callback, void *context)
{
    struct splitter splitter = splitter_of(line);
    struct split_line split = {0};
    struct bytes value;
    size_t index;

    if (!split_line(pattern, line, &split))
        return;
    for (size_t number = 1; split_next(&split, &splitter, number, &index, &value); number++)
        callback(context, index < pattern->count ? pattern->fields[index].name : NULL, number,
                 value);
}
