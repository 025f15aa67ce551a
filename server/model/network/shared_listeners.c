#include "server/model/network/shared_listeners.h"

#include "server/model/network/cidr.h"
#include "server/model/network/map_merge.h"

/* The map lists each listener's own address first (server/api/ec2/map/map_nodes.c). */
const Network__Listener *node_own_listener(const Network__Node *node,
                                           const Network__Listener *listener)
{
    const uint32_t port = listener_known_port(listener);

    if (port == 0 || !ipv4_parse(listener->address, &(uint32_t){0}))
        return NULL;
    for (size_t i = 0; node->listeners[i] != listener; i++)
        if (listener_known_port(node->listeners[i]) == port &&
            node->listeners[i]->udp == listener->udp)
            return node->listeners[i];
    return NULL;
}

bool layout_has_shared_listeners(const Network__Layout *layout)
{
    for (size_t i = 0; i < layout->n_nodes; i++)
        for (size_t j = 0; j < layout->nodes[i]->n_listeners; j++)
            if (node_own_listener(layout->nodes[i], layout->nodes[i]->listeners[j]))
                return true;
    return false;
}
