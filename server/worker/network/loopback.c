#include "server/worker/network/loopback.h"

#include <arpa/inet.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/task_definition.h"
#include "server/worker/runtime/ports.h"

enum { TRIES = 16, ADDRESSES = 1 << 23 };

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
        uint32_t number = first + 1 + (uint32_t)rng_below(rng, ADDRESSES - 2);

        inet_ntop(AF_INET, &(struct in_addr){.s_addr = htonl(number)}, out, INET_ADDRSTRLEN);
    } while (!all_ports_free(out, definition) && ++tries < TRIES);
}

static const char *member_hosts(const Ecs__ContainerDefinition *container)
{
    for (size_t i = 0; i < container->n_environment; i++) {
        const Ecs__KeyValuePair *variable = container->environment[i];

        if (text_equals(variable->name, LOOPBACK_MEMBERS_VARIABLE) && variable->value)
            return variable->value;
    }
    return "";
}

bool loopback_of_member(const Ecs__RegisterTaskDefinitionRequest *definition, uint32_t member,
                        char out[INET_ADDRSTRLEN])
{
    const char *hosts = definition->n_container_definitions > 0
                            ? member_hosts(definition->container_definitions[0])
                            : "";
    scope(text_free) char *host = mem_format("%.*s", (int)strcspn(hosts, " "), hosts);
    struct in_addr numeric;
    uint64_t number;

    if (inet_pton(AF_INET, host, &numeric) != 1)
        return false;
    number = (uint64_t)ntohl(numeric.s_addr) + member;
    if (number <= first || number >= first + ADDRESSES - 1)
        return false;
    inet_ntop(AF_INET, &(struct in_addr){.s_addr = htonl((uint32_t)number)}, out, INET_ADDRSTRLEN);
    return true;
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
