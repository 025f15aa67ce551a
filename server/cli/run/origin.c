#include "server/cli/run/origin.h"

#include "server/base/text.h"
#include "server/cli/reply.h"

enum { NAME_CHARS = 32, CPU = 128, MEMORY = 256, STOP_S = 5, CHECK_EVERY_S = 5 };

bool web_name_is_valid(const char *name)
{
    size_t len = strlen(name);

    return len > 0 && len <= NAME_CHARS && name[0] != '-' && name[len - 1] != '-' &&
           strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-") == len;
}

json_t *web_group_settings(void)
{
    return json_pack("{s:s, s:i, s:i, s:i, s:i, s:{s:s}}", "Protocol", "HTTP",
                     "HealthCheckIntervalSeconds", CHECK_EVERY_S, "HealthCheckTimeoutSeconds", 2,
                     "HealthyThresholdCount", 2, "UnhealthyThresholdCount", 2, "Matcher",
                     "HttpCode", "200-499");
}

json_t *web_container_settings(void)
{
    return json_pack("{s:s, s:b, s:i, s:i, s:i}", "name", WEB_CONTAINER, "essential", 1, "cpu", CPU,
                     "memory", MEMORY, "stopTimeout", STOP_S);
}

bool web_has_tag(const json_t *tags, const char *name)
{
    const json_t *tag;
    size_t i;

    json_array_foreach(tags, i, tag)
    {
        if (text_equals(reply_text(tag, "Key"), WEB_TAG))
            return text_equals(reply_text(tag, "Value"), name);
        if (text_equals(reply_text(tag, "key"), WEB_TAG))
            return text_equals(reply_text(tag, "value"), name);
    }
    return false;
}

static bool has_members(const json_t *object, json_t *members)
{
    const json_t *value;
    const char *key;

    json_object_foreach(members, key, value)
    {
        if (!json_equal(json_object_get(object, key), value))
            return false;
    }
    return true;
}

bool web_group_has_settings(const json_t *group)
{
    json_auto_t *settings = web_group_settings();

    return has_members(group, settings);
}

bool web_definition_has_settings(const json_t *definition)
{
    const json_t *containers = json_object_get(definition, "containerDefinitions");
    json_auto_t *settings = web_container_settings();

    return json_array_size(containers) == 1 && has_members(json_array_get(containers, 0), settings);
}
