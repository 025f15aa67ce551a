#include "server/model/network/shared_listeners.h"

#include <netinet/in.h>

#include "server/base/endian.h"
#include "server/base/text.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/map_needs.h"
#include "server/model/network/map_scope.h"
#include "server/model/task/task_network.h"

static bool is_shared(const Network__Layout *layout, const Network__Node *node, const char *address)
{
    uint32_t number;

    if (!ipv4_parse(address, &number) || number == INADDR_ANY || number >> 24 == IN_LOOPBACKNET)
        return false;
    for (size_t i = 0; i < layout->n_nodes; i++)
        for (size_t j = 0; j < layout->nodes[i]->n_listeners; j++)
            if (layout->nodes[i]->worker_seq != node->worker_seq &&
                text_equals(layout->nodes[i]->listeners[j]->address, address))
                return true;
    return false;
}

static bool covers(const Network__Rule *rule, const Network__Listener *listener)
{
    return rule->protocol < 0 ||
           (rule->protocol == (listener->udp ? IPPROTO_UDP : IPPROTO_TCP) &&
            rule->from_port <= (int32_t)listener->port && (int32_t)listener->port <= rule->to_port);
}

/* Machines are in the default group too. */
static bool names_tasks(const Network__Layout *layout, const char *vpc_id,
                        const Network__Rule *rule)
{
    struct cidr block;
    bool has_subnet;

    if (*rule->group_id || !cidr_parse(rule->cidr, &block) || block.is_ipv6)
        return *rule->group_id && !text_equals(resolve_group_id(rule->group_id), DEFAULT_GROUP_ID);
    has_subnet = block_covers_subnet(vpc_id, &block, layout->default_subnet);
    for (size_t i = 0; i < layout->n_subnets; i++)
        has_subnet |= block_covers_subnet(vpc_id, &block, layout->subnets[i]);
    return has_subnet || vpc_has_address(be32_get(block.bytes));
}

static bool is_for_tasks(const Network__Layout *layout, const Network__Attachment *attachment,
                         const Network__Listener *listener)
{
    bool has_tasks = false;

    for (size_t i = 0; i < attachment->n_group_ids; i++) {
        const Network__Group *group =
            layout_group(layout, resolve_group_id(attachment->group_ids[i]));

        for (size_t j = 0; group && j < group->n_ingress; j++) {
            if (!covers(group->ingress[j], listener))
                continue;
            if (text_equals(group->ingress[j]->cidr, "0.0.0.0/0"))
                return false;
            has_tasks |= names_tasks(layout, group->vpc_id, group->ingress[j]);
        }
    }
    return has_tasks;
}

const Network__Listener *layout_shared_listener_for_tasks(const Network__Layout *layout)
{
    for (size_t i = 0; i < layout->n_nodes; i++) {
        const Network__Node *node = layout->nodes[i];

        for (size_t j = 0; j < node->n_listeners; j++)
            if (node->listeners[j]->port &&
                is_for_tasks(layout, node->attachment, node->listeners[j]) &&
                is_shared(layout, node, node->listeners[j]->address))
                return node->listeners[j];
    }
    return NULL;
}
