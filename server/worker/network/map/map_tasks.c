#include "server/worker/network/map/map_tasks.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/task_network.h"
#include "server/worker/network/connect/connect_config.h"

static void add_fixed_ports(const Ecs__ContainerDefinition *container, Ecs__NetworkMode__Value mode,
                            struct port_ranges *out)
{
    const char *label = docker_label(container, HOST_PORTS_LABEL);
    State__Binding binding = STATE__BINDING__INIT;

    while (mode == ECS__NETWORK_MODE__VALUE__awsvpc && host_ports_next(&label, &binding))
        port_ranges_add(out, binding.host_port, binding.host_port);
    for (size_t i = 0; i < container->n_port_mappings; i++) {
        const Ecs__PortMapping *mapping = container->port_mappings[i];
        uint32_t first, count;

        if (mode == ECS__NETWORK_MODE__VALUE__bridge)
            port_ranges_add(out, (uint32_t)mapping->host_port, (uint32_t)mapping->host_port);
        else if (mode == ECS__NETWORK_MODE__VALUE__host &&
                 task_definition_ports(mapping, &first, &count) == 0)
            port_ranges_add(out, first, first + count - 1);
    }
}

static void add_published(struct map_tasks *tasks, const char *task_id,
                          const Ecs__RegisterTaskDefinitionRequest *definition)
{
    const Ecs__NetworkMode__Value mode =
        definition->has_network_mode ? definition->network_mode : ECS__NETWORK_MODE__VALUE__bridge;
    struct port_ranges ports = {0};

    for (size_t i = 0; i < definition->n_container_definitions; i++)
        add_fixed_ports(definition->container_definitions[i], mode, &ports);
    if (ports.count == 0)
        return;
    tasks->published = mem_grow(tasks->published, tasks->published_count, sizeof *tasks->published);
    tasks->published[tasks->published_count++] = (struct task_ports){mem_string(task_id), ports};
    tasks->has_changed_ports = true;
}

static void remove_published_at(struct map_tasks *tasks, size_t at)
{
    free(tasks->published[at].id);
    port_ranges_free(tasks->published[at].ports);
    tasks->published[at] = tasks->published[--tasks->published_count];
    tasks->has_changed_ports = true;
}

struct port_ranges map_tasks_ports(const struct map_tasks *tasks)
{
    struct port_ranges ports = {0};

    for (size_t i = 0; i < tasks->published_count; i++)
        port_ranges_add_all(&ports, &tasks->published[i].ports);
    return ports;
}

static bool has_host_ports(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    for (size_t i = 0; i < definition->n_container_definitions; i++)
        if (definition->container_definitions[i]->n_port_mappings > 0)
            return definition->network_mode == ECS__NETWORK_MODE__VALUE__host;
    return false;
}

void map_tasks_add(struct map_tasks *tasks, const Worker__Assignment *assignment,
                   const Ecs__RegisterTaskDefinitionRequest *definition)
{
    const Network__Attachment *attachment =
        assignment->attachment ? assignment->attachment : &default_attachment;

    if (!tasks)
        return;
    add_published(tasks, assignment->task_id, definition);
    if (task_addresses(definition) == 0 && !has_host_ports(definition))
        return;
    tasks->ids = mem_grow(tasks->ids, tasks->count, sizeof(void *));
    tasks->attachments = mem_grow(tasks->attachments, tasks->count, sizeof(void *));
    tasks->ids[tasks->count] = mem_string(assignment->task_id);
    tasks->attachments[tasks->count++] =
        task_has_address(definition) ? (Network__Attachment *)message_copy(&attachment->base)
                                     : NULL;
    tasks->uses_connect |= connect_is_wanted(assignment);
    tasks->has_added = true;
}

static void remove_at(struct map_tasks *tasks, size_t at)
{
    free(tasks->ids[at]);
    message_free((ProtobufCMessage *)tasks->attachments[at]);
    tasks->ids[at] = tasks->ids[--tasks->count];
    tasks->attachments[at] = tasks->attachments[tasks->count];
    tasks->has_removed = true;
}

void map_tasks_remove(struct map_tasks *tasks, const char *task_id)
{
    for (size_t i = tasks ? tasks->count : 0; i-- > 0;)
        if (strcmp(tasks->ids[i], task_id) == 0)
            remove_at(tasks, i);
    for (size_t i = tasks ? tasks->published_count : 0; i-- > 0;)
        if (strcmp(tasks->published[i].id, task_id) == 0)
            remove_published_at(tasks, i);
}

void map_tasks_fini(struct map_tasks *tasks)
{
    while (tasks->count > 0)
        remove_at(tasks, tasks->count - 1);
    while (tasks->published_count > 0)
        remove_published_at(tasks, tasks->published_count - 1);
    free(tasks->published);
    free(tasks->ids);
    free(tasks->attachments);
}
