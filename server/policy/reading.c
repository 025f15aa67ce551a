#include "server/policy/reading.h"

#include <stdarg.h>
#include <string.h>

#include "proto/limits/access.h"

bool refuse(struct reading *reading, const char *format, ...)
{
    struct buffer why = {0};
    char text[512];
    va_list args;

    if (reading->why)
        return false;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (reading->statement)
        buffer_append_format(&why, "Statement %zu: ", reading->statement);
    buffer_append_text(&why, text);
    buffer_text(&why);
    reading->why = (char *)why.base;
    return false;
}

void *reading_take(struct reading *reading, size_t count, size_t size)
{
    ProtobufCAllocator allocator = arena_allocator(reading->arena);

    return memset(allocator.alloc(allocator.allocator_data, count * size), 0, count * size);
}

const char *reading_copy(struct reading *reading, const char *text)
{
    size_t len = strlen(text) + 1;

    return memcpy(reading_take(reading, len, 1), text, len);
}

size_t many_count(const json_t *json)
{
    return json_is_array(json) ? json_array_size(json) : 1;
}

json_t *many_at(json_t *json, size_t index)
{
    return json_is_array(json) ? json_array_get(json, index) : json;
}

bool reading_count(struct reading *reading, const char *element, const json_t *json,
                   size_t *out_count)
{
    size_t count = many_count(json);

    reading->values += count;
    if (count == 0)
        return refuse(reading, "%s has no value", element);
    if (reading->values > LIMIT_POLICY_VALUES)
        return refuse(reading, "a policy has at most %u values", LIMIT_POLICY_VALUES);
    *out_count = count;
    return true;
}
