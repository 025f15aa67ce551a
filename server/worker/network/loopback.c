#include "server/worker/network/loopback.h"

#include <arpa/inet.h>

#include "proto/base/mem.h"
#include "proto/task/task_definition.h"
#include "server/worker/runtime/ports.h"

enum { TRIES = 16 };

static const uint32_t first = 127u << 24 | 128u << 16;

bool loopback_contains(const char *address)
{
    struct in_addr numeric;

    return inet_pton(AF_INET, address, &numeric) == 1 && ntohl(numeric.s_addr) >> 24 == 127;
}

static bool are_free(const char *address, const Ecs__ContainerDefinition *container,
                     const Ecs__RegisterTaskDefinitionRequest *definition)
{
    for (size_t i = 0; i < container->n_port_mappings; i++) {
        const Ecs__PortMapping *mapping = container->port_mappings[i];
        uint32_t port = task_definition_host_port(definition, mapping);
        bool udp =
            mapping->has_protocol && mapping->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp;

        if (port && !port_is_free(address, port, udp))
            return false;
    }
    return true;
}

static bool all_ports_free(const char *address,
                           const Ecs__RegisterTaskDefinitionRequest *definition)
{
    for (size_t i = 0; i < definition->n_container_definitions; i++)
        if (!are_free(address, definition->container_definitions[i], definition))
            return false;
    return true;
}

void loopback_choose(struct rng *rng, const Ecs__RegisterTaskDefinitionRequest *definition,
                     char out[INET_ADDRSTRLEN])
{
    int tries = 0;

    do {
        /* Exclude the first address, and the last, which is the broadcast address. */
        uint32_t number = first + 1 + (uint32_t)rng_below(rng, (1u << 23) - 2);

        inet_ntop(AF_INET, &(struct in_addr){.s_addr = htonl(number)}, out, INET_ADDRSTRLEN);
    } while (!all_ports_free(out, definition) && ++tries < TRIES);
}

State__NetworkInterface *loopback_interface(const char *address)
{
    State__NetworkInterface *interface = mem_new(State__NetworkInterface);
    struct in_addr numeric = {0};
    uint32_t number;

    inet_pton(AF_INET, address, &numeric);
    number = ntohl(numeric.s_addr);
    state__network_interface__init(interface);
    interface->address = mem_string(address);
    interface->mac = mem_format("0a:58:%02x:%02x:%02x:%02x", number >> 24, number >> 16 & 255,
                                number >> 8 & 255, number & 255);
    return interface;
}
