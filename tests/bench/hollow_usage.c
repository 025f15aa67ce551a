#include "tests/bench/hollow_usage.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"
#include "server/worker/usage.h"

#define DIR_FORMAT "/nonexistent/%p"

enum { ID_BYTES = 16 };

struct task {
    uint8_t id[ID_BYTES];
    char *group, *container;
    uint64_t cpu_ms, received, sent;
};

struct hollow_usage {
    char dir[48];
    pthread_mutex_t lock; /* Meters measure on other threads. */
    struct rng rng;
    struct task *tasks;
    size_t count;
};

struct hollow_usage *hollow_usage_new(void)
{
    struct hollow_usage *usage = mem_new(struct hollow_usage);

    snprintf(usage->dir, sizeof usage->dir, DIR_FORMAT, (void *)usage);
    must_succeed(pthread_mutex_init(&usage->lock, NULL));
    rng_seed(&usage->rng, (uintptr_t)usage);
    return usage;
}

const char *hollow_usage_dir(const struct hollow_usage *usage)
{
    return usage->dir;
}

void hollow_usage_start(struct hollow_usage *usage, const char *task_id, const char *service,
                        const char *container)
{
    struct task task = {.group = mem_format("service:%s", service),
                        .container = mem_string(container)};
    bool is_id = hex_get(task_id, ID_BYTES, task.id);

    must(is_id);
    pthread_mutex_lock(&usage->lock);
    usage->tasks = mem_resize(usage->tasks, usage->count + 1, sizeof *usage->tasks);
    usage->tasks[usage->count++] = task;
    pthread_mutex_unlock(&usage->lock);
}

void hollow_usage_stop(struct hollow_usage *usage, const char *task_id)
{
    uint8_t id[ID_BYTES];
    bool is_id = hex_get(task_id, ID_BYTES, id);

    must(is_id);
    pthread_mutex_lock(&usage->lock);
    for (size_t i = 0; i < usage->count; i++)
        if (memcmp(usage->tasks[i].id, id, ID_BYTES) == 0) {
            free(usage->tasks[i].group);
            free(usage->tasks[i].container);
            usage->tasks[i] = usage->tasks[--usage->count];
            break;
        }
    pthread_mutex_unlock(&usage->lock);
}

/* Return the index of the task's group, adding it if needed. out->groups must have space for one
 * more. */
static uint32_t group_of(const struct task *task, Worker__Usage *out)
{
    Worker__Group *group;

    for (size_t i = out->n_groups; i-- > 0;)
        if (strcmp(out->groups[i]->name, task->group) == 0)
            return (uint32_t)i;
    group = mem_new(Worker__Group);
    worker__group__init(group);
    group->cluster = mem_string("default");
    group->name = mem_string(task->group);
    out->groups[out->n_groups] = group;
    return (uint32_t)out->n_groups++;
}

static Worker__TaskUsage *measure(struct task *task, struct rng *rng, uint32_t group)
{
    Worker__ContainerUsage *container = mem_new(Worker__ContainerUsage);
    Worker__TaskUsage *measured = mem_new(Worker__TaskUsage);

    worker__container_usage__init(container);
    worker__task_usage__init(measured);
    container->name = mem_string(task->container);
    container->cpu_ms = task->cpu_ms += 30 + rng_below(rng, 30);
    container->memory_kib = 8000 + rng_below(rng, 100);
    container->received = measured->received = task->received += 300000 + rng_below(rng, 50000);
    container->sent = measured->sent = task->sent += 300000 + rng_below(rng, 50000);
    measured->id = (ProtobufCBinaryData){ID_BYTES, mem_copy(task->id, ID_BYTES)};
    measured->group = group;
    measured->containers = mem_new(Worker__ContainerUsage *);
    measured->containers[measured->n_containers++] = container;
    return measured;
}

__typeof__(usage_of_worker) __wrap_usage_of_worker;

/* Any other directory has no tasks. */
void __wrap_usage_of_worker(const char *dir, Worker__Usage *out)
{
    struct hollow_usage *usage;
    void *named;

    if (sscanf(dir, DIR_FORMAT, &named) != 1)
        return;
    usage = named;
    pthread_mutex_lock(&usage->lock);
    out->groups = mem_new_array(Worker__Group *, usage->count + 1);
    out->tasks = mem_new_array(Worker__TaskUsage *, usage->count + 1);
    for (size_t i = 0; i < usage->count; i++)
        out->tasks[out->n_tasks++] =
            measure(&usage->tasks[i], &usage->rng, group_of(&usage->tasks[i], out));
    pthread_mutex_unlock(&usage->lock);
}
