#include "server/model/task/fargate.h"

#include <stddef.h>

#include "server/model/task/task_definition.h"

/* Whether Fargate has this size; cpu is in CPU units, memory in MiB. */
static bool has_size(uint32_t cpu, uint32_t memory)
{
    static const struct {
        uint32_t cpu;
        uint32_t min, max, step; /* Memory sizes. */
    } sizes[] = {
        {256, 1024, 2048, 1024},      {512, 1024, 4096, 1024},   {1024, 2048, 8192, 1024},
        {2048, 4096, 16384, 1024},    {4096, 8192, 30720, 1024}, {8192, 16384, 61440, 4096},
        {16384, 32768, 122880, 8192},
    };

    if (cpu == 256 && memory == 512)
        return true;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
        if (sizes[i].cpu == cpu)
            return memory >= sizes[i].min && memory <= sizes[i].max &&
                   (memory - sizes[i].min) % sizes[i].step == 0;
    return false;
}

bool fargate_accepts(const char *cpu, const char *memory)
{
    uint32_t units, mib;

    return cpu && memory && task_cpu_parse(cpu, &units) == 0 &&
           task_memory_parse(memory, &mib) == 0 && has_size(units, mib);
}

bool fargate_is_required(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_requires_compatibilities; i++)
        if (spec->requires_compatibilities[i] == ECS__COMPATIBILITY__VALUE__FARGATE)
            return true;
    return false;
}
