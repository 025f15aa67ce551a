#include "server/policy/policy_parser.h"

#include <stdarg.h>
#include <string.h>

#include "proto/limits/access.h"

bool refuse(struct policy_parser *parser, const char *format, ...)
{
    struct buffer message = {0};
    char text[512];
    va_list args;

    if (parser->error)
        return false;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (parser->statement)
        buffer_append_format(&message, "Statement %zu: ", parser->statement);
    buffer_append_text(&message, text);
    buffer_text(&message);
    parser->error = (char *)message.base;
    return false;
}

void *policy_parser_alloc(struct policy_parser *parser, size_t count, size_t size)
{
    ProtobufCAllocator allocator = arena_allocator(parser->arena);

    return memset(allocator.alloc(allocator.allocator_data, count * size), 0, count * size);
}

const char *policy_parser_copy(struct policy_parser *parser, const char *text)
{
    size_t len = strlen(text) + 1;

    return memcpy(policy_parser_alloc(parser, len, 1), text, len);
}

size_t many_count(const json_t *json)
{
    return json_is_array(json) ? json_array_size(json) : 1;
}

json_t *many_at(json_t *json, size_t index)
{
    return json_is_array(json) ? json_array_get(json, index) : json;
}

bool policy_parser_count(struct policy_parser *parser, const char *element, const json_t *json,
                         size_t *out_count)
{
    size_t count = many_count(json);

    parser->values += count;
    if (count == 0)
        return refuse(parser, "%s has no value", element);
    if (parser->values > LIMIT_POLICY_VALUES)
        return refuse(parser, "a policy must have at most %u values", LIMIT_POLICY_VALUES);
    *out_count = count;
    return true;
}
