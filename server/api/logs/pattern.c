#include "server/api/logs/pattern.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/logs/pattern_fields.h"
#include "server/api/logs/pattern_json.h"
#include "server/api/logs/pattern_regex.h"
#include "server/base/mem.h"
#include "storage/logs/words.h"

/* Terms of one kind. */
struct terms {
    const char *items[LOG_PATTERN_PARTS];
    size_t count;
};

/* A pattern has one of the first three fields, or else terms. */
struct log_pattern {
    struct condition *json;
    struct field_pattern *fields;
    struct pattern *regex;
    struct terms all, any, none;
    char text[]; /* The terms point into it. */
};

static int refuse(struct log_pattern *pattern, char **out_problem, const char *error)
{
    log_pattern_free(pattern);
    *out_problem = mem_format("Invalid character(s) in term or pattern: %s.", error);
    return LOG_PATTERN_REFUSED;
}

/* Split off the next term at *at, in place and without its quotes. Return NULL if a quote is not
 * closed. */
static char *next_term(char **at)
{
    char *term = *at, *to = term;

    if (*term != '"') {
        *at += strcspn(*at, " \t\n");
        if (**at)
            *(*at)++ = '\0';
        return term;
    }
    for (++*at; **at && **at != '"'; ++*at) {
        if (**at == '\\' && (*at)[1])
            ++*at;
        *to++ = **at;
    }
    if (!**at)
        return NULL;
    ++*at;
    *to = '\0';
    return term;
}

static const char *read_terms(struct log_pattern *pattern)
{
    char *at = pattern->text;

    while (*(at += strspn(at, " \t\n"))) {
        struct terms *terms = *at == '?'   ? &pattern->any
                              : *at == '-' ? &pattern->none
                                           : &pattern->all;
        const char *term;

        at += terms != &pattern->all;
        if (*at == '%')
            return "a regular expression cannot be combined with other terms";
        term = next_term(&at);
        if (!term)
            return "a quotation mark is not closed";
        if (!*term)
            return "a term is empty";
        if (terms->count == LOG_PATTERN_PARTS)
            return "there are too many terms";
        terms->items[terms->count++] = term;
    }
    if (pattern->any.count > 0 && pattern->all.count + pattern->none.count > 0)
        return "terms with ? cannot be combined with other terms";
    return NULL;
}

static const char *read_regex(struct log_pattern *pattern)
{
    const char *at = pattern->text + 1, *error = NULL;

    pattern->regex = log_regex_read(&at, &error);
    return !error && at[strspn(at, " \t\n")]
               ? "a regular expression cannot be combined with other terms"
               : error;
}

int log_pattern_parse(const char *text, struct log_pattern **out, char **out_problem)
{
    size_t len = text ? strnlen(text, LOG_PATTERN_CHARS + 1) : 0;
    struct log_pattern *pattern;
    const char *error = NULL;

    text = text ? text + strspn(text, " \t\n") : "";
    pattern = mem_zeroed(1, sizeof *pattern + len + 1);
    if (len > LOG_PATTERN_CHARS)
        return refuse(pattern, out_problem, "it is longer than 1,024 characters");
    memcpy(pattern->text, text, strlen(text));
    if (*text == '[')
        pattern->fields = field_pattern_parse(text, &error);
    else if (*text == '{')
        pattern->json = json_pattern_parse(text, &error);
    else if (*text == '%')
        error = read_regex(pattern);
    else
        error = read_terms(pattern);
    if (error)
        return refuse(pattern, out_problem, error);
    *out = pattern;
    return 0;
}

void log_pattern_free(struct log_pattern *pattern)
{
    if (!pattern)
        return;
    condition_free(pattern->json);
    field_pattern_free(pattern->fields);
    pattern_free(pattern->regex);
    free(pattern);
}

static size_t count_in(const struct terms *terms, struct bytes line)
{
    size_t count = 0;

    for (size_t i = 0; i < terms->count; i++)
        count +=
            substring_find(line, (struct bytes){terms->items[i], strlen(terms->items[i])}) != NULL;
    return count;
}

bool log_pattern_select(const struct log_pattern *pattern, struct bytes line,
                        struct log_selection *selections, size_t count)
{
    if (pattern->json)
        return json_pattern_select(pattern->json, line, selections, count);
    if (pattern->fields)
        return field_pattern_select(pattern->fields, line, selections, count);
    if (pattern->regex)
        return log_regex_matches(pattern->regex, line);
    return count_in(&pattern->all, line) == pattern->all.count &&
           count_in(&pattern->none, line) == 0 &&
           (pattern->any.count == 0 || count_in(&pattern->any, line) > 0);
}

bool log_pattern_matches(const struct log_pattern *pattern, struct bytes line)
{
    return log_pattern_select(pattern, line, NULL, 0);
}

bool log_pattern_has_selector(const struct log_pattern *pattern, const char *selector)
{
    if (pattern->json)
        return strncmp(selector, "$.", 2) == 0 && selector[2] && !strchr(selector, '*');
    return pattern->fields && *selector == '$' && field_pattern_has(pattern->fields, selector + 1);
}

void log_pattern_fields(const struct log_pattern *pattern, struct bytes line,
                        log_field_callback *callback, void *context)
{
    if (pattern->fields)
        field_pattern_each(pattern->fields, line, callback, context);
}

size_t log_pattern_words(const struct log_pattern *pattern, const char *const **out)
{
    *out = pattern->all.items;
    return pattern->all.count;
}
