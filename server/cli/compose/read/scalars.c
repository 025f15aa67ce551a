#include "server/cli/compose/read/scalars.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/base/text.h"
#include "server/cli/compose/read/variables.h"

#define DIGITS "0123456789"

enum { NUMBER_CHARS = 64, DOUBLE_DIGITS = 17, SECONDS_MAX = 1000000000 };

static json_t *invalid(struct project *project, const char *origin, const char *text,
                       const char *expected)
{
    return project_error(project, origin, "must be %s, not \"%.80s\"", expected, text);
}

/* ---- numbers */

static json_t *integer_of(struct project *project, const char *text, int base)
{
    long long number;
    char *end;

    errno = 0;
    number = strtoll(text, &end, base);
    return *text && !*end && errno == 0 ? pool_pack(project, "I", number) : NULL;
}

static json_t *real_of(struct project *project, const char *text)
{
    char *end;
    double number = strtod(text, &end);

    if (!*text || *end || text[strspn(text, DIGITS "+-.eE")])
        return NULL;
    return pool_keep(project, json_real(number));
}

json_t *scalar_resolve(struct project *project, const char *text)
{
    char digits[NUMBER_CHARS + 1] = "";
    json_t *integer;

    if (text_in_list(text, (const char *[]){"", "~", "null", "Null", "NULL", NULL}))
        return json_null();
    if (text_in_list(text,
                     (const char *[]){"true", "True", "TRUE", "false", "False", "FALSE", NULL}))
        return json_boolean(tolower(*text) == 't');
    if (!strchr(DIGITS "+-.", *text) || strlen(text) > NUMBER_CHARS)
        return NULL;
    for (size_t len = 0; *text; text++)
        if (*text != '_')
            digits[len++] = *text;
    integer = text_starts_with(digits, "0o")   ? integer_of(project, digits + 2, 8)
              : text_starts_with(digits, "0b") ? integer_of(project, digits + 2, 2)
                                               : integer_of(project, digits, 0);
    return integer ? integer : real_of(project, digits);
}

/* Like Go's %v: the fewest digits that give the same number. */
static const char *real_text(struct project *project, double number)
{
    char text[NUMBER_CHARS];
    int digits = 0;

    do
        snprintf(text, sizeof text, "%.*e", digits++, number);
    while (digits < DOUBLE_DIGITS && strtod(text, NULL) != number);
    if (fabs(number) >= 1e6)
        return pool_format(project, "%s", text);
    return pool_format(project, "%.*g", digits > 6 ? digits : 6, number);
}

const char *scalar_text(struct project *project, const json_t *value)
{
    if (json_is_integer(value))
        return pool_format(project, "%lld", json_integer_value(value));
    if (json_is_real(value))
        return real_text(project, json_real_value(value));
    if (json_is_boolean(value))
        return json_is_true(value) ? "true" : "false";
    return json_is_string(value) ? json_string_value(value) : "";
}

json_t *parse_text(struct project *project, const char *origin, const char *text)
{
    json_t *value = pool_pack(project, "s", text);

    return value ? value : invalid(project, origin, text, "UTF-8");
}

json_t *parse_boolean(struct project *project, const char *origin, const char *text)
{
    static const char *const words[] = {"false", "true", "no", "yes", "n", "y", "off", "on"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcasecmp(text, words[i]) == 0)
            return json_boolean(i % 2);
    return invalid(project, origin, text, "true or false");
}

json_t *parse_integer(struct project *project, const char *origin, const char *text)
{
    json_t *value = integer_of(project, text, 10);

    return value ? value : invalid(project, origin, text, "an integer");
}

json_t *parse_number(struct project *project, const char *origin, const char *text)
{
    json_t *value = real_of(project, text);

    return value ? value : invalid(project, origin, text, "a number");
}

json_t *parse_mode(struct project *project, const char *origin, const char *text)
{
    json_t *value = integer_of(project, text + (text_starts_with(text, "0o") ? 2 : 0), 8);
    json_int_t mode = value ? json_integer_value(value) : -1;

    if (mode < 0 || mode > 07777)
        return invalid(project, origin, text, "an octal mode such as 0440");
    return pool_keep(project, json_sprintf("0%o", (unsigned)mode));
}

/* ---- quantities */

/* Read digits with an optional fraction, and advance. Return -1 if there are none. */
static double scan_decimal(const char **at)
{
    char *end;
    double number = strtod(*at, &end);

    if (end == *at || end != *at + strspn(*at, DIGITS "."))
        return -1;
    *at = end;
    return number;
}

json_t *parse_bytes(struct project *project, const char *origin, const char *text)
{
    static const char prefixes[] = "kmgtp";
    const char *unit = text, *prefix;
    double bytes = scan_decimal(&unit);

    if (strcmp(text, "-1") == 0)
        return pool_pack(project, "s", text);
    unit += *unit == ' ';
    prefix = *unit ? strchr(prefixes, tolower((unsigned char)*unit)) : NULL;
    if (prefix) {
        bytes = ldexp(bytes, 10 * (int)(prefix - prefixes + 1));
        unit += strcasecmp(unit + 1, "ib") == 0 ? 2 : 1;
    }
    if (bytes < 0 || bytes > 0x1p62 || (*unit && strcasecmp(unit, "b") != 0))
        return invalid(project, origin, text, "a size such as 512m");
    return pool_keep(project, json_sprintf("%lld", (long long)bytes));
}

static const struct time_unit {
    const char *name;
    double seconds;
} time_units[] = {{"ms", 1e-3}, {"µs", 1e-6}, {"us", 1e-6}, {"ns", 1e-9},  {"s", 1},
                  {"m", 60},    {"h", 3600},  {"d", 86400}, {"w", 604800}, {NULL, 0}};

double scalar_seconds(const char *text)
{
    double seconds = 0;

    if (strcmp(text, "0") == 0)
        return 0;
    do {
        const struct time_unit *unit = time_units;
        double count = scan_decimal(&text);

        while (unit->name && !text_starts_with(text, unit->name))
            unit++;
        if (count < 0 || !unit->name)
            return -1;
        seconds += count * unit->seconds;
        text += strlen(unit->name);
    } while (*text);
    return seconds <= SECONDS_MAX ? seconds : -1;
}

json_t *parse_duration(struct project *project, const char *origin, const char *text)
{
    scope(buffer_fini) struct buffer out = {0};
    const long long ms = llround(scalar_seconds(text) * 1000), minutes = ms / 60000;
    const bool is_short = ms > 0 && ms < 1000;

    if (ms < 0)
        return invalid(project, origin, text, "a duration such as 1m30s");
    if (minutes >= 60)
        buffer_append_format(&out, "%lldh", minutes / 60);
    if (minutes > 0)
        buffer_append_format(&out, "%lldm", minutes % 60);
    buffer_append_format(&out, is_short ? "%gms" : "%gs",
                         (double)(ms % 60000) / (is_short ? 1 : 1000));
    return pool_pack(project, "s", buffer_text(&out));
}

/* ---- paths */

const char *path_clean(struct project *project, const char *path)
{
    scope(buffer_fini) struct buffer out = {0};

    foreach_item (part, pool_split(project, path, '/')) {
        const char *name = json_string_value(part);

        if (strcmp(name, "..") == 0)
            while (out.len > 0 && out.base[--out.len] != '/')
                continue;
        else if (*name && strcmp(name, ".") != 0)
            buffer_append_format(&out, "/%s", name);
    }
    if (out.len == 0)
        return *path == '/' ? "/" : ".";
    return pool_format(project, "%s", buffer_text(&out) + (*path != '/'));
}

json_t *parse_path(struct project *project, const char *origin, const char *text)
{
    const char *home = *text == '~' ? variable_get(project, NULL, "HOME") : NULL;

    if (*text != '/') {
        text = pool_format(project, "%s/%s", home ? home : project->dir, home ? text + 1 : text);
        text = path_clean(project, text);
        set_add(project->local, text);
    }
    return parse_text(project, origin, text);
}
