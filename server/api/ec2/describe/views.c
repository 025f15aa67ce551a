#include "server/api/ec2/describe/views.h"

#include "server/api/ec2/inventory/defaults.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/ec2/launch_templates/launch.h"
#include "server/api/ec2/map/layout.h"
#include "server/api/render.h"
#include "server/model/task/task_network.h"

enum { RESERVED_ADDRESSES = 5 }; /* Addresses that AWS reserves in each subnet. */

Ec2__State *state_view(struct inventory *inventory, const char *state)
{
    Ec2__State *view = VIEW(inventory, state);

    view->state = UNCONST(state);
    return view;
}

/* ---- VPCs and subnets */

Ec2__Ipv6Association *ipv6_view(struct inventory *inventory, const Vpc__Resource *resource,
                                const char *state)
{
    Ec2__Ipv6Association *view = VIEW(inventory, ipv6_association);

    view->association_id = resource->ipv6_association_id;
    view->ipv6_cidr_block = resource->ipv6_cidr;
    view->ipv6_cidr_block_state = state_view(inventory, state);
    if (kind_of(resource->id) == KIND_VPC) {
        view->ipv6_pool = UNCONST("Amazon");
        view->network_border_group = inventory->settings->region;
    }
    return view;
}

static void *vpc_view(struct inventory *inventory, const Vpc__Resource *vpc)
{
    Ec2__Vpc *view = VIEW(inventory, vpc);
    Ec2__CidrAssociation *block = VIEW(inventory, cidr_association);

    view->vpc_id = vpc->id;
    view->owner_id = inventory->settings->account;
    view->state = UNCONST("available");
    view->cidr_block = vpc->cidr;
    view->dhcp_options_id = view->instance_tenancy = UNCONST("default");
    SET(view, is_default, resource_is_default(vpc));
    block->association_id = inventory_text(inventory, "vpc-cidr-assoc%s", strchr(vpc->id, '-'));
    block->cidr_block = vpc->cidr;
    block->cidr_block_state = state_view(inventory, "associated");
    APPEND(inventory, view, cidr_block_association_set, block);
    if (*vpc->ipv6_cidr)
        APPEND(inventory, view, ipv6_cidr_block_association_set,
               ipv6_view(inventory, vpc, "associated"));
    SHOW_TAGS(view, vpc);
    return view;
}

/* Tasks get their addresses from their workers, so a subnet's own addresses are never used up. */
static int32_t free_addresses(const Vpc__Resource *subnet)
{
    struct cidr cidr;

    return !resource_is_default(subnet) && cidr_parse(subnet->cidr, &cidr)
               ? (1 << (32 - cidr.prefix)) - RESERVED_ADDRESSES
               : SUBNET_ADDRESSES;
}

static void *subnet_view(struct inventory *inventory, const Vpc__Resource *subnet)
{
    Ec2__Subnet *view = VIEW(inventory, subnet);
    Ec2__PrivateDnsNameOptions *names = VIEW(inventory, private_dns_name_options);

    view->subnet_id = subnet->id;
    view->subnet_arn = inventory_arn(inventory, subnet->id);
    view->vpc_id = subnet->vpc_id;
    view->owner_id = inventory->settings->account;
    view->state = UNCONST("available");
    view->cidr_block = subnet->cidr;
    view->availability_zone = view->availability_zone_id = subnet->zone;
    SET(view, available_ip_address_count, free_addresses(subnet));
    SET(view, default_for_az, resource_is_default(subnet));
    SET(view, map_public_ip_on_launch, subnet->map_public_ip);
    SET(view, assign_ipv6_address_on_creation, subnet->assign_ipv6);
    view->private_dns_name_options_on_launch = names;
    names->hostname_type = UNCONST("ip-name");
    SET(names, enable_resource_name_dns_a_record, false);
    SET(names, enable_resource_name_dns_aaaa_record, false);
    if (*subnet->ipv6_cidr)
        APPEND(inventory, view, ipv6_cidr_block_association_set,
               ipv6_view(inventory, subnet, "associated"));
    SHOW_TAGS(view, subnet);
    return view;
}

/* ---- gateways and addresses */

static Ec2__GatewayAttachment *attachment_view(struct inventory *inventory,
                                               const Vpc__Resource *gateway, const char *state)
{
    Ec2__GatewayAttachment *view = VIEW(inventory, gateway_attachment);

    view->vpc_id = gateway->vpc_id;
    view->state = UNCONST(state);
    return view;
}

static void *internet_gateway_view(struct inventory *inventory, const Vpc__Resource *gateway)
{
    Ec2__InternetGateway *view = VIEW(inventory, internet_gateway);

    view->internet_gateway_id = gateway->id;
    view->owner_id = inventory->settings->account;
    if (*gateway->vpc_id)
        APPEND(inventory, view, attachment_set, attachment_view(inventory, gateway, "available"));
    SHOW_TAGS(view, gateway);
    return view;
}

static void *egress_gateway_view(struct inventory *inventory, const Vpc__Resource *gateway)
{
    Ec2__EgressOnlyInternetGateway *view = VIEW(inventory, egress_only_internet_gateway);

    view->egress_only_internet_gateway_id = gateway->id;
    APPEND(inventory, view, attachment_set, attachment_view(inventory, gateway, "attached"));
    SHOW_TAGS(view, gateway);
    return view;
}

static void *vpn_gateway_view(struct inventory *inventory, const Vpc__Resource *gateway)
{
    Ec2__VpnGateway *view = VIEW(inventory, vpn_gateway);

    view->vpn_gateway_id = gateway->id;
    view->state = UNCONST("available");
    view->type = UNCONST("ipsec.1");
    view->availability_zone = *gateway->zone ? gateway->zone : NULL;
    SET(view, amazon_side_asn, gateway->asn);
    if (*gateway->vpc_id) {
        APPEND(inventory, view, attachments, attachment_view(inventory, gateway, "attached"));
    } else if (*gateway->former_vpc_id) {
        APPEND(inventory, view, attachments, attachment_view(inventory, gateway, "detached"));
        view->attachments[0]->vpc_id = gateway->former_vpc_id;
    }
    SHOW_TAGS(view, gateway);
    return view;
}

static void *address_view(struct inventory *inventory, const Vpc__Resource *address)
{
    const Vpc__Resource *gateway =
        INVENTORY_WITH(inventory, KIND_NAT_GATEWAY, allocation_id, address->id);
    Ec2__Address *view = VIEW(inventory, address);

    view->allocation_id = address->id;
    view->public_ip = address->public_ip;
    view->domain = UNCONST("vpc");
    view->public_ipv4_pool = UNCONST("amazon");
    view->network_border_group = inventory->settings->region;
    view->association_id = gateway ? gateway->address_association_id : NULL;
    SHOW_TAGS(view, address);
    return view;
}

static void *nat_gateway_view(struct inventory *inventory, const Vpc__Resource *gateway)
{
    Ec2__NatGateway *view = VIEW(inventory, nat_gateway);
    Ec2__NatGatewayAddress *address = VIEW(inventory, nat_gateway_address);

    view->nat_gateway_id = gateway->id;
    if (*gateway->former_vpc_id) {
        view->vpc_id = gateway->former_vpc_id;
        view->state = UNCONST("deleted");
        return view;
    }
    view->vpc_id = gateway->vpc_id;
    view->subnet_id = gateway->subnet_id;
    view->state = UNCONST("available");
    view->connectivity_type = UNCONST("public");
    view->availability_mode = UNCONST("zonal");
    SET_TIME(view, create_time, gateway->created_ms);
    address->allocation_id = gateway->allocation_id;
    address->public_ip = inventory_find(inventory, gateway->allocation_id)->public_ip;
    address->association_id = gateway->address_association_id;
    address->status = UNCONST("succeeded");
    SET(address, is_primary, true);
    APPEND(inventory, view, nat_gateway_address_set, address);
    SHOW_TAGS(view, gateway);
    return view;
}

/* ---- route tables */

static Ec2__Route *local_route_view(struct inventory *inventory, char *cidr)
{
    Ec2__Route *view = VIEW(inventory, route);

    *(block_is_ipv6(cidr) ? &view->destination_ipv6_cidr_block : &view->destination_cidr_block) =
        cidr;
    view->gateway_id = UNCONST("local");
    view->state = UNCONST("active");
    view->origin = UNCONST("CreateRouteTable");
    return view;
}

static Ec2__Route *route_view(struct inventory *inventory, const Vpc__Resource *table,
                              const Vpc__Route *route)
{
    Ec2__Route *view = local_route_view(inventory, route->cidr);
    enum kind kind = kind_of(route->target_id);

    view->gateway_id = kind == KIND_INTERNET_GATEWAY ? route->target_id : NULL;
    view->nat_gateway_id = kind == KIND_NAT_GATEWAY ? route->target_id : NULL;
    view->egress_only_internet_gateway_id = kind == KIND_EGRESS_GATEWAY ? route->target_id : NULL;
    view->origin = UNCONST("CreateRoute");
    if (!route_is_active(inventory, table->vpc_id, route))
        view->state = UNCONST("blackhole");
    return view;
}

/* `holder` is a subnet or, for a main table, the VPC. */
static Ec2__RouteTableAssociation *association_view(struct inventory *inventory,
                                                    const Vpc__Resource *holder)
{
    Ec2__RouteTableAssociation *view = VIEW(inventory, route_table_association);

    view->route_table_association_id = holder->table_association_id;
    view->route_table_id = holder->table_id;
    SET(view, main, kind_of(holder->id) == KIND_VPC);
    view->subnet_id = view->main ? NULL : holder->id;
    view->association_state = state_view(inventory, "associated");
    return view;
}

static void *table_view(struct inventory *inventory, const Vpc__Resource *table)
{
    const Vpc__Resource *vpc = inventory_find(inventory, table->vpc_id);
    Ec2__RouteTable *view = VIEW(inventory, route_table);

    view->route_table_id = table->id;
    view->vpc_id = table->vpc_id;
    view->owner_id = inventory->settings->account;
    APPEND(inventory, view, route_set, local_route_view(inventory, vpc->cidr));
    if (*vpc->ipv6_cidr)
        APPEND(inventory, view, route_set, local_route_view(inventory, vpc->ipv6_cidr));
    for (size_t i = 0; i < table->n_routes; i++)
        APPEND(inventory, view, route_set, route_view(inventory, table, table->routes[i]));
    if (same(vpc->table_id, table->id))
        APPEND(inventory, view, association_set, association_view(inventory, vpc));
    inventory_each (subnet, inventory, KIND_SUBNET)
        if (same(subnet->table_id, table->id))
            APPEND(inventory, view, association_set, association_view(inventory, subnet));
    SHOW_TAGS(view, table);
    return view;
}

void *view_of(struct inventory *inventory, const Vpc__Resource *resource)
{
    static viewer *const viewers[KIND_COUNT] = {
        [KIND_VPC] = vpc_view,
        [KIND_SUBNET] = subnet_view,
        [KIND_INTERNET_GATEWAY] = internet_gateway_view,
        [KIND_EGRESS_GATEWAY] = egress_gateway_view,
        [KIND_VPN_GATEWAY] = vpn_gateway_view,
        [KIND_ADDRESS] = address_view,
        [KIND_NAT_GATEWAY] = nat_gateway_view,
        [KIND_ROUTE_TABLE] = table_view,
        [KIND_LAUNCH_TEMPLATE] = template_view,
        [KIND_KEY_PAIR] = key_pair_view,
        [KIND_GROUP] = group_view,
        [KIND_RULE] = rule_view,
        [KIND_ACL] = acl_view,
        [KIND_ENDPOINT] = endpoint_view,
    };

    return viewers[kind_of(resource->id)](inventory, resource);
}
