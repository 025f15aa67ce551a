/* Computes the network layout from the resources that users have created. */
#include "server/api/ec2/map/layout.h"

#include <errno.h>

#include "proto/codec/message.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/ec2/inventory/defaults.h"
#include "server/api/ec2/inventory/records.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_encryption.h"
#include "server/api/elbv2/names.h"
#include "server/api/hooks.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/migrations/state/levels.h"
#include "server/model/task/service_connect.h"
#include "server/model/task/task_network.h"
#include "storage/record.h"

/* ---- routes */

bool route_is_active(const struct inventory *inventory, const char *vpc_id, const Vpc__Route *route)
{
    const Vpc__Resource *gateway = inventory_find(inventory, route->target_id);

    return gateway && same(gateway->vpc_id, vpc_id);
}

const Vpc__Resource *subnet_route_table(const struct inventory *inventory,
                                        const Vpc__Resource *subnet)
{
    const Vpc__Resource *holder =
        *subnet->table_id ? subnet : inventory_find(inventory, subnet->vpc_id);

    return inventory_find(inventory, holder->table_id);
}

static const Vpc__Resource *subnet_of_nat(const struct inventory *inventory, const char *id)
{
    return inventory_find(inventory, inventory_find(inventory, id)->subnet_id);
}

/* As in AWS, a NAT gateway works only if its own subnet has a route to an internet gateway. */
static bool nat_has_internet_route(const struct inventory *inventory, const char *id)
{
    const Vpc__Resource *table = subnet_route_table(inventory, subnet_of_nat(inventory, id));

    for (size_t i = 0; i < table->n_routes; i++) {
        const Vpc__Route *route = table->routes[i];

        if (kind_of(route->target_id) == KIND_INTERNET_GATEWAY && !block_is_ipv6(route->cidr) &&
            route_is_active(inventory, table->vpc_id, route))
            return true;
    }
    return false;
}

/* Tasks in a default subnet can connect out without a public address. So can all tasks
 * over IPv6, since all of AWS's IPv6 addresses are public. A black hole route is kept, because it
 * shadows wider routes. */
static Network__Route *route_of(struct inventory *inventory, const Vpc__Resource *subnet,
                                const Vpc__Route *route)
{
    Network__Route *out = inventory_message(inventory, &network__route__descriptor);
    enum kind kind = kind_of(route->target_id);

    out->cidr = route->cidr;
    if (!route_is_active(inventory, subnet->vpc_id, route))
        return out;
    out->internet = kind == KIND_INTERNET_GATEWAY;
    out->nat = kind == KIND_NAT_GATEWAY ? nat_has_internet_route(inventory, route->target_id)
                                        : resource_is_default(subnet) || block_is_ipv6(route->cidr);
    if (kind == KIND_NAT_GATEWAY && !settings_are_before(inventory->settings, LEVEL_NAT_ZONES))
        out->nat_zone = subnet_of_nat(inventory, route->target_id)->zone;
    return out;
}

/* ---- ACLs */

/* Return NULL if the ACL allows all traffic. */
static Network__Acl *acl_of(struct inventory *inventory, const Vpc__Resource *subnet)
{
    const Vpc__Resource *record = inventory_find(inventory, subnet->acl_id);
    Network__Acl *acl;

    if (acl_is_open(record, ALL_IPV4) && (!*subnet->ipv6_cidr || acl_is_open(record, ALL_IPV6)))
        return NULL;
    acl = inventory_message(inventory, &network__acl__descriptor);
    for (size_t i = 0; i < record->n_entries; i++) {
        if (record->entries[i]->egress)
            APPEND(inventory, acl, egress, record->entries[i]->rule);
        else
            APPEND(inventory, acl, ingress, record->entries[i]->rule);
    }
    return acl;
}

/* ---- subnets and groups */

static Network__Subnet *subnet_of(struct inventory *inventory, const Vpc__Resource *record)
{
    Network__Subnet *subnet = inventory_message(inventory, &network__subnet__descriptor);
    const Vpc__Resource *table = subnet_route_table(inventory, record);

    subnet->id = record->id;
    subnet->vpc_id = record->vpc_id;
    subnet->cidr = record->cidr;
    subnet->ipv6_cidr = record->ipv6_cidr;
    for (size_t i = 0; i < table->n_routes; i++)
        APPEND(inventory, subnet, routes, route_of(inventory, record, table->routes[i]));
    subnet->acl = acl_of(inventory, record);
    return subnet;
}

static Network__Subnet *unlisted_subnet(struct inventory *inventory)
{
    Vpc__Resource record = VPC__RESOURCE__INIT;

    record.vpc_id = UNCONST(VPC_ID);
    record.acl_id = inventory_find(inventory, VPC_ID)->acl_id;
    return subnet_of(inventory, &record);
}

static int compare_group(const void *id, const void *item)
{
    return strcmp(id, (*(Network__Group *const *)item)->id);
}

static Network__Group **group_of(const Network__Layout *layout, const char *id)
{
    return bsearch(id, layout->groups, layout->n_groups, sizeof(void *), compare_group);
}

static void add_rule(struct inventory *inventory, Network__Layout *layout,
                     const Vpc__Resource *rule)
{
    Network__Group **group = group_of(layout, rule->group_id);

    if (rule->egress)
        APPEND(inventory, *group, egress, rule->rule);
    else
        APPEND(inventory, *group, ingress, rule->rule);
}

Network__Layout *layout_of(struct inventory *inventory)
{
    Network__Layout *layout = inventory_message(inventory, &network__layout__descriptor);

    layout->default_subnet = unlisted_subnet(inventory);
    layout->subnets = inventory_list(inventory, inventory_count(inventory, KIND_SUBNET));
    layout->groups = inventory_list(inventory, inventory_count(inventory, KIND_GROUP));
    inventory_each (subnet, inventory, KIND_SUBNET)
        layout->subnets[layout->n_subnets++] = subnet_of(inventory, subnet);
    inventory_each (record, inventory, KIND_GROUP) {
        Network__Group *group = inventory_message(inventory, &network__group__descriptor);

        group->id = record->id;
        group->vpc_id = record->vpc_id;
        layout->groups[layout->n_groups++] = group;
    }
    inventory_each (rule, inventory, KIND_RULE)
        add_rule(inventory, layout, rule);
    return layout;
}

/* ---- packed rules */

/* Return the encoded size of a length-delimited field with a one-byte tag. */
static size_t member_size(size_t len)
{
    size_t size = 2 + len;

    while (len >>= 7)
        size++;
    return size;
}

struct last_group {
    const char *id;
    Network__Group **group;
};

static Network__Group **group_of_next(const Network__Layout *layout,
                                      const struct resource_record *rule, struct last_group *last)
{
    if (rule->group_id != last->id)
        *last = (struct last_group){rule->group_id, group_of(layout, rule->group_id)};
    return last->group;
}

size_t layout_size_of_packed(const struct inventory *inventory, const Network__Layout *layout)
{
    size_t *added = mem_new_array(size_t, layout->n_groups), size = 0;
    struct last_group last = {0};

    packed_rules_each (rule, inventory) {
        Network__Group **group = group_of_next(layout, rule, &last);

        if (group)
            added[group - layout->groups] += member_size(rule->terms.len);
    }
    for (size_t i = 0; i < layout->n_groups; i++) {
        size_t own = network__group__get_packed_size(layout->groups[i]);

        size += member_size(own + added[i]) - member_size(own);
    }
    free(added);
    return size;
}

/* Add a rule as an unknown field, which packs to the same bytes at a fraction of the cost. */
static void add_opaque(Network__Group *group, const struct resource_record *record, uint32_t id)
{
    ProtobufCMessage *base = &group->base;
    size_t len = member_size(record->terms.len) - 1, at = 0;
    uint8_t *data = mem_resize(NULL, len, 1);

    for (size_t rest = record->terms.len; at < len - record->terms.len; rest >>= 7)
        data[at++] = (uint8_t)(rest > 0x7f ? rest | 0x80 : rest);
    memcpy(data + at, record->terms.base, record->terms.len);
    base->unknown_fields =
        mem_grow(base->unknown_fields, base->n_unknown_fields, sizeof *base->unknown_fields);
    base->unknown_fields[base->n_unknown_fields++] =
        (ProtobufCMessageUnknownField){id, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED, len, data};
}

static uint32_t group_field_id(const char *name)
{
    return protobuf_c_message_descriptor_get_field_by_name(&network__group__descriptor, name)->id;
}

/* `layout` must be heap-allocated. */
static int add_packed(const struct inventory *inventory, bool is_for_packing,
                      Network__Layout *layout)
{
    uint32_t ingress = group_field_id("ingress"), egress = group_field_id("egress");
    struct last_group last = {0};

    packed_rules_each (record, inventory) {
        Network__Group **group = group_of_next(layout, record, &last);
        Network__Rule *rule;

        if (group && is_for_packing) {
            add_opaque(*group, record, record->egress ? egress : ingress);
            continue;
        }
        if (!group || record_unpack(record->terms, &network__rule__descriptor, &rule) < 0)
            return err_new(-EUCLEAN);
        if (record->egress)
            ADD(*group, egress, rule);
        else
            ADD(*group, ingress, rule);
    }
    return 0;
}

/* ---- domains */

static Network__VpcDomain *vpc_domain_new(const State__Namespace *record)
{
    Network__VpcDomain *domain =
        (Network__VpcDomain *)message_new(&network__vpc_domain__descriptor);

    domain->name = mem_string(record->name);
    domain->vpc_id = mem_string(record->vpc_id);
    return domain;
}

/* Add the domains that the managers' DNS serves. Workers query the managers for them, never an
 * outside server. */
static int add_domains(struct txn *txn, Network__Layout *layout)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &namespace_table);
    const State__Namespace *record;

    ADD(layout, domains, mem_string(BALANCER_DOMAIN));
    ADD(layout, domains, mem_string(CONNECT_DOMAIN));
    /* An HTTP namespace has no DNS zone, so it does not shadow any outside name. */
    while (scan_next(&scan, &record))
        if (record->dns && *record->vpc_id)
            ADD(layout, vpc_domains, vpc_domain_new(record));
        else if (record->dns)
            ADD(layout, domains, mem_string(record->name));
    return err_up(scan.error);
}

/* ---- the whole layout */

static void add_machine_groups(const struct inventory *inventory, Network__Layout *layout)
{
    if (settings_are_before(inventory->settings, LEVEL_DEFAULT_GROUP))
        return;
    ADD(layout, machine_group_ids, mem_string(DEFAULT_GROUP_ID));
    if (inventory_find(inventory, KEPT_PORTS_GROUP_ID))
        ADD(layout, machine_group_ids, mem_string(KEPT_PORTS_GROUP_ID));
}

static int read_layout(struct txn *txn, bool is_for_packing, Network__Layout **out)
{
    static const State__Settings none = STATE__SETTINGS__INIT;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(inventory_fini) struct inventory inventory = {0};
    Network__Layout *layout;
    int r = table_settings(txn, &settings);

    if (r >= 0)
        r = inventory_read(&inventory, txn, settings ? settings : &none);
    if (r < 0)
        return err_up(r);
    layout = (Network__Layout *)message_copy(&layout_of(&inventory)->base);
    layout->aws_speed = inventory.settings->aws_speed;
    add_machine_groups(&inventory, layout);
    r = add_packed(&inventory, is_for_packing, layout);
    if (r == 0)
        r = map_encryption(txn, &layout->task_encryption);
    if (r == 0)
        r = add_domains(txn, layout);
    if (r == 0)
        r = HOOKS_CALL(extend_layout, txn, layout);
    if (r < 0) {
        message_free(&layout->base);
        return err_up(r);
    }
    *out = layout;
    return 0;
}

int layout_read(struct txn *txn, Network__Layout **out)
{
    return err_up(read_layout(txn, false, out));
}

int layout_read_for_packing(struct txn *txn, Network__Layout **out)
{
    return err_up(read_layout(txn, true, out));
}
