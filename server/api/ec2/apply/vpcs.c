/* VPCs and subnets, with their CIDR blocks and attributes. */
#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/describe/views.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/base/endian.h"
#include "server/migrations/state/levels.h"

/* The prefix lengths that AWS allows. */
enum { IPV4_WIDEST = 16, IPV4_NARROWEST = 28, IPV6_WIDEST = 56, IPV6_NARROWEST = 64 };

static void check_block_size(struct check *check, const char *error, const char *text, bool ipv6)
{
    unsigned widest = ipv6 ? IPV6_WIDEST : IPV4_WIDEST;
    unsigned narrowest = ipv6 ? IPV6_NARROWEST : IPV4_NARROWEST;
    struct cidr cidr;

    check_block(check, ipv6 ? "Ipv6CidrBlock" : "CidrBlock", text, ipv6);
    if (cidr_parse(text, &cidr) && (cidr.prefix < widest || cidr.prefix > narrowest))
        check_named(check, error,
                    "The CIDR '" QUOTED "' is invalid: its prefix length must be from /%u to /%u.",
                    text, widest, narrowest);
}

static int refuse_default(struct ec2_change *c, const Vpc__Resource *resource)
{
    return change_refuse(
        c, "OperationNotPermitted",
        "%s is a default %s and cannot be deleted in Cais: tasks that name no other run in it.",
        resource->id, kinds[kind_of(resource->id)].noun);
}

/* ---- IPv6 blocks */

/* If a group's only egress rule allows all IPv4 traffic, add the same rule for IPv6. */
static void allow_ipv6_in_group(struct ec2_change *c, const Vpc__Resource *group)
{
    const Network__Rule *all = rule_for_all(c->inventory, ALL_IPV4);
    bool is_open = false;

    inventory_unpack_group(c->inventory, group->id);
    inventory_each (rule, c->inventory, KIND_RULE) {
        if (!rule->egress || !same(rule->group_id, group->id))
            continue;
        is_open = message_equals(&rule->rule->base, &all->base);
        if (!is_open)
            return;
    }
    if (is_open)
        group_add_rule(c->inventory, &c->ids, group, true, rule_for_all(c->inventory, ALL_IPV6));
}

/* Likewise allow IPv6 in an ACL that has only the default entries. */
static void allow_ipv6_in_acl(struct ec2_change *c, Vpc__Resource *acl)
{
    const Network__Rule *all = rule_for_all(c->inventory, ALL_IPV4);
    bool is_open = acl->n_entries == 2;

    for (size_t i = 0; i < acl->n_entries; i++)
        is_open = is_open && acl->entries[i]->number == ENTRY_ALL_IPV4 &&
                  message_equals(&acl->entries[i]->rule->base, &all->base);
    if (is_open)
        acl_allow_all(c->inventory, acl, ENTRY_ALL_IPV6, ALL_IPV6);
}

/* Assign an IPv6 block. Like all blocks it is only a label: a unique local prefix built from the
 * last digits of the VPC's id. */
static void assign_ipv6_block(struct ec2_change *c, Vpc__Resource *vpc)
{
    const char *digits = vpc->id + strlen(vpc->id) - 6;

    vpc->ipv6_cidr = block_text(
        c->inventory, inventory_text(c->inventory, "fd0c:a16:%.4s:%s00::/56", digits, digits + 4));
    vpc->ipv6_association_id = id_next(c->inventory, &c->ids, "vpc-cidr-assoc-");
    inventory_each (group, c->inventory, KIND_GROUP)
        if (same(group->vpc_id, vpc->id))
            allow_ipv6_in_group(c, group);
    allow_ipv6_in_acl(c, inventory_find(c->inventory, vpc->acl_id));
}

static int refuse_second_block(struct ec2_change *c, const Vpc__Resource *holder)
{
    return change_refuse(c, "CidrLimitExceeded",
                         "%s already has an IPv6 block and cannot have more than one.", holder->id);
}

static Ec2__Ipv6Association *remove_ipv6_block(struct ec2_change *c, Vpc__Resource *holder)
{
    Ec2__Ipv6Association *view = ipv6_view(c->inventory, holder, "disassociated");

    holder->ipv6_cidr = holder->ipv6_association_id = UNCONST("");
    holder->assign_ipv6 = false;
    return view;
}

int change_associate_vpc_cidr_block(struct ec2_change *c, const void *message)
{
    const Ec2__AssociateVpcCidrBlockRequest *request = message;
    Ec2__AssociateVpcCidrBlockResponse *response = c->response;
    Vpc__Resource *vpc = change_find(c, KIND_VPC, request->vpc_id);

    if (!vpc)
        return APPLY_REFUSED;
    if (*vpc->ipv6_cidr)
        return refuse_second_block(c, vpc);
    assign_ipv6_block(c, vpc);
    response->vpc_id = vpc->id;
    response->ipv6_cidr_block_association = ipv6_view(c->inventory, vpc, "associated");
    return 0;
}

int change_disassociate_vpc_cidr_block(struct ec2_change *c, const void *message)
{
    const Ec2__DisassociateVpcCidrBlockRequest *request = message;
    Ec2__DisassociateVpcCidrBlockResponse *response = c->response;
    Vpc__Resource *vpc = change_find_holder(c, request->association_id, "vpc-cidr-assoc-",
                                            "InvalidVpcCidrBlockAssociationID.NotFound");

    if (!vpc)
        return APPLY_REFUSED;
    inventory_each (subnet, c->inventory, KIND_SUBNET)
        if (same(subnet->vpc_id, vpc->id) && *subnet->ipv6_cidr)
            return change_refuse(c, "InvalidCidrBlock.InUse", "%s uses part of the block %s.",
                                 subnet->id, vpc->ipv6_cidr);
    response->vpc_id = vpc->id;
    response->ipv6_cidr_block_association = remove_ipv6_block(c, vpc);
    return 0;
}

/* ---- VPCs */

static void check_vpc_block(struct check *check, const char *text)
{
    check_block_size(check, "InvalidVpc.Range", text, false);
}

const struct field_rule vpc_rules[] = {
    {"instance_tenancy", ONLY("default")},
    {"cidr_block", .text = check_vpc_block},
    {"amazon_provided_ipv6_cidr_block", .only = "AssociateVpcCidrBlock", REQUIRED},
    {"enable_dns_support",
     .rules = RULES({"value", .missing = "EnableDnsSupport false is not supported by Cais."})},
    {0},
};

int change_create_vpc(struct ec2_change *c, const void *message)
{
    const Ec2__CreateVpcRequest *request = message;
    Ec2__CreateVpcResponse *response = c->response;
    Vpc__Resource *vpc = change_create_resource(c, KIND_VPC, UNCONST(""));

    vpc->cidr = block_text(c->inventory, request->cidr_block);
    vpc_add_defaults(c->inventory, &c->ids, vpc);
    if (request->amazon_provided_ipv6_cidr_block)
        assign_ipv6_block(c, vpc);
    response->vpc = view_of(c->inventory, vpc);
    return 0;
}

int change_delete_vpc(struct ec2_change *c, const void *message)
{
    const Ec2__DeleteVpcRequest *request = message;
    const Vpc__Resource *vpc = change_find(c, KIND_VPC, request->vpc_id);
    struct inventory *inventory = c->inventory;
    const Vpc__Resource *group;

    if (!vpc)
        return APPLY_REFUSED;
    if (resource_is_default(vpc))
        return refuse_default(c, vpc);
    group = inventory_find(inventory, vpc->group_id);
    group_remove(inventory, group);
    inventory_remove(inventory, inventory_find(inventory, vpc->table_id));
    inventory_remove(inventory, inventory_find(inventory, vpc->acl_id));
    inventory_remove(inventory, vpc);
    for (size_t i = 0; i < inventory->count; i++) {
        const Vpc__Resource *part = inventory->items[i];

        if (same(part->vpc_id, vpc->id))
            return kind_of(part->id) == KIND_INTERNET_GATEWAY
                       ? change_refuse_attached(c, vpc, part)
                       : change_refuse_dependency(c, vpc, part->id);
    }
    return out_up(change_check_unused(c, group));
}

int change_modify_vpc_attribute(struct ec2_change *c, const void *message)
{
    const Ec2__ModifyVpcAttributeRequest *request = message;
    Vpc__Resource *vpc = change_find(c, KIND_VPC, request->vpc_id);

    if (!vpc)
        return APPLY_REFUSED;
    if (request->enable_dns_hostnames)
        vpc->dns_hostnames = request->enable_dns_hostnames->value;
    return 0;
}

/* ---- subnets */

/* Assign a subnet a block of either family, which must be an unused part of its VPC's block. */
static int assign_block(struct ec2_change *c, Vpc__Resource *subnet, const char *text)
{
    const Vpc__Resource *vpc = inventory_find(c->inventory, subnet->vpc_id);
    char *cidr = block_text(c->inventory, text);

    if (!block_covers(vpc->cidr, cidr) && !block_covers(vpc->ipv6_cidr, cidr))
        return change_refuse(c, "InvalidSubnet.Range",
                             "The CIDR '%s' is invalid: it is not within a block of %s.", cidr,
                             vpc->id);
    inventory_each (other, c->inventory, KIND_SUBNET)
        if (same(other->vpc_id, vpc->id) &&
            (blocks_overlap(other->cidr, cidr) || blocks_overlap(other->ipv6_cidr, cidr)))
            return change_refuse(c, "InvalidSubnet.Conflict",
                                 "The CIDR '%s' conflicts with another subnet, %s.", cidr,
                                 other->id);
    if (block_is_ipv6(cidr)) {
        subnet->ipv6_cidr = cidr;
        subnet->ipv6_association_id = id_next(c->inventory, &c->ids, "subnet-cidr-assoc-");
    } else {
        subnet->cidr = cidr;
    }
    return 0;
}

/* Adjacent blocks get different zones, in whichever order Terraform creates them. */
static char *zone_of_block(const struct inventory *inventory, const char *block)
{
    const struct zones *zones = &inventory->zones;
    struct cidr cidr;

    if (settings_are_before(inventory->settings, LEVEL_SPREADS_SUBNETS) ||
        !cidr_parse(block, &cidr))
        return zones->names[0];
    return zones->names[((be32_get(cidr.bytes) & UINT16_MAX) >> (32 - cidr.prefix)) % zones->count];
}

/* A zone's id equals its name. */
static int assign_zone(struct ec2_change *c, Vpc__Resource *subnet,
                       const Ec2__CreateSubnetRequest *request)
{
    const struct zones *zones = &c->inventory->zones;
    char *zone = is_given(request->availability_zone) ? request->availability_zone
                                                      : request->availability_zone_id;

    if (zones->count == 0)
        return change_refuse(
            c, "InvalidParameterValue",
            "There is no availability zone yet: a zone is created when its first worker joins.");
    if (is_given(zone) && !zones_have(zones, zone))
        return change_refuse(c, "InvalidParameterValue",
                             "Value (" QUOTED ") for parameter availabilityZone is invalid: no "
                             "worker is in that zone. DescribeAvailabilityZones lists the zones.",
                             zone);
    subnet->zone = is_given(zone) ? zone : zone_of_block(c->inventory, request->cidr_block);
    return 0;
}

static void check_new_subnet(struct check *check, const void *message)
{
    const Ec2__CreateSubnetRequest *request = message;

    check_block_size(check, "InvalidSubnet.Range", request->cidr_block, false);
    if (request->ipv6_cidr_block)
        check_block_size(check, "InvalidSubnet.Range", request->ipv6_cidr_block, true);
    if (is_given(request->availability_zone) && is_given(request->availability_zone_id))
        check_named(check, "InvalidParameterCombination",
                    "Specify AvailabilityZone or AvailabilityZoneId, but not both.");
}

static void check_added_block(struct check *check, const char *text)
{
    check_block_size(check, "InvalidSubnet.Range", text, true);
}

const struct field_rule subnet_rules[] = {
    {.only = "CreateSubnet", .check = check_new_subnet},
    {"ipv6_cidr_block", .only = "AssociateSubnetCidrBlock", .text = check_added_block},
    {0},
};

int change_create_subnet(struct ec2_change *c, const void *message)
{
    const Ec2__CreateSubnetRequest *request = message;
    Ec2__CreateSubnetResponse *response = c->response;
    const Vpc__Resource *vpc = change_find(c, KIND_VPC, request->vpc_id);
    Vpc__Resource *subnet;
    int r;

    if (!vpc)
        return APPLY_REFUSED;
    subnet = change_create_resource(c, KIND_SUBNET, vpc->id);
    subnet->acl_id = vpc->acl_id;
    subnet->acl_association_id = id_next(c->inventory, &c->ids, "aclassoc-");
    r = assign_zone(c, subnet, request);
    if (r == 0)
        r = assign_block(c, subnet, request->cidr_block);
    if (r == 0 && request->ipv6_cidr_block)
        r = assign_block(c, subnet, request->ipv6_cidr_block);
    if (r == 0)
        response->subnet = view_of(c->inventory, subnet);
    return r;
}

int change_delete_subnet(struct ec2_change *c, const void *message)
{
    const Ec2__DeleteSubnetRequest *request = message;
    const Vpc__Resource *subnet = change_find(c, KIND_SUBNET, request->subnet_id), *gateway;

    if (!subnet)
        return APPLY_REFUSED;
    if (resource_is_default(subnet) && zones_have(&c->inventory->zones, subnet->zone))
        return refuse_default(c, subnet);
    gateway = INVENTORY_WITH(c->inventory, KIND_NAT_GATEWAY, subnet_id, subnet->id);
    if (gateway)
        return change_refuse_dependency(c, subnet, gateway->id);
    inventory_remove(c->inventory, subnet);
    return out_up(change_check_unused(c, subnet));
}

int change_modify_subnet_attribute(struct ec2_change *c, const void *message)
{
    const Ec2__ModifySubnetAttributeRequest *request = message;
    Vpc__Resource *subnet = change_find(c, KIND_SUBNET, request->subnet_id);

    if (!subnet)
        return APPLY_REFUSED;
    if (request->private_dns_hostname_type_on_launch &&
        strcmp(request->private_dns_hostname_type_on_launch, "ip-name") != 0)
        return change_refuse(c, "InvalidParameterValue",
                             "PrivateDnsHostnameTypeOnLaunch is not supported by Cais, except for "
                             "ip-name.");
    if (request->map_public_ip_on_launch)
        subnet->map_public_ip = request->map_public_ip_on_launch->value;
    if (request->assign_ipv6_address_on_creation)
        subnet->assign_ipv6 = request->assign_ipv6_address_on_creation->value;
    if (subnet->assign_ipv6 && !*subnet->ipv6_cidr)
        return change_refuse(c, "InvalidParameterValue", "%s has no IPv6 block to assign from.",
                             subnet->id);
    return 0;
}

int change_associate_subnet_cidr_block(struct ec2_change *c, const void *message)
{
    const Ec2__AssociateSubnetCidrBlockRequest *request = message;
    Ec2__AssociateSubnetCidrBlockResponse *response = c->response;
    Vpc__Resource *subnet = change_find(c, KIND_SUBNET, request->subnet_id);

    if (!subnet)
        return APPLY_REFUSED;
    if (*subnet->ipv6_cidr)
        return refuse_second_block(c, subnet);
    if (assign_block(c, subnet, request->ipv6_cidr_block) != 0)
        return APPLY_REFUSED;
    response->subnet_id = subnet->id;
    response->ipv6_cidr_block_association = ipv6_view(c->inventory, subnet, "associated");
    return 0;
}

int change_disassociate_subnet_cidr_block(struct ec2_change *c, const void *message)
{
    const Ec2__DisassociateSubnetCidrBlockRequest *request = message;
    Ec2__DisassociateSubnetCidrBlockResponse *response = c->response;
    Vpc__Resource *subnet = change_find_holder(c, request->association_id, "subnet-cidr-assoc-",
                                               "InvalidSubnetCidrBlockAssociationID.NotFound");

    if (!subnet)
        return APPLY_REFUSED;
    response->subnet_id = subnet->id;
    response->ipv6_cidr_block_association = remove_ipv6_block(c, subnet);
    return 0;
}
