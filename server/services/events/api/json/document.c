#include "server/services/events/api/json/document.h"

#include <float.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"

enum {
    REAL_BYTES = 32,
    INDEX_DIGITS = 6,
    DECIMAL = 10,
};

json_t *document_parse(const char *text)
{
    json_error_t error;
    json_t *document = text ? json_loads(text, 0, &error) : NULL;

    if (text && !document && json_error_code(&error) == json_error_numeric_overflow)
        return json_loads(text, JSON_DECODE_INT_AS_REAL, NULL);
    return document;
}

static size_t max_depth(size_t one, size_t other)
{
    return one > other ? one : other;
}

/* Return the depth as the parser counts it: a string or number is a level too. */
static size_t depth_of(const json_t *value)
{
    json_t *node = (json_t *)(uintptr_t)value, *inner;
    size_t deepest = 0, i;
    const char *name;

    json_array_foreach(node, i, inner) deepest = max_depth(deepest, depth_of(inner));
    json_object_foreach(node, name, inner) deepest = max_depth(deepest, depth_of(inner));
    return deepest + 1;
}

bool document_is_detail(const json_t *document)
{
    return json_is_object(document) && depth_of(document) < JSON_PARSER_MAX_DEPTH;
}

/* ---- printing */

static int append(const char *text, size_t len, void *out)
{
    buffer_append(out, text, len);
    return 0;
}

/* Return the fewest digits that round-trip. With all 17, 0.1 would print as 0.10000000000000001. */
static size_t digits_of(double real)
{
    int digits = DBL_DIG;

    for (; digits < DBL_DECIMAL_DIG; digits++) {
        char text[REAL_BYTES];

        snprintf(text, sizeof text, "%.*g", digits, real);
        if (strtod(text, NULL) == real)
            break;
    }
    return (size_t)digits;
}

static void print_list(const json_t *list, struct buffer *out)
{
    buffer_append_text(out, "[");
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (i > 0)
            buffer_append_text(out, ",");
        document_print(json_array_get(list, i), out);
    }
    buffer_append_text(out, "]");
}

static void print_object(const json_t *object, struct buffer *out)
{
    const char *name, *comma = "";
    json_t *value;

    buffer_append_text(out, "{");
    json_object_foreach((json_t *)(uintptr_t)object, name, value)
    {
        scope(document_free) json_t *key = json_string(name);

        buffer_append_text(out, comma);
        document_print(key, out);
        buffer_append_text(out, ":");
        document_print(value, out);
        comma = ",";
    }
    buffer_append_text(out, "}");
}

/* jansson alone would print all numbers in a document with the same precision. */
void document_print(const json_t *value, struct buffer *out)
{
    size_t digits = json_is_real(value) ? digits_of(json_real_value(value)) : 0;

    if (json_is_array(value))
        print_list(value, out);
    else if (json_is_object(value))
        print_object(value, out);
    else
        json_dump_callback(value, append, out, JSON_ENCODE_ANY | JSON_REAL_PRECISION(digits));
}

void document_minify(char *text)
{
    bool in_string = false;
    char *to = text;

    for (const char *at = text; *at; at++) {
        if (!in_string && strchr(" \t\r\n", *at))
            continue;
        if (*at == '"')
            in_string = !in_string;
        else if (*at == '\\' && at[1])
            *to++ = *at++;
        *to++ = *at;
    }
    *to = '\0';
}

/* ---- paths */

struct step {
    struct bytes name; /* Empty for an index or a wildcard. */
    size_t index;
    bool is_wildcard;
};

/* Parse one step and advance *path past it. Return false if there is no valid step. */
static bool read_step(const char **path, struct step *out)
{
    const char *at = *path + 1;
    size_t len;

    *out = (struct step){0};
    if (**path == '.') {
        len = strcspn(at, ".[] '\"");
        out->is_wildcard = len == 1 && *at == '*';
        out->name = (struct bytes){at, out->is_wildcard ? 0 : len};
        *path = at + len;
        return len > 0;
    }
    if (**path != '[')
        return false;
    out->is_wildcard = *at == '*';
    len = out->is_wildcard ? 1 : strspn(at, "0123456789");
    if (len == 0 || len > INDEX_DIGITS || at[len] != ']')
        return false;
    out->index = number_prefix(at);
    *path = at + len + 1;
    return true;
}

bool json_path_is_valid(const char *path)
{
    struct step step;

    if (!path || *path++ != '$')
        return false;
    while (*path)
        if (!read_step(&path, &step))
            return false;
    return true;
}

/* Append all values that match the rest of a valid path. */
static void collect(const json_t *value, const char *path, json_t *found)
{
    json_t *node = (json_t *)(uintptr_t)value, *inner;
    struct step step;
    const char *name;
    size_t i;

    if (!value)
        return;
    if (!read_step(&path, &step)) {
        json_array_append(found, node);
    } else if (step.is_wildcard) {
        json_array_foreach(node, i, inner) collect(inner, path, found);
        json_object_foreach(node, name, inner) collect(inner, path, found);
    } else if (step.name.len > 0) {
        collect(json_object_getn(value, step.name.base, step.name.len), path, found);
    } else {
        collect(json_array_get(value, step.index), path, found);
    }
}

json_t *json_path_find(const json_t *document, const char *path)
{
    scope(document_free) json_t *found = NULL;

    if (!json_path_is_valid(path))
        return NULL;
    found = json_array();
    mem_must_have(found);
    collect(document, path + 1, found);
    if (strstr(path, "[*]") || strstr(path, ".*"))
        return steal(found);
    return json_incref(json_array_get(found, 0));
}
