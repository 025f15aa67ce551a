#include "server/model/task/task_definition.h"

#include <string.h>
#include <strings.h>

#include "proto/limits/ecs.h"
#include "proto/limits/rpc.h"
#include "server/base/mem.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/quantity.h"
#include "server/model/task/task_network.h"

enum {
    PER_UNIT = 1024, /* CPU units per vCPU, MiB per GB. */
    HEALTH_INTERVAL_S = 30,
    HEALTH_TIMEOUT_S = 5,
    HEALTH_RETRIES = 3,
};

/* Parse "12", "12.5" or ".5"; *out is the number times 1,024. Returns the number of characters
 * consumed, or 0 if it is malformed or not a whole number of units. */
static size_t read_decimal(const char *text, uint64_t *out)
{
    size_t whole = strspn(text, "0123456789");
    size_t fraction = text[whole] == '.' ? strspn(text + whole + 1, "0123456789") : 0;
    uint64_t number = 0, scale = 1;

    if (whole + fraction == 0 || whole > 9 || fraction > 6)
        return 0;
    for (size_t i = 0; i < whole; i++)
        number = number * 10 + (uint64_t)(text[i] - '0');
    for (size_t i = 0; i < fraction; i++, scale *= 10)
        number = number * 10 + (uint64_t)(text[whole + 1 + i] - '0');
    if (number * PER_UNIT % scale != 0)
        return 0;
    *out = number * PER_UNIT / scale;
    return whole + (text[whole] == '.') + fraction;
}

static int parse_size(const char *text, const char *unit, uint32_t limit, uint32_t *out)
{
    uint64_t size;
    size_t len = read_decimal(text, &size);
    const char *rest = text + len;

    if (len == 0)
        return TASK_DEFINITION_MALFORMED;
    if (!*rest) {
        if (strchr(text, '.'))
            return TASK_DEFINITION_MALFORMED;
        size /= PER_UNIT;
    } else if (strcasecmp(rest + strspn(rest, " "), unit) != 0) {
        return TASK_DEFINITION_MALFORMED;
    }
    if (size == 0 || size > limit)
        return TASK_DEFINITION_MALFORMED;
    *out = (uint32_t)size;
    return 0;
}

int task_cpu_parse(const char *text, uint32_t *out)
{
    return parse_size(text, "vCPU", LIMIT_TASK_CPU, out);
}

int task_memory_parse(const char *text, uint32_t *out)
{
    return parse_size(text, "GB", LIMIT_TASK_MEMORY, out);
}

static int32_t container_memory(const Ecs__ContainerDefinition *container)
{
    if (container->has_memory_reservation)
        return container->memory_reservation;
    return container->has_memory ? container->memory : 0;
}

/* Add, saturating at UINT32_MAX. A negative number counts as 0. */
static uint32_t add_saturating(uint32_t sum, int32_t more)
{
    uint64_t total = (uint64_t)sum + (more > 0 ? (uint32_t)more : 0);

    return total > UINT32_MAX ? UINT32_MAX : (uint32_t)total;
}

int task_definition_needs(const Ecs__RegisterTaskDefinitionRequest *spec, uint32_t *out_cpu,
                          uint32_t *out_memory)
{
    uint32_t cpu = 0, memory = 0;

    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        cpu = add_saturating(cpu, container->has_cpu ? container->cpu : 0);
        memory = add_saturating(memory, container_memory(container));
    }
    if (spec->cpu && task_cpu_parse(spec->cpu, &cpu) != 0)
        return TASK_DEFINITION_MALFORMED;
    if (spec->memory && task_memory_parse(spec->memory, &memory) != 0)
        return TASK_DEFINITION_MALFORMED;
    *out_cpu = cpu;
    *out_memory = memory;
    return 0;
}

/* Read a port. Returns the number of digits, 0 if it is malformed. */
static size_t read_port(const char *text, uint32_t *out)
{
    size_t len = strspn(text, "0123456789");
    uint32_t port = 0;

    for (size_t i = 0; i < len && port <= UINT16_MAX; i++)
        port = port * 10 + (uint32_t)(text[i] - '0');
    *out = port;
    return port > 0 && port <= UINT16_MAX ? len : 0;
}

int task_definition_ports(const Ecs__PortMapping *mapping, uint32_t *out_first, uint32_t *out_count)
{
    const char *range = mapping->container_port_range;
    uint32_t first, last;
    size_t len;

    if (!range) {
        if (!mapping->has_container_port || mapping->container_port <= 0 ||
            mapping->container_port > UINT16_MAX)
            return TASK_DEFINITION_MALFORMED;
        *out_first = (uint32_t)mapping->container_port;
        *out_count = 1;
        return 0;
    }
    len = read_port(range, &first);
    if (len == 0 || range[len] != '-')
        return TASK_DEFINITION_MALFORMED;
    range += len + 1;
    len = read_port(range, &last);
    if (len == 0 || range[len] || last < first)
        return TASK_DEFINITION_MALFORMED;
    *out_first = first;
    *out_count = last - first + 1;
    return 0;
}

/* In these network modes a port is not translated, so host port and container port are equal. */
static bool ports_are_untranslated(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    return spec->has_network_mode && (spec->network_mode == ECS__NETWORK_MODE__VALUE__host ||
                                      spec->network_mode == ECS__NETWORK_MODE__VALUE__awsvpc);
}

uint32_t task_definition_host_port(const Ecs__RegisterTaskDefinitionRequest *spec,
                                   const Ecs__PortMapping *mapping)
{
    int32_t port = mapping->has_host_port ? mapping->host_port : 0;

    if (port == 0 && ports_are_untranslated(spec) && mapping->has_container_port)
        port = mapping->container_port;
    return port > 0 && port <= UINT16_MAX ? (uint32_t)port : 0;
}

static void add_port(State__Port ***ports, size_t *count, uint32_t number, bool is_udp)
{
    State__Port *port = mem_new(State__Port);

    state__port__init(port);
    port->number = number;
    port->udp = is_udp;
    *ports = mem_resize(*ports, *count + 1, sizeof port);
    (*ports)[(*count)++] = port;
}

size_t task_definition_host_ports(const Ecs__RegisterTaskDefinitionRequest *spec,
                                  State__Port ***out)
{
    size_t count = 0;

    *out = NULL;
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];
        const char *label = docker_label(container, HOST_PORTS_LABEL);

        if (task_has_address(spec)) { /* Its mapped ports are on its own address. */
            for (State__Binding binding; host_ports_next(&label, &binding);)
                add_port(out, &count, binding.host_port, binding.udp);
            continue;
        }
        for (size_t m = 0; m < container->n_port_mappings; m++) {
            const Ecs__PortMapping *mapping = container->port_mappings[m];
            uint32_t number = task_definition_host_port(spec, mapping);

            if (number != 0)
                add_port(out, &count, number,
                         mapping->has_protocol &&
                             mapping->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp);
        }
    }
    return count;
}

/* Return a whole number of GPUs, 0 if it is malformed. */
static uint32_t read_gpus(const char *text)
{
    size_t digits = text ? strspn(text, "0123456789") : 0;
    uint32_t count = 0;

    if (digits == 0 || digits > 4 || text[digits])
        return 0;
    for (size_t i = 0; i < digits; i++)
        count = count * 10 + (uint32_t)(text[i] - '0');
    return count <= LIMIT_RESOURCE_UNITS ? count : 0;
}

uint32_t container_gpus(const Ecs__ContainerDefinition *container)
{
    uint32_t count = 0;

    for (size_t i = 0; i < container->n_resource_requirements; i++) {
        const Ecs__ResourceRequirement *requirement = container->resource_requirements[i];

        if (requirement->has_type && requirement->type == ECS__RESOURCE_TYPE__VALUE__GPU)
            count += read_gpus(requirement->value);
    }
    return count;
}

static bool has_accelerator(const Ecs__RegisterTaskDefinitionRequest *spec, const char *device)
{
    for (size_t i = 0; device && i < spec->n_inference_accelerators; i++) {
        const char *name = spec->inference_accelerators[i]->device_name;

        if (name && strcmp(name, device) == 0)
            return true;
    }
    return false;
}

/* Add the GPUs of a requirement. An inference accelerator is only checked: the task definition
 * lists it, and add_resources() counts it there. */
static bool add_requirement(const Ecs__RegisterTaskDefinitionRequest *spec,
                            const Ecs__ResourceRequirement *requirement, size_t *count,
                            State__Quantity ***list)
{
    uint32_t gpus;

    if (!requirement->has_type)
        return false;
    if (requirement->type == ECS__RESOURCE_TYPE__VALUE__InferenceAccelerator)
        return has_accelerator(spec, requirement->value);
    gpus = read_gpus(requirement->value);
    return gpus > 0 && quantity_change(list, count, "GPU", gpus);
}

static bool add_resources(const Ecs__RegisterTaskDefinitionRequest *spec, size_t *count,
                          State__Quantity ***list)
{
    bool is_valid = true;

    for (size_t i = 0; i < spec->n_inference_accelerators && is_valid; i++) {
        const char *type = spec->inference_accelerators[i]->device_type;

        is_valid = type && *type && quantity_change(list, count, type, 1);
    }
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        for (size_t j = 0; j < container->n_resource_requirements && is_valid; j++)
            is_valid = add_requirement(spec, container->resource_requirements[j], count, list);
    }
    return is_valid;
}

int task_definition_resources(const Ecs__RegisterTaskDefinitionRequest *spec, size_t *out_count,
                              State__Quantity ***out)
{
    State__Quantity **list = NULL;
    size_t count = 0;

    if (!add_resources(spec, &count, &list)) {
        quantities_free(list, count);
        return TASK_DEFINITION_MALFORMED;
    }
    *out = list;
    *out_count = count;
    return 0;
}

static void port_defaults(const Ecs__RegisterTaskDefinitionRequest *spec, Ecs__PortMapping *mapping)
{
    if (!mapping->has_host_port) {
        mapping->host_port = (int32_t)task_definition_host_port(spec, mapping);
        mapping->has_host_port = true;
    }
    if (!mapping->has_protocol) {
        mapping->protocol = ECS__TRANSPORT_PROTOCOL__VALUE__tcp;
        mapping->has_protocol = true;
    }
}

static void fill_default(protobuf_c_boolean *has, int32_t *value, int32_t default_value)
{
    if (!*has)
        *value = default_value;
    *has = true;
}

void health_check_defaults(Ecs__HealthCheck *check)
{
    fill_default(&check->has_interval, &check->interval, HEALTH_INTERVAL_S);
    fill_default(&check->has_timeout, &check->timeout, HEALTH_TIMEOUT_S);
    fill_default(&check->has_retries, &check->retries, HEALTH_RETRIES);
}

void task_definition_defaults(Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        Ecs__ContainerDefinition *container = spec->container_definitions[i];

        container->has_cpu = true; /* Without a value cpu is 0. */
        if (!container->has_essential) {
            container->essential = true;
            container->has_essential = true;
        }
        if (container->health_check)
            health_check_defaults(container->health_check);
        for (size_t m = 0; m < container->n_port_mappings; m++)
            port_defaults(spec, container->port_mappings[m]);
    }
}
