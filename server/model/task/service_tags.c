#include "server/model/task/service_tags.h"

#include <string.h>

#include "server/base/number.h"
#include "server/base/text.h"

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
    int found;

    out->shares = strcmp(value, "share") == 0;
    found = out->shares ? VOLUMES_HOLD : find_name(names, sizeof names / sizeof *names, value);
    if (found < 0)
        return "The tag cais:volumes must be hold, share, prefer or any.";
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

static const char *read_failover(const char *value, struct service_tags *out)
{
    uint32_t seconds;

    if (!number_parse_u32(value, SERVICE_FAILOVER_MIN_SECONDS, SERVICE_LEASE_MAX_SECONDS, &seconds))
        return "The tag " FAILOVER_TAG " must be a number of seconds from 5 to 3600.";
    out->failover_ms = seconds * 1000;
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
    if (strcmp(name, "failover-after") == 0)
        return read_failover(value, out);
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
    return "A tag that begins with cais: must be cais:exclusive, cais:failover-after, cais:lease, "
           "cais:lost-after, cais:members, cais:rebalance, cais:stop-first, cais:virtual-address "
           "or cais:volumes.";
}

static const char *imply_lease(bool names_exclusive, struct service_tags *out)
{
    if ((names_exclusive && !out->exclusive) || out->lost_after_ms ||
        (out->lease_ms && out->lease_ms != out->failover_ms))
        return "The tag " FAILOVER_TAG " gives tasks a lease of that length, so it cannot be "
               "combined with cais:exclusive=off, cais:lost-after or a different cais:lease.";
    if (out->volumes == VOLUMES_PREFER || out->volumes == VOLUMES_ANY)
        return "The tag " FAILOVER_TAG " needs a service that its volumes hold, so " VOLUMES_TAG
               " must be hold or share.";
    out->exclusive = true;
    out->lease_ms = out->failover_ms;
    return NULL;
}

const char *service_tags_read(size_t count, Ecs__Tag *const *tags, struct service_tags *out)
{
    const char *problem = NULL;
    bool names_exclusive = false;

    *out = (struct service_tags){0};
    for (size_t i = 0; i < count && !problem; i++) {
        const char *key = tags[i]->key ? tags[i]->key : "";

        if (strncmp(key, PREFIX, strlen(PREFIX)) == 0)
            problem = read_one(key + strlen(PREFIX), tags[i]->value ? tags[i]->value : "", out);
        names_exclusive |= strcmp(key, PREFIX "exclusive") == 0;
    }
    return problem || !out->failover_ms ? problem : imply_lease(names_exclusive, out);
}

struct service_tags service_tags_of(const Ecs__CreateServiceRequest *spec)
{
    struct service_tags tags = {0};

    if (spec)
        (void)service_tags_read(spec->n_tags, spec->tags, &tags);
    return tags;
}

struct service_tags service_tags_of_task(size_t count, Ecs__Tag *const *tags)
{
    struct service_tags found = {0};

    for (size_t i = 0; i < count; i++)
        if (text_equals(tags[i]->key, VOLUMES_TAG) && tags[i]->value)
            (void)read_volumes(tags[i]->value, &found);
    return found;
}
