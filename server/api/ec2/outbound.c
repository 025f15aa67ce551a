#include "server/api/ec2/outbound.h"

#include "server/api/ec2/inventory/defaults.h"
#include "server/api/ec2/inventory/endpoints.h"
#include "server/api/ec2/map/layout.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/network/map_merge.h"

static char *internet_problem(const struct outbound *outbound)
{
    const Network__Attachment *attachment = outbound->attachment;
    const Network__Subnet *subnet = layout_subnet(layout_of(outbound->inventory), attachment);

    for (size_t i = 0; subnet && i < subnet->n_routes; i++) {
        const Network__Route *route = subnet->routes[i];

        if (!same(route->cidr, ALL_IPV4))
            continue;
        if (route->internet)
            return attachment->public_address
                       ? NULL
                       : mem_format("%s has an internet gateway, but the task has no public "
                                    "address (assignPublicIp)",
                                    attachment->subnet_id);
        if (route->nat && *route->nat_zone)
            return outbound->is_down(outbound->context, route->nat_zone)
                       ? mem_format("the NAT gateway of %s is in %s, which is down",
                                    attachment->subnet_id, route->nat_zone)
                       : NULL;
    }
    return mem_format("%s has no route to the internet", attachment->subnet_id);
}

static bool has_live_interface(const struct outbound *outbound, const Vpc__Endpoint *endpoint)
{
    for (size_t i = 0; i < endpoint->n_attached_ids; i++) {
        const Vpc__Resource *at = inventory_find(outbound->inventory, endpoint->attached_ids[i]);

        if (at && kind_of(at->id) == KIND_SUBNET && !outbound->is_down(outbound->context, at->zone))
            return true;
    }
    return false;
}

/* Return the endpoint that the task's calls to the service would go to, or NULL. */
static const Vpc__Resource *find_endpoint(const struct outbound *outbound, const char *service)
{
    struct inventory *inventory = outbound->inventory;
    const char *name = endpoint_service_name(inventory, service);
    const Vpc__Resource *holder = inventory_find(inventory, outbound->attachment->subnet_id);
    const Vpc__Resource *found = NULL;

    if (!holder || !*holder->table_id)
        holder = inventory_find(inventory, outbound->attachment->vpc_id);
    inventory_each (resource, inventory, KIND_ENDPOINT) {
        const Vpc__Endpoint *endpoint = resource->endpoint;

        if (!holder || !same(resource->vpc_id, holder->vpc_id) ||
            !same(endpoint->service_name, name))
            continue;
        if (text_in_array(holder->table_id, endpoint->attached_ids, endpoint->n_attached_ids))
            return resource;
        if (endpoint->is_interface && endpoint->private_dns)
            found = resource;
    }
    return found;
}

/* Private DNS leads to an endpoint even if that is down and the internet is not. */
char *outbound_problem(const struct outbound *outbound, const char *service)
{
    const Vpc__Resource *endpoint = service ? find_endpoint(outbound, service) : NULL;
    scope(text_free) char *problem = NULL;

    if (endpoint)
        return !endpoint->endpoint->is_interface || has_live_interface(outbound, endpoint->endpoint)
                   ? NULL
                   : mem_format("the endpoint %s for %s has no subnet in a working zone",
                                endpoint->id, service);
    problem = internet_problem(outbound);
    if (!problem || !service)
        return steal(problem);
    return mem_format("%s, and there is no VPC endpoint for %s", problem, service);
}
