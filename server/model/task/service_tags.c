#include "server/model/task/service_tags.h"

#include <string.h>

#include "server/base/number.h"

#define PREFIX "cais:"

/* Return the index of `value` among the names, or -1. A name may be NULL. */
static int find_name(const char *const *names, size_t count, const char *value)
{
    for (size_t i = 0; i < count; i++)
        if (names[i] && strcmp(value, names[i]) == 0)
            return (int)i;
    return -1;
}

static bool read_switch(const char *value, bool *out)
{
    *out = strcmp(value, "on") == 0;
    return *out || strcmp(value, "off") == 0;
}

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
    int found = find_name(names, sizeof names / sizeof *names, value);

    if (found < 0)
        return "The tag cais:stop-first must be oldest, newest, fullest or balanced.";
    out->stop_first = (enum service_stop_first)found;
    return NULL;
}

static const char *read_volumes(const char *value, struct service_tags *out)
{
    static const char *const names[] = {
        [VOLUMES_HOLD] = "hold",
        [VOLUMES_PREFER] = "prefer",
        [VOLUMES_ANY] = "any",
    };
    int found = find_name(names, sizeof names / sizeof *names, value);

    if (found < 0)
        return "The tag cais:volumes must be hold, prefer or any.";
    out->volumes = (enum service_volumes)found;
    return NULL;
}

static const char *read_lease(const char *value, struct service_tags *out)
{
    uint32_t seconds;

    if (!number_parse_u32(value, SERVICE_LEASE_MIN_SECONDS, SERVICE_LEASE_MAX_SECONDS, &seconds))
        return "The tag cais:lease must be a number of seconds from 2 to 3600.";
    out->lease_ms = seconds * 1000;
    return NULL;
}

static const char *read_one(const char *name, const char *value, struct service_tags *out)
{
    if (strcmp(name, "lost-after") == 0)
        return read_lost_after(value, out);
    if (strcmp(name, "stop-first") == 0)
        return read_stop_first(value, out);
    if (strcmp(name, "volumes") == 0)
        return read_volumes(value, out);
    if (strcmp(name, "lease") == 0)
        return read_lease(value, out);
    if (strcmp(name, "rebalance") == 0)
        return read_switch(value, &out->rebalance) ? NULL
                                                   : "The tag cais:rebalance must be on or off.";
    if (strcmp(name, "members") == 0)
        return read_switch(value, &out->members) ? NULL : "The tag cais:members must be on or off.";
    if (strcmp(name, "exclusive") == 0)
        return read_switch(value, &out->exclusive) ? NULL
                                                   : "The tag cais:exclusive must be on or off.";
    if (strcmp(name, "virtual-address") == 0)
        return read_switch(value, &out->virtual_address)
                   ? NULL
                   : "The tag cais:virtual-address must be on or off.";
    return "A tag that begins with cais: must be cais:exclusive, cais:lease, cais:lost-after, "
           "cais:members, cais:rebalance, cais:stop-first, cais:virtual-address or cais:volumes.";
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

struct service_tags service_tags_of(const Ecs__CreateServiceRequest *spec)
{
    struct service_tags tags = {0};

    if (spec)
        (void)service_tags_read(spec->n_tags, spec->tags, &tags);
    return tags;
}
