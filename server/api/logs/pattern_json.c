#include "server/api/logs/pattern_json.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"

struct condition *json_pattern_parse(const char *text, const char **out_error)
{
    struct pattern_parser parser = {.at = text + 1};
    struct condition *out = condition_parse(&parser);

    pattern_expect_end(&parser, "}", "a brace is not closed");
    if (!parser.error)
        return out;
    condition_free(out);
    *out_error = parser.error;
    return NULL;
}

/* Return the member at a path such as "a.b[0]", or NULL. */
static const json_t *find_member(const json_t *in, const char *path)
{
    while (in && *path) {
        size_t len = strcspn(path, ".[");

        if (*path == '[') {
            in = json_array_get(in, (size_t)number_prefix(path + 1));
            len = strcspn(path, "]") + 1;
            path += len <= strlen(path) ? len : strlen(path);
        } else {
            in = json_object_getn(in, path, len);
            path += len;
        }
        path += *path == '.';
    }
    return in;
}

static void set_number(const json_t *member, struct log_value *out)
{
    out->kind = LOG_VALUE_TEXT;
    out->is_number = true;
    out->number = json_number_value(member);
    if (json_is_integer(member))
        snprintf(out->digits, sizeof out->digits, "%" JSON_INTEGER_FORMAT,
                 json_integer_value(member));
    else
        snprintf(out->digits, sizeof out->digits, "%.15g", out->number);
    out->text = (struct bytes){out->digits, strlen(out->digits)};
}

static void find_value(const void *event, const char *path, struct log_value *out)
{
    const json_t *member = find_member(event, path);

    if (json_is_number(member)) {
        set_number(member, out);
    } else if (json_is_string(member)) {
        out->kind = LOG_VALUE_TEXT;
        out->text = (struct bytes){json_string_value(member), json_string_length(member)};
    } else if (member) {
        out->kind = json_is_null(member)    ? LOG_VALUE_NULL
                    : json_is_true(member)  ? LOG_VALUE_TRUE
                    : json_is_false(member) ? LOG_VALUE_FALSE
                                            : LOG_VALUE_NESTED;
    }
}

bool json_pattern_select(const struct condition *pattern, struct bytes line,
                         struct log_selection *selections, size_t count)
{
    json_t *event = json_loadb(line.base, line.len, 0, NULL);
    bool matches = event && condition_holds(pattern, find_value, event);

    for (size_t i = 0; matches && i < count; i++) {
        struct log_value value = {.kind = LOG_VALUE_ABSENT};

        find_value(event, selections[i].selector + strlen("$."), &value);
        if (value.kind == LOG_VALUE_TEXT)
            selections[i].value =
                mem_format("%.*s", (int)value.text.len, (const char *)value.text.base);
    }
    json_decref(event);
    return matches;
}
