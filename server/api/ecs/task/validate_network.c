/* Validates a task definition's network mode and port mappings. */
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/task/task_definition.h"
#include "proto/task/task_network.h"
#include "server/api/ecs/checks.h"

enum { PORT_NAME_CHARS = 64 };

static bool is_mode(const Ecs__RegisterTaskDefinitionRequest *spec, Ecs__NetworkMode__Value mode)
{
    return spec->has_network_mode && spec->network_mode == mode;
}

static void check_port_range(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                             const Ecs__PortMapping *port)
{
    uint32_t first, count;

    if (port->has_container_port || port->has_host_port)
        check_client(check, "'containerPortRange' can not be combined with 'containerPort' or "
                            "'hostPort'.");
    if (task_definition_ports(port, &first, &count) != 0 || count > LIMIT_PORT_RANGE)
        check_client(check,
                     "Invalid 'containerPortRange' setting. It must be two ports from 1 to 65535, "
                     "such as 8000-8010, and span at most %u ports.",
                     LIMIT_PORT_RANGE);
    if (is_mode(spec, ECS__NETWORK_MODE__VALUE__host))
        check_client(check, "'containerPortRange' is valid only with networkMode=bridge or "
                            "awsvpc.");
}

static void check_port_name(struct check *check, const char *name)
{
    size_t len = name ? strlen(name) : 0;

    if (len > PORT_NAME_CHARS || (len > 0 && *name == '-') ||
        (len > 0 && strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_-") != len))
        check_client(check,
                     "Invalid portMappings name '" QUOTED
                     "'. It must have up to %d lowercase letters, numbers, underscores and "
                     "hyphens, and not start with a hyphen.",
                     name, PORT_NAME_CHARS);
}

void check_port(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                const Ecs__PortMapping *port)
{
    if (is_mode(spec, ECS__NETWORK_MODE__VALUE__none))
        check_client(check, "Port mappings are not valid with networkMode=none.");
    check_port_name(check, port->name);
    if (port->container_port_range) {
        check_port_range(check, spec, port);
        return;
    }
    if (!port->has_container_port || port->container_port < 0 || port->container_port > UINT16_MAX)
        check_client(check, "Invalid 'containerPort' setting. The value should be between 0 and "
                            "65535.");
    if (port->has_host_port && (port->host_port < 0 || port->host_port > UINT16_MAX))
        check_client(check, "Invalid 'hostPort' setting. The value should be between 0 and 65535.");
    if ((is_mode(spec, ECS__NETWORK_MODE__VALUE__host) || task_has_address(spec)) &&
        port->has_host_port && port->host_port != 0 && port->host_port != port->container_port)
        check_client(check,
                     "When networkMode=%s, the host ports and container ports in port mappings "
                     "must match.",
                     task_has_address(spec) ? "awsvpc" : "host");
}

static bool is_udp(const Ecs__PortMapping *port)
{
    return port->has_protocol && port->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp;
}

/* Count the task's port mappings that use this host port. */
static size_t count_mappings(const Ecs__RegisterTaskDefinitionRequest *spec, uint32_t number,
                             bool udp)
{
    size_t count = 0;

    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        for (size_t m = 0; m < container->n_port_mappings; m++)
            count += is_udp(container->port_mappings[m]) == udp &&
                     task_definition_host_port(spec, container->port_mappings[m]) == number;
    }
    return count;
}

/* Refuse duplicate host ports, because such a task could never start. In awsvpc and host mode the
 * host port is the container port. */
void check_host_ports(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        for (size_t m = 0; m < container->n_port_mappings && !check->problem; m++) {
            bool udp = is_udp(container->port_mappings[m]);
            uint32_t number = task_definition_host_port(spec, container->port_mappings[m]);

            if (number > 0 && count_mappings(spec, number, udp) > 1)
                check_client(check, "%s host port '%u' is mapped multiple times in task.",
                             udp ? "UDP" : "TCP", number);
        }
    }
}
