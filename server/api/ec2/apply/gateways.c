/* Internet gateways, NAT gateways, and the Elastic IP addresses that NAT gateways require. */
#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/describe/views.h"
#include "server/api/ec2/inventory/tombstones.h"
#include "server/api/render.h"

/* ---- internet gateways */

int change_create_internet_gateway(struct ec2_change *c, const void *message)
{
    Ec2__CreateInternetGatewayResponse *response = c->response;

    (void)message;
    response->internet_gateway =
        view_of(c->inventory, change_create_resource(c, KIND_INTERNET_GATEWAY, UNCONST("")));
    return 0;
}

int change_attach_internet_gateway(struct ec2_change *c, const void *message)
{
    const Ec2__AttachInternetGatewayRequest *request = message;
    Vpc__Resource *gateway = change_find(c, KIND_INTERNET_GATEWAY, request->internet_gateway_id);
    const Vpc__Resource *vpc = change_find(c, KIND_VPC, request->vpc_id);

    if (!gateway || !vpc)
        return APPLY_REFUSED;
    if (*gateway->vpc_id)
        return change_refuse(c, "Resource.AlreadyAssociated",
                             "%s is already attached to the network %s", gateway->id,
                             gateway->vpc_id);
    if (INVENTORY_WITH(c->inventory, KIND_INTERNET_GATEWAY, vpc_id, vpc->id))
        return change_refuse(c, "InvalidParameterValue",
                             "The network %s already has an internet gateway attached", vpc->id);
    gateway->vpc_id = vpc->id;
    return 0;
}

int change_detach_internet_gateway(struct ec2_change *c, const void *message)
{
    const Ec2__DetachInternetGatewayRequest *request = message;
    Vpc__Resource *gateway = change_find(c, KIND_INTERNET_GATEWAY, request->internet_gateway_id);
    const Vpc__Resource *vpc = change_find(c, KIND_VPC, request->vpc_id), *nat;

    if (!gateway || !vpc)
        return APPLY_REFUSED;
    if (!same(gateway->vpc_id, vpc->id))
        return change_refuse(c, "Gateway.NotAttached", "%s is not attached to the network %s",
                             gateway->id, vpc->id);
    nat = INVENTORY_WITH(c->inventory, KIND_NAT_GATEWAY, vpc_id, vpc->id);
    if (nat)
        return change_refuse(c, "DependencyViolation",
                             "%s routes traffic through this gateway. Delete it first.", nat->id);
    gateway->vpc_id = UNCONST("");
    return 0;
}

int change_delete_internet_gateway(struct ec2_change *c, const void *message)
{
    const Ec2__DeleteInternetGatewayRequest *request = message;
    const Vpc__Resource *gateway =
        change_find(c, KIND_INTERNET_GATEWAY, request->internet_gateway_id);

    if (!gateway)
        return APPLY_REFUSED;
    if (*gateway->vpc_id)
        return change_refuse_attached(c, gateway, gateway);
    inventory_remove(c->inventory, gateway);
    return 0;
}

int change_create_egress_only_internet_gateway(struct ec2_change *c, const void *message)
{
    const Ec2__CreateEgressOnlyInternetGatewayRequest *request = message;
    Ec2__CreateEgressOnlyInternetGatewayResponse *response = c->response;
    const Vpc__Resource *vpc = change_find(c, KIND_VPC, request->vpc_id);
    Vpc__Resource *gateway;

    if (!vpc || change_find_by_client_token(c, KIND_EGRESS_GATEWAY, &gateway) != 0)
        return APPLY_REFUSED;
    if (!gateway)
        gateway = change_create_resource(c, KIND_EGRESS_GATEWAY, vpc->id);
    response->egress_only_internet_gateway = view_of(c->inventory, gateway);
    response->client_token = request->client_token;
    return 0;
}

int change_delete_egress_only_internet_gateway(struct ec2_change *c, const void *message)
{
    const Ec2__DeleteEgressOnlyInternetGatewayRequest *request = message;
    Ec2__DeleteEgressOnlyInternetGatewayResponse *response = c->response;
    const Vpc__Resource *gateway =
        change_find(c, KIND_EGRESS_GATEWAY, request->egress_only_internet_gateway_id);

    if (!gateway)
        return APPLY_REFUSED;
    inventory_remove(c->inventory, gateway);
    SET(response, return_code, true);
    return 0;
}

/* ---- Elastic IP addresses */

/* Return an unused address. It never appears in a packet, because workers masquerade with their own
 * addresses. It comes from the documentation block of RFC 5737, so that nobody mistakes it for a
 * real one. The block is larger than the quota. */
static char *unused_address(struct inventory *inventory)
{
    for (unsigned host = 1;; host++) {
        char *address = inventory_text(inventory, "203.0.113.%u", host);

        if (!INVENTORY_WITH(inventory, KIND_ADDRESS, public_ip, address))
            return address;
    }
}

const struct field_rule nat_rules[] = {
    {"domain", ONLY("vpc")},
    {"connectivity_type", ONLY("public")},
    {"availability_mode", ONLY("zonal")},
    {0},
};

int change_allocate_address(struct ec2_change *c, const void *message)
{
    Ec2__AllocateAddressResponse *response = c->response;
    Vpc__Resource *address = change_create_resource(c, KIND_ADDRESS, UNCONST(""));
    const Ec2__Address *view;

    (void)message;
    address->public_ip = unused_address(c->inventory);
    view = view_of(c->inventory, address);
    response->allocation_id = view->allocation_id;
    response->public_ip = view->public_ip;
    response->domain = view->domain;
    response->public_ipv4_pool = view->public_ipv4_pool;
    response->network_border_group = view->network_border_group;
    return 0;
}

int change_release_address(struct ec2_change *c, const void *message)
{
    const Ec2__ReleaseAddressRequest *request = message;
    const Vpc__Resource *address = change_find(c, KIND_ADDRESS, request->allocation_id), *gateway;
    const char *region = c->inventory->settings->region;

    if (!address)
        return APPLY_REFUSED;
    if (is_given(request->network_border_group) && !same(request->network_border_group, region))
        return change_refuse(c, "InvalidAddress.NotFound", "%s is in the border group %s.",
                             address->id, region);
    gateway = INVENTORY_WITH(c->inventory, KIND_NAT_GATEWAY, allocation_id, address->id);
    if (gateway)
        return change_refuse(c, "InvalidIPAddress.InUse", "Address %s is in use by %s.",
                             address->public_ip, gateway->id);
    inventory_remove(c->inventory, address);
    return 0;
}

/* Only NAT gateways have addresses, and they cannot be disassociated. Terraform calls this after
 * deleting a gateway, and expects to be told that the association does not exist. */
int change_disassociate_address(struct ec2_change *c, const void *message)
{
    const Ec2__DisassociateAddressRequest *request = message;
    const char *id = request->association_id ? request->association_id : "";
    const Vpc__Resource *gateway =
        INVENTORY_WITH(c->inventory, KIND_NAT_GATEWAY, address_association_id, id);

    if (gateway)
        return change_refuse(c, "OperationNotPermitted",
                             "%s keeps its address until it is deleted.", gateway->id);
    return change_refuse(c, "InvalidAssociationID.NotFound",
                         "The association ID '" QUOTED "' does not exist", id);
}

/* ---- NAT gateways */

static Vpc__Resource *add_nat_gateway(struct ec2_change *c,
                                      const Ec2__CreateNatGatewayRequest *request)
{
    const Vpc__Resource *subnet = change_find(c, KIND_SUBNET, request->subnet_id);
    const Vpc__Resource *address = change_find(c, KIND_ADDRESS, request->allocation_id);
    Vpc__Resource *gateway;

    if (!subnet || !address)
        return NULL;
    gateway = INVENTORY_WITH(c->inventory, KIND_NAT_GATEWAY, allocation_id, address->id);
    if (gateway) {
        check_named(&c->check, "Resource.AlreadyAssociated", "%s is already associated with %s",
                    address->id, gateway->id);
        return NULL;
    }
    gateway = change_create_resource(c, KIND_NAT_GATEWAY, subnet->vpc_id);
    gateway->subnet_id = subnet->id;
    gateway->allocation_id = address->id;
    gateway->address_association_id = id_next(c->inventory, &c->ids, "eipassoc-");
    gateway->created_ms = c->a->now_ms;
    return gateway;
}

int change_create_nat_gateway(struct ec2_change *c, const void *message)
{
    const Ec2__CreateNatGatewayRequest *request = message;
    Ec2__CreateNatGatewayResponse *response = c->response;
    Vpc__Resource *gateway;

    if (change_find_by_client_token(c, KIND_NAT_GATEWAY, &gateway) != 0)
        return APPLY_REFUSED;
    if (!gateway)
        gateway = add_nat_gateway(c, request);
    if (!gateway)
        return APPLY_REFUSED;
    response->nat_gateway = view_of(c->inventory, gateway);
    response->client_token = request->client_token;
    return 0;
}

int change_delete_nat_gateway(struct ec2_change *c, const void *message)
{
    const Ec2__DeleteNatGatewayRequest *request = message;
    Ec2__DeleteNatGatewayResponse *response = c->response;
    const Vpc__Resource *gateway = change_find(c, KIND_NAT_GATEWAY, request->nat_gateway_id);

    if (!gateway)
        return APPLY_REFUSED;
    inventory_remove(c->inventory, gateway);
    if (!apply_is_before(c->a, LEVEL_TOMBSTONES))
        tombstone_add(c->inventory, gateway, c->a->now_ms);
    response->nat_gateway_id = gateway->id;
    return 0;
}
