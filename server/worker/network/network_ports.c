#include "server/worker/network/network_ports.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/base/crc32c.h"
#include "server/base/mem.h"
#include "server/base/rng.h"
#include "server/model/network/cidr.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/task_definition.h"
#include "server/worker/runtime/ports.h"

struct binder {
    const struct network_request *request;
    Supervise__Network *const *others;
    size_t other_count;
    const struct public_records *lent;
    const Supervise__Network *own; /* Bindings chosen so far. */
    bool udp;
    uint32_t count; /* Number of consecutive ports needed. */
};

static bool overlaps(const State__Binding *binding, uint32_t first, uint32_t count, bool udp)
{
    uint32_t bound = binding->count ? binding->count : 1;

    return !binding->udp == !udp && binding->host_port < first + count &&
           first < binding->host_port + bound;
}

static bool have_ports(Supervise__ContainerNetwork *const *containers, size_t container_count,
                       uint32_t first, uint32_t count, bool udp)
{
    for (size_t i = 0; i < container_count; i++)
        for (size_t j = 0; j < containers[i]->n_bindings; j++)
            if (overlaps(containers[i]->bindings[j], first, count, udp))
                return true;
    return false;
}

bool network_has_ports(const Supervise__Network *network, uint32_t first, uint32_t count, bool udp)
{
    for (size_t i = 0; i < network->n_containers; i++)
        for (size_t j = 0; j < network->containers[i]->n_host_bindings; j++)
            if (overlaps(network->containers[i]->host_bindings[j], first, count, udp))
                return true;
    return network->mode != ECS__NETWORK_MODE__VALUE__awsvpc && /* Its ports are not host ports. */
           have_ports(network->containers, network->n_containers, first, count, udp);
}

bool public_has_ports(const Supervise__Public *public, uint32_t first, uint32_t count, bool udp)
{
    return have_ports(public->containers, public->n_containers, first, count, udp);
}

/* Return the network that has any of these ports, or NULL. */
static const Supervise__Network *holder_of(const struct binder *binder, uint32_t first)
{
    if (network_has_ports(binder->own, first, binder->count, binder->udp))
        return binder->own;
    for (size_t i = 0; i < binder->other_count; i++)
        if (network_has_ports(binder->others[i], first, binder->count, binder->udp))
            return binder->others[i];
    return NULL;
}

/* Callback for port_choose(), which itself tests whether the first port can be bound. */
static bool is_taken(const void *context, uint32_t first)
{
    const struct binder *binder = context;

    if (first + binder->count - 1 > PORT_DYNAMIC_LAST || holder_of(binder, first))
        return true;
    for (size_t i = 0; binder->lent && i < binder->lent->count; i++)
        if (public_has_ports(binder->lent->list[i], first, binder->count, binder->udp))
            return true;
    for (uint32_t i = 1; i < binder->count; i++)
        if (!port_is_free(binder->request->address, first + i, binder->udp))
            return true;
    return false;
}

static char *choose(const struct binder *binder, State__Binding *binding)
{
    const char *id = binder->request->task_id;
    struct rng rng;

    rng_seed(&rng, crc32c(0, id, strlen(id))); /* Task ids are random. */
    if (port_choose(&rng, binder->request->address, binder->udp, is_taken, binder,
                    &binding->host_port) == 0)
        return NULL;
    return binder->count == 1
               ? mem_string("no dynamic host port is free")
               : mem_format("no %u consecutive dynamic host ports are free", binder->count);
}

/* Check a port that a mapping specifies. Rules take precedence over listening programs, so a
 * program on the same port would be cut off. */
static char *check_fixed(const struct binder *binder, const State__Binding *binding)
{
    const Supervise__Network *holder = holder_of(binder, binding->host_port);

    if (holder)
        return mem_format("host port %u is taken by task %s", binding->host_port, holder->task_id);
    if (!port_is_free(binder->request->address, binding->host_port, binder->udp))
        return mem_format("host port %u is in use at %s", binding->host_port,
                          binder->request->address);
    return NULL;
}

static char *bind_port(struct binder *binder, const Ecs__PortMapping *mapping,
                       State__Binding *binding)
{
    Ecs__NetworkMode__Value mode = binder->request->mode;

    if (task_definition_ports(mapping, &binding->container_port, &binder->count) != 0)
        return mem_string("a port mapping has no container port");
    binding->address = mem_string(binder->request->address);
    binding->count = binder->count > 1 ? binder->count : 0;
    binding->udp = binder->udp =
        mapping->has_protocol && mapping->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp;
    if (mode != ECS__NETWORK_MODE__VALUE__bridge) {
        binding->host_port = binding->container_port;
        return NULL;
    }
    if (!mapping->has_host_port || mapping->host_port <= 0)
        return choose(binder, binding);
    binding->host_port = (uint32_t)mapping->host_port;
    return check_fixed(binder, binding);
}

static char *bind_host_ports(struct binder *binder, const Ecs__ContainerDefinition *definition,
                             Supervise__ContainerNetwork *container)
{
    const char *label = docker_label(definition, HOST_PORTS_LABEL);
    State__Binding binding = STATE__BINDING__INIT;

    binding.address = (char *)binder->request->address;
    while (binder->request->mode == ECS__NETWORK_MODE__VALUE__awsvpc &&
           host_ports_next(&label, &binding)) {
        char *problem;

        binder->udp = binding.udp;
        binder->count = 1;
        problem = ipv4_parse(binding.address, &(uint32_t){0})
                      ? check_fixed(binder, &binding)
                      : mem_string("host ports need a worker with an IPv4 address");
        if (problem)
            return problem;
        container->host_bindings =
            mem_grow(container->host_bindings, container->n_host_bindings, sizeof(void *));
        container->host_bindings[container->n_host_bindings++] =
            (State__Binding *)message_copy(&binding.base);
    }
    return NULL;
}

static Supervise__ContainerNetwork *add_container(Supervise__Network *network,
                                                  const Ecs__ContainerDefinition *definition)
{
    Supervise__ContainerNetwork *container = mem_new(Supervise__ContainerNetwork);

    supervise__container_network__init(container);
    container->name = mem_string(definition->name ? definition->name : "");
    container->bindings = mem_new_array(State__Binding *, definition->n_port_mappings);
    network->containers[network->n_containers++] = container;
    return container;
}

int network_ports_bind(const struct network_request *request, Supervise__Network *const *others,
                       size_t other_count, const struct public_records *lent,
                       Supervise__Network *out, char **out_problem)
{
    struct binder binder = {
        .request = request, .others = others, .other_count = other_count, .lent = lent, .own = out};

    out->containers = mem_new_array(Supervise__ContainerNetwork *, request->container_count);
    for (size_t i = 0; i < request->container_count; i++) {
        const Ecs__ContainerDefinition *definition = request->containers[i];
        Supervise__ContainerNetwork *container = add_container(out, definition);
        char *problem = bind_host_ports(&binder, definition, container);

        for (size_t j = 0; j < definition->n_port_mappings && !problem; j++) {
            State__Binding *binding = mem_new(State__Binding);

            state__binding__init(binding);
            problem = bind_port(&binder, definition->port_mappings[j], binding);
            container->bindings[container->n_bindings++] = binding;
        }
        if (problem) {
            *out_problem = problem;
            return PORTS_REFUSED;
        }
    }
    return 0;
}
