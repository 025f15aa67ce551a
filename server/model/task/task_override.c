#include "server/model/task/task_override.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/model/task/task_definition.h"

static void replace(char **text, const char *value)
{
    if (!value)
        return;
    free(*text);
    *text = mem_string(value);
}

static void resize(Ecs__ContainerDefinition *container, const Ecs__ContainerOverride *override)
{
    if (override->has_cpu) {
        container->has_cpu = true;
        container->cpu = override->cpu;
    }
    if (override->has_memory) {
        container->has_memory = true;
        container->memory = override->memory;
    }
    if (override->has_memory_reservation) {
        container->has_memory_reservation = true;
        container->memory_reservation = override->memory_reservation;
    }
}

static void resize_named(Ecs__RegisterTaskDefinitionRequest *spec,
                         const Ecs__ContainerOverride *override)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        Ecs__ContainerDefinition *container = spec->container_definitions[i];

        if (container->name && override->name && strcmp(container->name, override->name) == 0)
            resize(container, override);
    }
}

int task_override_sizes(State__TaskDefinition *definition, const Ecs__TaskOverride *overrides)
{
    Ecs__RegisterTaskDefinitionRequest *spec = definition->spec;

    if (!overrides || !spec)
        return 0;
    replace(&spec->cpu, overrides->cpu);
    replace(&spec->memory, overrides->memory);
    for (size_t i = 0; i < overrides->n_container_overrides; i++)
        resize_named(spec, overrides->container_overrides[i]);
    return task_definition_needs(spec, &definition->cpu, &definition->memory);
}

const char *task_execution_role(const Ecs__RegisterTaskDefinitionRequest *definition,
                                const Ecs__TaskOverride *overrides)
{
    return overrides && overrides->execution_role_arn ? overrides->execution_role_arn
                                                      : definition->execution_role_arn;
}
