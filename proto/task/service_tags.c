#include "proto/task/service_tags.h"

#include <string.h>

#define PREFIX "cais:"

static const char *read_lost_after(const char *value, struct service_tags *out)
{
    static const char error_message[] =
        "The tag cais:lost-after must be a number of seconds from 1 to 2592000, or never.";
    uint64_t seconds = 0;
    size_t len = strspn(value, "0123456789");

    if (strcmp(value, "never") == 0) {
        out->lost_after_ms = SERVICE_TAG_NEVER;
        return NULL;
    }
    if (len == 0 || len > 7 || value[len])
        return error_message;
    for (size_t i = 0; i < len; i++)
        seconds = seconds * 10 + (uint64_t)(value[i] - '0');
    if (seconds == 0 || seconds > SERVICE_TAG_MAX_SECONDS)
        return error_message;
    out->lost_after_ms = seconds * 1000;
    return NULL;
}

static const char *read_stop_first(const char *value, struct service_tags *out)
{
    static const char *const names[] = {
        [STOP_FIRST_BALANCED] = "balanced",
        [STOP_FIRST_OLDEST] = "oldest",
        [STOP_FIRST_NEWEST] = "newest",
        [STOP_FIRST_FULLEST] = "fullest",
    };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(value, names[i]) == 0) {
            out->stop_first = (enum service_stop_first)i;
            return NULL;
        }
    }
    return "The tag cais:stop-first must be oldest, newest, fullest or balanced.";
}

static const char *read_rebalance(const char *value, struct service_tags *out)
{
    out->rebalance = strcmp(value, "on") == 0;
    if (out->rebalance || strcmp(value, "off") == 0)
        return NULL;
    return "The tag cais:rebalance must be on or off.";
}

static const char *read_one(const char *name, const char *value, struct service_tags *out)
{
    if (strcmp(name, "lost-after") == 0)
        return read_lost_after(value, out);
    if (strcmp(name, "stop-first") == 0)
        return read_stop_first(value, out);
    if (strcmp(name, "rebalance") == 0)
        return read_rebalance(value, out);
    return "A tag that begins with cais: must be cais:lost-after, cais:rebalance or "
           "cais:stop-first.";
}

const char *service_tags_read(size_t count, Ecs__Tag *const *tags, struct service_tags *out)
{
    const char *problem = NULL;

    *out = (struct service_tags){0};
    for (size_t i = 0; i < count && !problem; i++) {
        const char *key = tags[i]->key ? tags[i]->key : "";

        if (strncmp(key, PREFIX, strlen(PREFIX)) == 0)
            problem = read_one(key + strlen(PREFIX), tags[i]->value ? tags[i]->value : "", out);
    }
    return problem;
}
