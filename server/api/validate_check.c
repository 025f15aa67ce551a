#include "server/api/validate_check.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "server/api/ecs/task/task_tags.h"
#include "server/api/kit/tag_list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/arn/arn.h"
#include "server/model/task/listen_variables.h"

void check_refuse(struct check *check, Command__ErrorCode code, const char *format, ...)
{
    char text[512];
    va_list args;

    if (check->problem)
        return;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    check->problem = problem_new(code, "%s", text);
}

void check_named(struct check *check, const char *name, const char *format, ...)
{
    char text[512];
    va_list args;

    if (check->problem)
        return;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    check_parameter(check, "%s", text);
    must(check->problem);
    message_set_text(&check->problem->name, mem_string(name));
}

void check_unsupported(struct check *check, bool is_requested, const char *member)
{
    if (is_requested)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                     "%s is not supported by Cais.", member);
}

void check_range(struct check *check, const char *member, bool has, int64_t value, int64_t low,
                 int64_t high)
{
    if (has && (value < low || value > high))
        check_parameter(check, "Invalid %s: %lld. The value should be between %lld and %lld.",
                        member, (long long)value, (long long)low, (long long)high);
}

void check_length(struct check *check, const char *member, const char *text, size_t max)
{
    if (text && strlen(text) > max)
        check_parameter(check, "%s longer than %zu.", member, max);
}

void check_count(struct check *check, const char *member, size_t count, size_t max)
{
    if (count > max)
        check_parameter(check, "%s cannot have more than %zu elements.", member, max);
}

void check_name(struct check *check, const char *member, const char *name)
{
    if (!name)
        return;
    if (!*name)
        check_parameter(check, "%s can not be blank.", member);
    check_length(check, member, name, LIMIT_NAME_CHARS);
    if (!name_is_valid(name))
        check_parameter(check,
                        "%s contains invalid characters. Letters, numbers, hyphens and "
                        "underscores are allowed.",
                        member);
}

/* ECS allows letters, numbers and spaces of any script, and _ . : / = + - @. Only ASCII characters
 * are checked. */
static bool is_tag_text(const char *text)
{
    for (; *text; text++) {
        unsigned char c = (unsigned char)*text;

        if (c < 0x80 && !strchr(ALPHANUMERIC " _.:/=+-@", c))
            return false;
    }
    return true;
}

void check_tag_key(struct check *check, const char *key)
{
    if (tag_is_managed(key))
        check_parameter(check, "Tag keys starting with 'aws:' are reserved for system use.");
}

static void check_tag(struct check *check, const Secrets__Tag *tag)
{
    const char *value = tag->value ? tag->value : "";

    if (!tag->key || !*tag->key) {
        check_parameter(check, "Tag key can not be blank.");
        return;
    }
    if (count_characters(tag->key) > LIMIT_TAG_KEY_CHARS)
        check_parameter(check, "Tag key longer than %u.", LIMIT_TAG_KEY_CHARS);
    if (count_characters(value) > LIMIT_TAG_VALUE_CHARS)
        check_parameter(check, "Tag value longer than %u.", LIMIT_TAG_VALUE_CHARS);
    check_tag_key(check, tag->key);
    if (!is_tag_text(tag->key) || !is_tag_text(value))
        check_parameter(check, "Tag '" QUOTED "' contains invalid characters.", tag->key);
}

void check_tags(struct check *check, const char *member, size_t count, const void *list)
{
    const Secrets__Tag *const *tags = list;

    check_count(check, member, count, LIMIT_TAGS);
    for (size_t i = 0; i < count && !check->problem; i++) {
        check_tag(check, tags[i]);
        for (size_t other = 0; other < i && !check->problem; other++)
            if (strcmp(tags[i]->key, tags[other]->key) == 0)
                check_parameter(check, "Duplicate tag keys found: " QUOTED, tags[i]->key);
    }
    if (!listen_variables_is_valid(listen_variables_tag(count, list)))
        check_parameter(check, "The tag " LISTEN_VARIABLES_TAG " must be on or off.");
}

void check_tag_entry(struct check *check, const void *entry)
{
    check_tags(check, "Tags", 1, (const Secrets__Tag *[]){entry});
}

void check_client_token(struct check *check, const char *token, size_t max)
{
    check_length(check, "clientToken", token, max);
    for (const char *at = token ? token : ""; *at; at++)
        if (*at < '!' || *at > '~')
            check_parameter(check, "clientToken contains invalid characters.");
}
