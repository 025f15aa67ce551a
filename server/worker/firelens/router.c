#include "server/worker/firelens/router.h"

#include "server/base/mem.h"
#include "server/model/logs/firelens.h"
#include "server/worker/firelens/router_config.h"
#include "server/worker/network/network.h"
#include "server/worker/oci/bundle.h"

const Supervise__Container *router_of(const Supervise__Spec *spec)
{
    for (size_t i = 0; i < spec->n_containers; i++)
        if (spec->containers[i]->router)
            return spec->containers[i];
    return NULL;
}

char *router_socket_path(const Supervise__Container *router)
{
    return bundle_path(router, ROUTER_RUN_DIR "/" ROUTER_SOCKET_NAME);
}

/* Return the router's address, borrowed from `network`, or NULL if it has none. */
static const char *address_of(const Supervise__Container *router, const Supervise__Network *network)
{
    const Supervise__ContainerNetwork *own = network_of(network, router->name);

    if (network->mode == ECS__NETWORK_MODE__VALUE__awsvpc)
        return "127.0.0.1";
    return network->mode == ECS__NETWORK_MODE__VALUE__bridge && own && own->interface
               ? own->interface->address
               : NULL;
}

void router_add_environment(const Supervise__Spec *spec, const Supervise__Network *network,
                            Supervise__Container *container)
{
    const Supervise__Container *router = router_of(spec);
    const char *address = router ? address_of(router, network) : NULL;

    if (!address || !firelens_logging(container->definition))
        return;
    container->environment = mem_resize(container->environment, container->n_environment + 2,
                                        sizeof *container->environment);
    container->environment[container->n_environment++] = mem_format("FLUENT_HOST=%s", address);
    container->environment[container->n_environment++] = mem_string("FLUENT_PORT=" ROUTER_PORT);
}
