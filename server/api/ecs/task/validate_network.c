/* Validates a task definition's network mode and port mappings. */
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/ports.h"
#include "server/api/ecs/checks.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/task_network.h"

enum { PORT_NAME_CHARS = 64 };

static bool is_mode(const Ecs__RegisterTaskDefinitionRequest *spec, Ecs__NetworkMode__Value mode)
{
    return spec->has_network_mode && spec->network_mode == mode;
}

static void check_port_range(struct check *check, const void *message)
{
    const Ecs__PortMapping *port = message;
    uint32_t first, count;

    if (!port->container_port_range)
        return;
    if (port->has_container_port || port->has_host_port)
        check_client(check, "'containerPortRange' can not be combined with 'containerPort' or "
                            "'hostPort'.");
    if (task_definition_ports(port, &first, &count) != 0 || count > LIMIT_PORT_RANGE)
        check_client(check,
                     "Invalid 'containerPortRange' setting. It must be two ports from 1 to 65535, "
                     "such as 8000-8010, and span at most %u ports.",
                     LIMIT_PORT_RANGE);
    if (is_mode(check->request, ECS__NETWORK_MODE__VALUE__host))
        check_client(check, "'containerPortRange' is valid only with networkMode=bridge or "
                            "awsvpc.");
}

static bool is_port_name(const char *name)
{
    return *name != '-' && !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_-")];
}

static bool is_single_port(const void *message)
{
    const Ecs__PortMapping *port = message;

    return !port->container_port_range;
}

static void check_has_network(struct check *check, const void *port)
{
    (void)port;
    if (is_mode(check->request, ECS__NETWORK_MODE__VALUE__none))
        check_client(check, "Port mappings are not valid with networkMode=none.");
}

static void check_ports_match(struct check *check, const void *message)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = check->request;
    const Ecs__PortMapping *port = message;

    if ((is_mode(spec, ECS__NETWORK_MODE__VALUE__host) || task_has_address(spec)) &&
        port->has_host_port && port->host_port != 0 && port->host_port != port->container_port)
        check_client(check,
                     "When networkMode=%s, the host ports and container ports in port mappings "
                     "must match.",
                     task_has_address(spec) ? "awsvpc" : "host");
}

const struct field_rule ecs_port_rules[] = {
    {.check = check_has_network},
    {"name", .max = PORT_NAME_CHARS, .valid = is_port_name,
     CLIENT_ERROR("Invalid portMappings name '{value}'. It must have up to {max} lowercase "
                  "letters, numbers, underscores and hyphens, and not start with a hyphen.")},
    {.check = check_port_range},
    {"container_port", .when = is_single_port, .required = true, .max = UINT16_MAX,
     CLIENT_ERROR("Invalid 'containerPort' setting. The value should be between 0 and {max}.")},
    {"host_port", .max = UINT16_MAX,
     CLIENT_ERROR("Invalid 'hostPort' setting. The value should be between 0 and {max}.")},
    {.check = check_ports_match},
    {0},
};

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

/* Refuse duplicate host ports, because such a task could never start, and Cais's own. In awsvpc and
 * host mode the host port is the container port. */
void check_host_ports(struct check *check, const void *message)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = message;

    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        for (size_t m = 0; m < container->n_port_mappings && !check->problem; m++) {
            bool udp = is_udp(container->port_mappings[m]);
            uint32_t number = task_definition_host_port(spec, container->port_mappings[m]);

            if (number > 0 && count_mappings(spec, number, udp) > 1)
                check_client(check, "%s host port '%u' is mapped multiple times in task.",
                             udp ? "UDP" : "TCP", number);
            else if (port_is_own(number) && spec->network_mode != ECS__NETWORK_MODE__VALUE__awsvpc)
                check_client(check, "The host port %u is not available. " PORT_OWN_TEXT, number);
        }
    }
}
