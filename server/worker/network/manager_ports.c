#include "server/worker/network/manager_ports.h"

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/task_definition.h"
#include "server/worker/runtime/ports.h"
#include "server/worker/supervisor/message_file.h"

static const char file_name[] = "manager-ports";

Network__Node *manager_ports_read(const char *dir)
{
    ProtobufCMessage *message;
    int r = message_file_read(dir, file_name, &network__node__descriptor, &message);

    return (Network__Node *)(r == 0 ? message : message_new(&network__node__descriptor));
}

void manager_ports_free(Network__Node *ports)
{
    message_free((ProtobufCMessage *)ports);
}

int manager_ports_save(const char *dir, Network__Listener **ports, size_t count)
{
    scope(manager_ports_free) Network__Node *before = manager_ports_read(dir);
    Network__Node after = NETWORK__NODE__INIT;

    after.listeners = ports;
    after.n_listeners = count;
    return message_equals(&before->base, &after.base)
               ? 0
               : err_up(message_file_write(dir, file_name, &after.base));
}

static bool is_at(const Network__Listener *socket, const char *address)
{
    /* Port 0 is free at any address that this machine has. */
    return text_equals(address, "0.0.0.0") ? port_is_free(socket->address, 0, true)
                                           : text_equals(address, socket->address);
}

bool manager_ports_have(const Network__Node *ports, const char *address, uint32_t first,
                        uint32_t count, bool udp)
{
    for (size_t i = 0; i < ports->n_listeners; i++) {
        const Network__Listener *socket = ports->listeners[i];

        if (socket->udp == udp && socket->port >= first && socket->port - first < count &&
            is_at(socket, address))
            return true;
    }
    return false;
}

/* ---- tasks */

/* Return a port of the mapping that is a manager's, or the first of such a range, or 0. */
static uint32_t taken_by_mapping(const Network__Node *ports, const char *address,
                                 Ecs__NetworkMode__Value mode, const Ecs__PortMapping *mapping)
{
    const bool udp =
        mapping->has_protocol && mapping->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp;
    uint32_t first = (uint32_t)mapping->host_port, count = 1;

    if (mode == ECS__NETWORK_MODE__VALUE__host &&
        task_definition_ports(mapping, &first, &count) != 0)
        return 0;
    return manager_ports_have(ports, address, first, count, udp) ? first : 0;
}

static uint32_t taken_by_container(const Network__Node *ports, const char *address,
                                   Ecs__NetworkMode__Value mode,
                                   const Ecs__ContainerDefinition *container)
{
    const bool is_awsvpc = mode == ECS__NETWORK_MODE__VALUE__awsvpc;
    const char *label = docker_label(container, HOST_PORTS_LABEL);
    State__Binding binding = STATE__BINDING__INIT;
    uint32_t port = 0;

    while (is_awsvpc && host_ports_next(&label, &binding))
        if (manager_ports_have(ports, address, binding.host_port, 1, binding.udp))
            return binding.host_port;
    for (size_t i = 0; !is_awsvpc && !port && i < container->n_port_mappings; i++)
        port = taken_by_mapping(ports, address, mode, container->port_mappings[i]);
    return port;
}

char *manager_ports_refusal(const char *dir, const char *address,
                            const Ecs__RegisterTaskDefinitionRequest *definition)
{
    scope(manager_ports_free) Network__Node *ports = manager_ports_read(dir);
    uint32_t port = 0;

    for (size_t i = 0; !port && i < definition->n_container_definitions; i++)
        port = taken_by_container(ports, address, definition->network_mode,
                                  definition->container_definitions[i]);
    return port ? mem_format("host port %u is reserved for the manager at %s", port, address)
                : NULL;
}
