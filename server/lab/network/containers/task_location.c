#include "server/lab/network/containers/task_location.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/lab/launch.h"
#include "server/model/network/map_merge.h"
#include "server/worker/network/map/map_watch.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_subnet.h"
#include "server/worker/runtime/task_dir.h"

static void prepared_free(Supervise__Prepared *prepared)
{
    if (prepared)
        supervise__prepared__free_unpacked(prepared, NULL);
}
SCOPED(Supervise__Prepared *, prepared_free);

/* Return NULL if the task is not prepared yet. The caller frees the result. */
static Supervise__Prepared *read_prepared(const struct task_location *task)
{
    scope(text_free) char *path = task_dir_path(task->worker_dir, task->party.id);
    Supervise__Prepared *prepared;

    return task_dir_read_prepared(path, &prepared) == 0 ? prepared : NULL;
}

static void add_endpoint(struct task_location *task, const char *address,
                         struct packets_match endpoint, uint16_t container_port)
{
    if (!packets_block_parse(address, &endpoint.peer))
        return;
    task->endpoints = mem_resize(task->endpoints, task->endpoint_count + 1, sizeof endpoint);
    task->container_ports =
        mem_resize(task->container_ports, task->endpoint_count + 1, sizeof container_port);
    task->container_ports[task->endpoint_count] = container_port;
    task->endpoints[task->endpoint_count++] = endpoint;
}

static void set_gateway(struct task_location *task, const char *address)
{
    struct in_addr gateway;

    if (inet_pton(AF_INET, address, &gateway) != 1)
        return;
    gateway.s_addr = htonl(worker_net_bridge_address(ntohl(gateway.s_addr)));
    task->gateway = (struct packets_block){.family = AF_INET, .prefix = 32};
    memcpy(task->gateway.address, &gateway, sizeof gateway);
}

/* The containers of an awsvpc task all name the same namespace. */
static void add_namespace(struct task_location *task, const Supervise__ContainerNetwork *container)
{
    if (!container->interface || task->namespace_count == LIMIT_CONTAINERS)
        return;
    for (size_t i = 0; i < task->namespace_count; i++)
        if (strcmp(task->namespaces[i], container->namespace_path) == 0)
            return;
    task->namespaces[task->namespace_count++] = mem_string(container->namespace_path);
    set_gateway(task, container->interface->address);
    add_endpoint(task, container->interface->address, (struct packets_match){0}, 0);
    add_endpoint(task, container->interface->ipv6_address, (struct packets_match){0}, 0);
}

static void add_ports(struct task_location *task, Supervise__ContainerNetwork *const *containers,
                      size_t count)
{
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < containers[i]->n_bindings; j++) {
            const State__Binding *binding = containers[i]->bindings[j];
            uint32_t last = binding->host_port + MAX(binding->count, 1) - 1;

            add_endpoint(task, binding->address,
                         (struct packets_match){
                             .peer_ports = {(uint16_t)binding->host_port, (uint16_t)last},
                             .protocol = binding->udp ? IPPROTO_UDP : IPPROTO_TCP,
                             .caller = PACKETS_WE_CALL,
                         },
                         (uint16_t)binding->container_port);
        }
    }
}

static void add_public_ports(struct task_location *task)
{
    Supervise__Public *public = network_public(task->worker_dir, task->party.id);

    if (!public)
        return;
    add_ports(task, public->containers, public->n_containers);
    supervise__public__free_unpacked(public, NULL);
}

static int compare_routes(const void *a, const void *b)
{
    return ((const struct task_route *)b)->to.prefix - ((const struct task_route *)a)->to.prefix;
}

static void add_routes(struct task_location *task, const Network__Attachment *attachment)
{
    scope(map_free) Network__Map *map = map_saved(task->worker_dir);
    const Network__Subnet *subnet = map ? layout_subnet(map->layout, attachment) : NULL;
    bool has_nat = false;

    for (size_t i = 0; subnet && i < subnet->n_routes; i++)
        has_nat |= *subnet->routes[i]->nat_zone != '\0';
    if (!has_nat)
        return;
    task->routes = mem_new_array(struct task_route, subnet->n_routes);
    for (size_t i = 0; i < subnet->n_routes; i++) {
        struct task_route *route = &task->routes[task->route_count];

        snprintf(route->nat_zone, sizeof route->nat_zone, "%s", subnet->routes[i]->nat_zone);
        task->route_count += packets_block_parse(subnet->routes[i]->cidr, &route->to);
    }
    qsort(task->routes, task->route_count, sizeof *task->routes, compare_routes);
}

void task_location_read(struct task_location *task)
{
    scope(prepared_free) Supervise__Prepared *prepared = read_prepared(task);
    const Supervise__Network *network = prepared ? prepared->network : NULL;

    task->is_known = prepared != NULL;
    if (!network)
        return;
    for (size_t i = 0; i < network->n_containers; i++)
        add_namespace(task, network->containers[i]);
    if (network->mode == ECS__NETWORK_MODE__VALUE__awsvpc)
        add_public_ports(task);
    else
        add_ports(task, network->containers, network->n_containers);
    if (network->attachment)
        add_routes(task, network->attachment);
}

bool task_location_is_ready(const struct task_location *task)
{
    scope(prepared_free) Supervise__Prepared *prepared = read_prepared(task);

    return prepared != NULL;
}

bool task_location_is_on_machine(const struct lab_task *task)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = task->spec->definition;

    return !*task->spec->runtime || (definition && definition->has_network_mode &&
                                     definition->network_mode == ECS__NETWORK_MODE__VALUE__host);
}

void task_location_init(struct task_location *task, const struct lab_inventory *inventory,
                        const struct lab_task *source)
{
    *task = (struct task_location){.party = traffic_peer_of_task(source),
                                   .worker_dir =
                                       launch_dir(inventory->layout, source->node, inventory->dir)};
}

void task_location_fini(struct task_location *task)
{
    for (size_t i = 0; i < task->namespace_count; i++)
        free(task->namespaces[i]);
    free(task->endpoints);
    free(task->routes);
    free(task->container_ports);
    free(task->worker_dir);
}
