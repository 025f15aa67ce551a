#include "server/cli/compose/project.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/sigv4/canonical.h"

enum { EXPANDED_MIB_MAX = 16, ERRORS_MAX = 100, MESSAGE_BYTES = 1024 };

void project_init(struct project *project)
{
    *project = (struct project){.pool = json_array()};
    project->model = pool_pack(project, "{}");
    project->variables = pool_pack(project, "{}");
    project->local = pool_pack(project, "{}");
    project->secret_variables = pool_pack(project, "{}");
    project->included_variables = pool_pack(project, "{}");
    project->extended_files = pool_pack(project, "{}");
    project->errors = pool_pack(project, "{}");
    project->notes = pool_pack(project, "{}");
    project->warnings = pool_pack(project, "{}");
    project->printed = pool_pack(project, "{}");
    project->origins = pool_pack(project, "{}");
}

void project_fini(struct project *project)
{
    json_decref(project->pool);
}

/* ---- the pool */

json_t *pool_keep(struct project *project, json_t *value)
{
    json_array_append_new(project->pool, value);
    return value;
}

const char *pool_format(struct project *project, const char *format, ...)
{
    scope(text_free) char *text = NULL;
    va_list args;

    va_start(args, format);
    text = mem_vformat(format, args);
    va_end(args);
    return json_string_value(pool_keep(project, json_string_nocheck(text)));
}

json_t *pool_split(struct project *project, const char *text, char separator)
{
    json_t *parts = pool_pack(project, "[]");

    for (;;) {
        const char *end = strchrnul(text, separator);

        json_array_append_new(parts, json_stringn_nocheck(text, (size_t)(end - text)));
        if (!*end)
            return parts;
        text = end + 1;
    }
}

const char *pool_digest(struct project *project, const json_t *value, int digits)
{
    scope(text_free) char *text =
        json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
    scope(buffer_fini) struct buffer hash = {0};

    canonical_hash(&hash, text_bytes(text ? text : ""));
    return pool_format(project, "%.*s", digits, buffer_text(&hash));
}

/* ---- messages */

static char *origin_key(const json_t *value, const char *key)
{
    return mem_format("%p %s", (const void *)value, key ? key : "");
}

void project_set_origin(struct project *project, json_t *value, const char *key, const char *origin)
{
    scope(text_free) char *name = origin_key(value, key);

    json_array_append(project->pool, value); /* So that its address is not reused. */
    json_object_set_new(project->origins, name, json_string_nocheck(origin));
}

const char *project_origin(const struct project *project, const json_t *value, const char *key)
{
    scope(text_free) char *name = origin_key(value, key);
    const char *origin = json_string_value(json_object_get(project->origins, name));

    return origin || !key ? origin : project_origin(project, value, NULL);
}

/* Add the message to `messages`, with its text without the origin as the value. */
__attribute__((format(printf, 3, 0))) static void add_message(json_t *messages, const char *origin,
                                                              const char *format, va_list args)
{
    scope(text_free) char *message = NULL, *masked = NULL, *masked_text = NULL;
    char text[MESSAGE_BYTES];

    vsnprintf(text, sizeof text, format, args);
    message = origin ? mem_format("%s: %s", origin, text) : mem_string(text);
    masked = safe_text_masked(message);
    masked_text = safe_text_masked(text);
    json_object_set_new_nocheck(messages, masked, json_string_nocheck(masked_text));
}

void *project_error(struct project *project, const char *origin, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    if (json_object_size(project->errors) < ERRORS_MAX)
        add_message(project->errors, origin, format, args);
    va_end(args);
    return NULL;
}

void project_warn(struct project *project, const char *origin, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add_message(project->warnings, origin, format, args);
    va_end(args);
    va_start(args, format);
    add_message(project->notes, origin, format, args);
    va_end(args);
}

void project_note(struct project *project, const char *origin, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add_message(project->notes, origin, format, args);
    va_end(args);
}

bool project_expand(struct project *project, const char *origin, size_t bytes)
{
    const size_t max = (size_t)EXPANDED_MIB_MAX << 20;

    if (project->expanded_bytes <= max && project->expanded_bytes + bytes > max)
        project_error(project, origin, "the project expands to more than %d MiB", EXPANDED_MIB_MAX);
    project->expanded_bytes += bytes;
    return project->expanded_bytes <= max;
}

/* ---- JSON */

struct member_cursor member_first(json_t *object)
{
    return (struct member_cursor){.object = object, .next = json_object_iter(object)};
}

bool member_next(struct member_cursor *cursor)
{
    if (!cursor->next)
        return false;
    cursor->key = json_object_iter_key(cursor->next);
    cursor->value = json_object_iter_value(cursor->next);
    cursor->next = json_object_iter_next(cursor->object, cursor->next);
    return true;
}

json_t *value_at(const json_t *value, const char *path)
{
    size_t len = strcspn(path, ".");
    json_t *child = json_is_array(value) && isdigit((unsigned char)*path)
                        ? json_array_get(value, number_prefix(path))
                        : json_object_getn(value, path, len);

    return path[len] ? value_at(child, path + len + 1) : child;
}

const char *text_at(const json_t *value, const char *path)
{
    return json_string_value(value_at(value, path));
}

json_t *ensure_object(json_t *object, const char *key)
{
    if (!json_is_object(json_object_get(object, key)))
        json_object_set_new(object, key, json_object());
    return json_object_get(object, key);
}

json_t *ensure_array(json_t *object, const char *key)
{
    if (!json_is_array(json_object_get(object, key)))
        json_object_set_new(object, key, json_array());
    return json_object_get(object, key);
}

void set_text(json_t *object, const char *key, const char *text)
{
    json_object_set_new(object, key, json_string(text));
}

void set_add(json_t *set, const char *key)
{
    json_object_set_new(set, key, json_true());
}

bool array_contains(json_t *array, const json_t *value)
{
    foreach_item (item, array)
        if (json_equal(item, value))
            return true;
    return false;
}

json_t *array_find(json_t *array, const char *path, const char *text)
{
    foreach_item (item, array)
        if (text && text_equals(text_at(item, path), text))
            return item;
    return NULL;
}

json_t *sorted_keys(struct project *project, json_t *object)
{
    const char **keys = mem_new_array(const char *, json_object_size(object) + 1);
    json_t *sorted = pool_pack(project, "[]");
    size_t count = 0;

    foreach_member (member, object)
        keys[count++] = member.key;
    qsort(keys, count, sizeof *keys, text_compare_indirect);
    for (size_t i = 0; i < count; i++)
        json_array_append_new(sorted, json_string_nocheck(keys[i]));
    free(keys);
    return sorted;
}
