/* Task usage for /metrics: one line per task group, however many tasks it has. */
#include <stdlib.h>
#include <string.h>

#include "scheduler/view/textmap.h"
#include "server/base/mem.h"
#include "server/manager/features/prometheus/exposition.h"
#include "server/manager/remote/usage_internal.h"

enum { NAME_BYTES = 600 };

struct sum {
    char key[NAME_BYTES]; /* Its labels. */
    struct usages_rate rate;
    uint64_t tasks;
};

struct metrics {
    struct usages_walk walk;
    struct textmap groups;
};

static void add_to_group(struct usages_walk *walk, const char *worker, const Worker__Group *group,
                         const Worker__TaskUsage *task, const Worker__ContainerUsage *container,
                         const struct usages_rate *rate)
{
    struct metrics *metrics = (struct metrics *)walk;
    scope(buffer_fini) struct buffer key = {0};
    struct sum *sum;

    (void)worker, (void)task;
    if (container)
        return;
    exposition_label(&key, "cluster", group->cluster);
    exposition_label(&key, "group", group->name);
    if (key.len >= NAME_BYTES)
        return;
    sum = textmap_get(&metrics->groups, buffer_text(&key));
    if (!sum) {
        sum = mem_new(struct sum);
        memcpy(sum->key, key.base, key.len);
        textmap_add(&metrics->groups, sum->key, sum);
    }
    sum->tasks++;
    usages_add(&sum->rate, rate);
}

static double tasks_in(const struct sum *sum)
{
    return (double)sum->tasks;
}

static double cores_of(const struct sum *sum)
{
    return sum->rate.cpu / 1000;
}

static double memory_of(const struct sum *sum)
{
    return (double)sum->rate.memory;
}

static double received_of(const struct sum *sum)
{
    return sum->rate.received;
}

static double sent_of(const struct sum *sum)
{
    return sum->rate.sent;
}

static double read_of(const struct sum *sum)
{
    return sum->rate.read;
}

static double written_of(const struct sum *sum)
{
    return sum->rate.written;
}

static const struct {
    const char *name, *help;
    double (*value)(const struct sum *sum);
} gauges[] = {
    {"tasks_measured", "Tasks whose usage is known.", tasks_in},
    {"tasks_cpu_cores", "Cores that the tasks of a group keep busy.", cores_of},
    {"tasks_memory_bytes", "Resident memory of a group's tasks.", memory_of},
    {"tasks_received_bytes_per_second", "Bytes per second received on the tasks' own networks.",
     received_of},
    {"tasks_sent_bytes_per_second", "Bytes per second sent on the tasks' own networks.", sent_of},
    {"tasks_read_bytes_per_second", "Bytes per second read from disks.", read_of},
    {"tasks_written_bytes_per_second", "Bytes per second written to disks.", written_of},
};

static void add_gauge(const struct metrics *metrics, size_t gauge, struct buffer *out)
{
    buffer_append_format(out, "# HELP cais_%s %s\n# TYPE cais_%s gauge\n", gauges[gauge].name,
                         gauges[gauge].help, gauges[gauge].name);
    for (size_t i = 0; i < metrics->groups.cap; i++) {
        const struct sum *sum =
            metrics->groups.slots[i].key ? metrics->groups.slots[i].value : NULL;

        if (sum)
            buffer_append_format(out, "cais_%s{%s} %.15g\n", gauges[gauge].name, sum->key,
                                 gauges[gauge].value(sum));
    }
}

static void add_workers(const struct usages_walk *walk, struct buffer *out)
{
    buffer_append_format(
        out,
        "# HELP cais_workers_measured Workers that report their usage.\n"
        "# TYPE cais_workers_measured gauge\n"
        "cais_workers_measured %zu\n"
        "# HELP cais_workers_disk_short Reporting workers whose disk is nearly full.\n"
        "# TYPE cais_workers_disk_short gauge\n"
        "cais_workers_disk_short %zu\n"
        "# HELP cais_workers_images_missing Reporting workers that lack an image of a service that "
        "may move to them.\n"
        "# TYPE cais_workers_images_missing gauge\n"
        "cais_workers_images_missing %zu\n",
        walk->workers, walk->disk_short, walk->images_missing);
}

static void add_pool(const struct pool_reports *reports, struct buffer *out)
{
    scope(pool_health_fini) struct pool_health health = pool_judge(reports, false);

    exposition_gauge(out, "cais_pool_backlog_files",
                     "Files of the replicated pool with changes that a replica lacks.",
                     health.backlog);
    exposition_gauge(out, "cais_pool_replicas_unavailable",
                     "Its replicas that are not known to serve all machines.", health.unavailable);
    exposition_gauge(out, "cais_pool_split_brain",
                     "1 if no running replica has all changes of some file.",
                     health.state == POOL_SPLIT_BRAIN);
}

void usages_metrics(struct usages *usages, uint64_t now_ms, struct buffer *out)
{
    scope(pool_reports_fini) struct pool_reports pool = {0};
    struct metrics metrics = {.walk = {.now_ms = now_ms, .pool = &pool, .each = add_to_group}};

    usages_walk(usages, &metrics.walk);
    if (metrics.walk.workers > 0)
        add_workers(&metrics.walk, out);
    if (pool.count > 0)
        add_pool(&pool, out);
    for (size_t gauge = 0; metrics.groups.count > 0 && gauge < sizeof gauges / sizeof *gauges;
         gauge++)
        add_gauge(&metrics, gauge, out);
    for (size_t i = 0; i < metrics.groups.cap; i++)
        if (metrics.groups.slots[i].key)
            free(metrics.groups.slots[i].value);
    textmap_fini(&metrics.groups);
}
