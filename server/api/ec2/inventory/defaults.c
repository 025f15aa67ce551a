#include "server/api/ec2/inventory/defaults.h"

#include <inttypes.h>

#include "proto/codec/message.h"
#include "server/api/ec2/inventory/endpoints.h"
#include "server/api/ec2/inventory/records.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/migrations/state/levels.h"
#include "server/model/task/task_network.h"

#define TWELVE_DIGITS UINT64_C(0xffffffffffff)

char *id_next(struct inventory *inventory, struct id_source *ids, const char *prefix)
{
    char *id;

    do
        id = inventory_text(inventory, "%s%s%012" PRIx64, prefix, ids->digits,
                            ids->next++ & TWELVE_DIGITS);
    while (inventory_find(inventory, id) || inventory_has_packed(inventory, id));
    return id;
}

bool resource_is_default(const Vpc__Resource *resource)
{
    return !vpc_id_is_user_created(resource->id);
}

Network__Rule *rule_for_all(struct inventory *inventory, const char *cidr)
{
    Network__Rule *rule = inventory_message(inventory, &network__rule__descriptor);

    rule->protocol = rule->from_port = rule->to_port = -1;
    rule->cidr = UNCONST(cidr);
    return rule;
}

static Vpc__Resource *add(struct inventory *inventory, struct id_source *ids, enum kind kind,
                          char *vpc_id)
{
    return inventory_add(inventory, id_next(inventory, ids, kinds[kind].prefix), vpc_id);
}

Vpc__Resource *group_add_rule(struct inventory *inventory, struct id_source *ids,
                              const Vpc__Resource *group, bool egress, Network__Rule *rule)
{
    Vpc__Resource *resource = add(inventory, ids, KIND_RULE, group->vpc_id);

    resource->group_id = group->id;
    resource->egress = egress;
    resource->rule = rule;
    return resource;
}

void acl_allow_all(struct inventory *inventory, Vpc__Resource *acl, uint32_t number,
                   const char *cidr)
{
    for (int egress = 0; egress <= 1; egress++) {
        Vpc__Entry *entry = inventory_message(inventory, &vpc__entry__descriptor);

        entry->number = number;
        entry->egress = egress;
        entry->rule = rule_for_all(inventory, cidr);
        APPEND(inventory, acl, entries, entry);
    }
}

/* ---- VPCs */

bool default_group_starts_open(const State__Settings *settings)
{
    return settings_are_before(settings, LEVEL_UNMARKED_RECORDS) && !settings->guarded_default;
}

static char *add_default_group(struct inventory *inventory, struct id_source *ids,
                               const Vpc__Resource *vpc)
{
    Vpc__Resource *group = add(inventory, ids, KIND_GROUP, vpc->id);
    bool is_open = resource_is_default(vpc) && default_group_starts_open(inventory->settings);
    Network__Rule *ingress = rule_for_all(inventory, is_open ? ALL_IPV4 : "");

    group->name = UNCONST("default");
    group->description = UNCONST("default VPC security group");
    if (!is_open)
        ingress->group_id = group->id;
    group_add_rule(inventory, ids, group, false, ingress);
    group_add_rule(inventory, ids, group, true, rule_for_all(inventory, ALL_IPV4));
    return group->id;
}

/* The group is created first, so that the default VPC's group gets DEFAULT_GROUP_ID. */
void vpc_add_defaults(struct inventory *inventory, struct id_source *ids, Vpc__Resource *vpc)
{
    Vpc__Resource *acl;

    vpc->vpc_id = vpc->id;
    vpc->group_id = add_default_group(inventory, ids, vpc);
    vpc->table_id = add(inventory, ids, KIND_ROUTE_TABLE, vpc->id)->id;
    vpc->table_association_id = id_next(inventory, ids, "rtbassoc-");
    acl = add(inventory, ids, KIND_ACL, vpc->id);
    acl_allow_all(inventory, acl, ENTRY_ALL_IPV4, ALL_IPV4);
    vpc->acl_id = acl->id;
}

static void add_default_vpc(struct inventory *inventory)
{
    struct id_source ids = {.digits = VPC_PREFIX};
    Vpc__Resource *vpc = inventory_add(inventory, UNCONST(VPC_ID), UNCONST(VPC_ID)), *table;
    Vpc__Route *route = inventory_message(inventory, &vpc__route__descriptor);

    vpc->cidr = UNCONST(VPC_ADDRESSES);
    vpc_add_defaults(inventory, &ids, vpc);
    route->cidr = UNCONST(ALL_IPV4);
    route->target_id = add(inventory, &ids, KIND_INTERNET_GATEWAY, vpc->id)->id;
    table = inventory_find(inventory, vpc->table_id);
    APPEND(inventory, table, routes, route);
}

bool inventory_add_default_vpc(struct inventory *inventory)
{
    bool is_empty = inventory->count == 0;

    if (is_empty)
        add_default_vpc(inventory);
    return is_empty;
}

int inventory_read(struct inventory *inventory, struct txn *txn, const State__Settings *settings)
{
    int r = inventory_read_records(inventory, txn, settings);

    if (r == 0)
        inventory_add_default_vpc(inventory);
    return err_up(r);
}

/* ---- default subnets */

/* Return a zone's default subnet in its initial state. */
static Vpc__Resource default_subnet(struct inventory *inventory, const char *zone)
{
    scope(text_free) char *id = subnet_id_of_zone(zone);
    scope(text_free) char *cidr = subnet_addresses_of_zone(zone);
    Vpc__Resource subnet = VPC__RESOURCE__INIT;

    subnet.id = inventory_text(inventory, "%s", id);
    subnet.vpc_id = UNCONST(VPC_ID);
    subnet.cidr = inventory_text(inventory, "%s", cidr);
    subnet.zone = UNCONST(zone);
    subnet.acl_id = inventory_find(inventory, VPC_ID)->acl_id;
    subnet.acl_association_id = inventory_text(inventory, "aclassoc%s", strchr(id, '-'));
    return subnet;
}

int inventory_add_zones(struct inventory *inventory, struct txn *txn)
{
    int r = zones_read(txn, &inventory->zones, NULL);

    if (r < 0)
        return err_up(r);
    inventory_each (subnet, inventory, KIND_SUBNET) {
        Vpc__Resource initial;

        if (!resource_is_default(subnet) || zones_have(&inventory->zones, subnet->zone) ||
            INVENTORY_WITH(inventory, KIND_NAT_GATEWAY, subnet_id, subnet->id) ||
            INVENTORY_WITH(inventory, KIND_INSTANCE, subnet_id, subnet->id) ||
            endpoint_attached_to(inventory, subnet->id))
            continue;
        initial = default_subnet(inventory, subnet->zone);
        if (message_equals(&subnet->base, &initial.base))
            inventory_remove(inventory, subnet);
    }
    for (size_t i = 0; i < inventory->zones.count; i++) {
        Vpc__Resource subnet = default_subnet(inventory, inventory->zones.names[i]);

        if (!inventory_find(inventory, subnet.id))
            *inventory_add(inventory, subnet.id, subnet.vpc_id) = subnet;
    }
    return 0;
}
