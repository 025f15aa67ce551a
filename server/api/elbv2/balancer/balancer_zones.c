#include "server/api/elbv2/balancer/balancer_zones.h"

#include <string.h>

#include "server/api/elbv2/nodes.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/model/task/task_network.h"

enum { ZONES_LISTED_MAX = 5 };

/* Takes ownership of `zone` and `subnet`. */
static void add(Elbv2__AvailabilityZone ***list, size_t *count, char *zone, char *subnet)
{
    Elbv2__AvailabilityZone *item = mem_new(Elbv2__AvailabilityZone);

    elbv2__availability_zone__init(item);
    item->zone_name = zone;
    item->subnet_id = subnet;
    *list = mem_resize(*list, *count + 1, sizeof **list);
    (*list)[(*count)++] = item;
}

/* Return the zone whose subnet has this id, or NULL if no zone with workers matches. */
static const char *zone_by_id(const struct zones *zones, const char *subnet)
{
    for (size_t i = 0; i < zones->count; i++) {
        scope(text_free) char *id = subnet_id_of_zone(zones->names[i]);

        if (strcmp(id, subnet) == 0)
            return zones->names[i];
    }
    return NULL;
}

/* Clients expect a zone for each subnet. AWS subnet ids are mapped to the zones round-robin. */
static const char *zone_of(const State__LoadBalancer *balancer, const struct zones *zones,
                           size_t index)
{
    const char *subnet = balancer->spec->subnets[index];
    const char *by_id = zone_by_id(zones, subnet);

    if (balancer_custom_subnet_zone(balancer, index))
        return balancer_custom_subnet_zone(balancer, index);
    if (by_id)
        return by_id;
    if (subnet_is_aws_id(subnet))
        return zones->count > 0 ? zones->names[index % zones->count] : "";
    return subnet_zone(subnet) ? subnet_zone(subnet) : "";
}

void balancer_zones_append(const State__LoadBalancer *balancer, const struct zones *zones,
                           Elbv2__AvailabilityZone ***list, size_t *count)
{
    size_t subnets = balancer->spec ? balancer->spec->n_subnets : 0;

    for (size_t i = 0; i < subnets; i++)
        add(list, count, mem_string(zone_of(balancer, zones, i)),
            mem_string(balancer->spec->subnets[i]));
    for (size_t i = 0; i < zones->count && subnets == 0; i++)
        add(list, count, mem_string(zones->names[i]), subnet_id_of_zone(zones->names[i]));
}

static bool is_in_any(const State__LoadBalancer *balancer, const struct zones *zones)
{
    for (size_t i = 0; i < zones->count; i++)
        if (balancer_has_zone(balancer, zones->names[i]))
            return true;
    return false;
}

/* Describe the capability that no node in the load balancer's zones has, and the fix. Return NULL
 * if nothing is missing. */
static const char *missing_capability(const State__LoadBalancer *balancer,
                                      const struct node_zones *nodes)
{
    if (!is_in_any(balancer, &nodes->any))
        return "runs HAProxy: start one with --balancer";
    if (balancer_is_dualstack(balancer) && !is_in_any(balancer, &nodes->ipv6))
        return "has an IPv6 address for load balancers, so only IPv4 is served: start one with "
               "--balancer-ipv6";
    return NULL;
}

char *balancer_advice(const State__LoadBalancer *balancer, const struct zones *zones,
                      const struct node_zones *nodes)
{
    const char *missing = missing_capability(balancer, nodes);
    scope(buffer_fini) struct buffer names = {0};
    size_t count = 0;

    if (!missing)
        return NULL;
    for (size_t i = 0; i < zones->count && count < ZONES_LISTED_MAX; i++)
        if (balancer_has_zone(balancer, zones->names[i]))
            buffer_append_format(&names, "%s%s", count++ ? ", " : " in ", zones->names[i]);
    return mem_format("No worker%s %s", buffer_text(&names), missing);
}
