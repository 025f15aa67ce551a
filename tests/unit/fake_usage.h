/*
 * Test helper that fakes the task usage reports of workers.
 */
#pragma once

#include "proto/worker.pb-c.h"
#include "server/manager/remote/usage.h"

static struct usages *usages;

/* Usage of a task with one container. `memory_kib` is the current value; the other numbers are
 * cumulative. */
struct fake_usage {
    uint8_t id;
    const char *group;
    uint64_t cpu_ms, memory_kib, read_kib, sent;
};

static inline void report_usage(const char *worker, uint64_t now_ms,
                                const struct fake_usage *fake_usage)
{
    scope(buffer_fini) struct buffer packed = {0};
    Worker__ContainerUsage container = WORKER__CONTAINER_USAGE__INIT, *containers[] = {&container};
    Worker__TaskUsage task = WORKER__TASK_USAGE__INIT, *tasks[] = {&task};
    Worker__Group group = WORKER__GROUP__INIT, *groups[] = {&group};
    Worker__Usage usage = WORKER__USAGE__INIT;
    uint8_t id[16] = {0};

    id[15] = fake_usage->id;
    container.name = "main";
    container.cpu_ms = fake_usage->cpu_ms;
    container.memory_kib = fake_usage->memory_kib;
    container.read_kib = fake_usage->read_kib;
    task.id = (ProtobufCBinaryData){sizeof id, id};
    task.sent = container.sent = fake_usage->sent;
    task.containers = containers;
    task.n_containers = 1;
    group.cluster = "default";
    group.name = (char *)fake_usage->group;
    usage.groups = groups;
    usage.tasks = tasks;
    usage.n_groups = usage.n_tasks = 1;
    worker__usage__pack(&usage, buffer_extend(&packed, worker__usage__get_packed_size(&usage)));
    usages_put(usages, worker, (struct bytes){packed.base, packed.len}, now_ms);
}
