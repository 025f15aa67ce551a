#include "server/worker/metadata/metadata_stats.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/system/clock.h"
#include "server/worker/supervisor/process.h"
#include "storage/files/file.h"

enum { NS_PER_MS = 1000000, KIB = 1 << 10, MIB = 1 << 20, STAT_BYTES = 512 };

uint64_t metadata_started_ms(const char *runtime_id)
{
    pid_t pid = (pid_t)strtol(runtime_id, NULL, 10);
    uint64_t ticks, boot_ms = clock_wall_ms() - clock_read_ms(CLOCK_BOOTTIME);

    if (pid <= 0 || process_start_time(pid, &ticks) < 0)
        return 0;
    return boot_ms + ticks * 1000 / (uint64_t)sysconf(_SC_CLK_TCK);
}

/* Return the total time of all CPUs, including idle time, in ns. */
static uint64_t system_ns(void)
{
    unsigned long ticks[8] = {0};
    char line[STAT_BYTES];
    uint64_t sum = 0;

    if (file_read_text("/proc/stat", line, sizeof line) > 0)
        sscanf(line, "cpu %lu %lu %lu %lu %lu %lu %lu %lu", &ticks[0], &ticks[1], &ticks[2],
               &ticks[3], &ticks[4], &ticks[5], &ticks[6], &ticks[7]);
    for (size_t i = 0; i < sizeof ticks / sizeof *ticks; i++)
        sum += ticks[i];
    return sum * 1000 / (uint64_t)sysconf(_SC_CLK_TCK) * NS_PER_MS;
}

static json_t *cpu_stats(uint64_t used_ns, uint64_t all_ns)
{
    return json_pack("{s:{s:I}, s:I, s:i}", "cpu_usage", "total_usage", (json_int_t)used_ns,
                     "system_cpu_usage", (json_int_t)all_ns, "online_cpus",
                     (int)sysconf(_SC_NPROCESSORS_ONLN));
}

static json_t *disk_stats(const Worker__ContainerUsage *usage)
{
    return json_pack("{s:[{s:s, s:I}, {s:s, s:I}]}", "io_service_bytes_recursive", "op", "Read",
                     "value", (json_int_t)usage->read_kib * KIB, "op", "Write", "value",
                     (json_int_t)usage->written_kib * KIB);
}

static void set_network(json_t *out, const Worker__ContainerUsage *usage)
{
    if (usage->received > 0 || usage->sent > 0)
        json_object_set_new(out, "networks",
                            json_pack("{s:{s:I, s:I}}", "eth0", "rx_bytes",
                                      (json_int_t)usage->received, "tx_bytes",
                                      (json_int_t)usage->sent));
}

static json_t *stats_of(const Supervise__Spec *spec, const Supervise__Container *container,
                        const Worker__ContainerUsage *usage)
{
    const Ecs__ContainerDefinition *definition = container->definition;
    scope(text_free) char *id = metadata_container_id(spec, container->name);
    json_int_t limit = definition ? (json_int_t)definition->memory * MIB : 0;
    struct timespec now;
    struct tm utc;
    char read[32];
    json_t *out;

    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &utc);
    strftime(read, sizeof read, "%Y-%m-%dT%H:%M:%SZ", &utc);
    out = json_pack("{s:s, s:s, s:s, s:o, s:o, s:o, s:{s:I, s:I}}", "read", read, "name",
                    container->name, "id", id, "cpu_stats",
                    cpu_stats(usage->cpu_ms * NS_PER_MS, system_ns()), "precpu_stats",
                    cpu_stats(0, 0), "blkio_stats", disk_stats(usage), "memory_stats", "usage",
                    (json_int_t)usage->memory_kib * KIB, "limit", limit);
    set_network(out, usage);
    return out;
}

static const Worker__TaskUsage *find_task(const Worker__Usage *usages, const char *id)
{
    uint8_t bytes[ARN_ID_CHARS / 2];

    if (!hex_get(id, sizeof bytes, bytes))
        return NULL;
    for (size_t i = 0; i < usages->n_tasks; i++)
        if (memcmp(usages->tasks[i]->id.data, bytes, sizeof bytes) == 0)
            return usages->tasks[i];
    return NULL;
}

static const Worker__ContainerUsage *find_container(const Worker__TaskUsage *task, const char *name)
{
    for (size_t i = 0; task && i < task->n_containers; i++)
        if (strcmp(task->containers[i]->name, name) == 0)
            return task->containers[i];
    return NULL;
}

static json_t *describe(const Supervise__Spec *spec, const Worker__TaskUsage *task,
                        const Supervise__Container *container)
{
    const Worker__ContainerUsage *usage = find_container(task, container->name);

    return usage ? stats_of(spec, container, usage) : json_null();
}

json_t *metadata_stats(const struct metadata_caller *caller, struct usage_cache *usages,
                       const Supervise__Container *container)
{
    const Supervise__Spec *spec = caller->spec;
    const Worker__TaskUsage *task = find_task(usage_cache_lock(usages), spec->task_id);
    json_t *out = container ? describe(spec, task, container) : json_object();

    for (size_t i = 0; !container && i < spec->n_containers; i++) {
        scope(text_free) char *id = metadata_container_id(spec, spec->containers[i]->name);

        json_object_set_new(out, id, describe(spec, task, spec->containers[i]));
    }
    usage_cache_unlock(usages);
    return out;
}
