/* Builds one message with the usage of all tasks, from the worker's task directories. */
#include <stdlib.h>
#include <string.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/worker/check.h"
#include "server/worker/network/connect/connect_usage.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/usage.h"

enum { ID_BYTES = 16, KIB = 1024 };

struct measurement {
    const char *dir;
    Worker__Usage *out;
    struct usage *items; /* One per container, in task order. */
    size_t count;
};

/* ---- tasks and containers to measure */

static uint32_t find_or_add_group(Worker__Usage *out, const Worker__Assignment *assignment)
{
    const char *cluster = assignment ? assignment->cluster : "";
    scope(text_free) char *name = !assignment ? mem_string("")
                                  : *assignment->service
                                      ? mem_format("service:%s", assignment->service)
                                      : mem_format("family:%s", assignment->family);
    Worker__Group *group;

    for (size_t i = 0; i < out->n_groups; i++)
        if (strcmp(out->groups[i]->name, name) == 0 &&
            strcmp(out->groups[i]->cluster, cluster) == 0)
            return (uint32_t)i;
    group = mem_new(Worker__Group);
    worker__group__init(group);
    group->cluster = mem_string(cluster);
    group->name = steal(name);
    out->groups = mem_resize(out->groups, out->n_groups + 1, sizeof *out->groups);
    out->groups[out->n_groups++] = group;
    return (uint32_t)(out->n_groups - 1);
}

static void add_container(struct measurement *measurement, Worker__TaskUsage *task,
                          const State__Container *reported)
{
    Worker__ContainerUsage *container = mem_new(Worker__ContainerUsage);
    pid_t pid = (pid_t)strtol(reported->runtime_id, NULL, 10);

    worker__container_usage__init(container);
    container->name = mem_string(reported->name);
    task->containers[task->n_containers++] = container;
    measurement->items =
        mem_resize(measurement->items, measurement->count + 1, sizeof *measurement->items);
    measurement->items[measurement->count++] = (struct usage){.root = pid};
}

static bool is_running(const State__Container *container)
{
    return container->state == STATE__TASK_STATE__TASK_RUNNING && *container->runtime_id;
}

static void add_task(struct measurement *measurement, const char *id, const char *path,
                     const Supervise__Spec *spec, const Command__TaskReport *report)
{
    Worker__Usage *out = measurement->out;
    Worker__TaskUsage *task = mem_new(Worker__TaskUsage);

    worker__task_usage__init(task);
    task->id = (ProtobufCBinaryData){ID_BYTES, mem_zeroed(1, ID_BYTES)};
    hex_get(id, ID_BYTES, task->id.data);
    task->group = find_or_add_group(out, spec->assignment);
    task->proxy = spec->proxy_log ? connect_usage_query(path) : NULL;
    task->containers = mem_new_array(Worker__ContainerUsage *, report->n_containers);
    for (size_t i = 0; i < report->n_containers; i++)
        if (is_running(report->containers[i]))
            add_container(measurement, task, report->containers[i]);
    out->tasks = mem_resize(out->tasks, out->n_tasks + 1, sizeof *out->tasks);
    out->tasks[out->n_tasks++] = task;
}

static void each_task(void *context, const char *id)
{
    struct measurement *measurement = context;
    scope(text_free) char *path = task_dir_path(measurement->dir, id);
    Supervise__Spec *spec = NULL;
    Supervise__State *state = NULL;

    if (task_dir_read_state(path, &state) == 0 && task_dir_read_spec(path, &spec) == 0 &&
        state->report->state != STATE__TASK_STATE__TASK_STOPPED)
        add_task(measurement, id, path, spec, state->report);
    if (state)
        supervise__state__free_unpacked(state, NULL);
    if (spec)
        supervise__spec__free_unpacked(spec, NULL);
}

/* ---- filling in the usage */

/* A network namespace that several containers share counts once for the task. */
static void fill_networks(Worker__TaskUsage *task, const struct usage *items)
{
    uint64_t counted = 0;

    for (size_t i = 0; i < task->n_containers; i++) {
        Worker__ContainerUsage *container = task->containers[i];
        struct usage_network network;

        if (!usage_network(items[i].root, &network))
            continue;
        container->received = network.received;
        container->sent = network.sent;
        if (network.id == counted || network.received + network.sent == 0)
            continue;
        counted = network.id; /* A task's containers share one namespace or have none. */
        task->received += network.received;
        task->sent += network.sent;
    }
}

static void fill_task(Worker__TaskUsage *task, const struct usage *items)
{
    for (size_t i = 0; i < task->n_containers; i++) {
        Worker__ContainerUsage *container = task->containers[i];

        container->cpu_ms = items[i].cpu_ms;
        container->memory_kib = items[i].memory / KIB;
        container->read_kib = items[i].read / KIB;
        container->written_kib = items[i].written / KIB;
    }
    fill_networks(task, items);
}

void usage_of_worker(const char *dir, Worker__Usage *out)
{
    struct measurement measurement = {.dir = dir, .out = out};
    uint64_t free_mib;
    size_t at = 0;

    task_dir_each(dir, each_task, &measurement);
    usage_measure(measurement.items, measurement.count);
    for (size_t i = 0; i < out->n_tasks; i++) {
        fill_task(out->tasks[i], measurement.items + at);
        at += out->tasks[i]->n_containers;
    }
    free(measurement.items);
    out->disk_short = check_disk_free(dir, &free_mib) && free_mib < CHECK_DISK_MIB;
}
