#include "server/worker/spec/spec_ulimits.h"

#include <sys/resource.h>

#include "server/base/mem.h"

static const int resources[] = {
    [ECS__ULIMIT_NAME__VALUE__core] = RLIMIT_CORE,
    [ECS__ULIMIT_NAME__VALUE__cpu] = RLIMIT_CPU,
    [ECS__ULIMIT_NAME__VALUE__data] = RLIMIT_DATA,
    [ECS__ULIMIT_NAME__VALUE__fsize] = RLIMIT_FSIZE,
    [ECS__ULIMIT_NAME__VALUE__locks] = RLIMIT_LOCKS,
    [ECS__ULIMIT_NAME__VALUE__memlock] = RLIMIT_MEMLOCK,
    [ECS__ULIMIT_NAME__VALUE__msgqueue] = RLIMIT_MSGQUEUE,
    [ECS__ULIMIT_NAME__VALUE__nice] = RLIMIT_NICE,
    [ECS__ULIMIT_NAME__VALUE__nofile] = RLIMIT_NOFILE,
    [ECS__ULIMIT_NAME__VALUE__nproc] = RLIMIT_NPROC,
    [ECS__ULIMIT_NAME__VALUE__rss] = RLIMIT_RSS,
    [ECS__ULIMIT_NAME__VALUE__rtprio] = RLIMIT_RTPRIO,
    [ECS__ULIMIT_NAME__VALUE__rttime] = RLIMIT_RTTIME,
    [ECS__ULIMIT_NAME__VALUE__sigpending] = RLIMIT_SIGPENDING,
    [ECS__ULIMIT_NAME__VALUE__stack] = RLIMIT_STACK,
};

void spec_add_limit(Supervise__Container *out, int resource, uint64_t soft, uint64_t hard)
{
    Supervise__Limit *limit = mem_new(Supervise__Limit);

    supervise__limit__init(limit);
    limit->resource = (uint32_t)resource;
    limit->soft = soft;
    limit->hard = hard;
    out->limits = mem_resize(out->limits, out->n_limits + 1, sizeof *out->limits);
    out->limits[out->n_limits++] = limit;
}

static int32_t max_open_files(void)
{
    struct rlimit own = {0};

    getrlimit(RLIMIT_NOFILE, &own);
    return own.rlim_max < INT32_MAX ? (int32_t)own.rlim_max : INT32_MAX;
}

static void bound_open_files(Ecs__Ulimit *limit)
{
    int32_t max_files = max_open_files();

    if (limit->hard_limit < 0)
        limit->hard_limit = limit->soft_limit > max_files ? limit->soft_limit : max_files;
    if (limit->soft_limit < 0)
        limit->soft_limit = limit->hard_limit;
}

void spec_ulimits(Supervise__Container *out)
{
    for (size_t i = 0; i < out->definition->n_ulimits; i++) {
        Ecs__Ulimit *limit = out->definition->ulimits[i];

        if (!limit->has_name || (size_t)limit->name >= sizeof resources / sizeof *resources)
            continue;
        if (resources[limit->name] == RLIMIT_NOFILE)
            bound_open_files(limit);
        spec_add_limit(out, resources[limit->name],
                       limit->soft_limit < 0 ? RLIM_INFINITY : (uint64_t)limit->soft_limit,
                       limit->hard_limit < 0 ? RLIM_INFINITY : (uint64_t)limit->hard_limit);
    }
}

const char *spec_ulimit_name(int resource)
{
    const ProtobufCEnumDescriptor *names = &ecs__ulimit_name__value__descriptor;

    for (size_t i = 0; i < names->n_values; i++)
        if (resources[names->values[i].value] == resource)
            return names->values[i].name;
    return "";
}
