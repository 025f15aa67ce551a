/* Views of security groups, their rules, and network ACLs. */
#include "server/api/ec2/describe/views.h"
#include "server/api/ec2/inventory/defaults.h"
#include "server/api/ec2/inventory/records.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/render.h"

/* Rule numbers of the catch-all entries that deny whatever no other entry matches. */
enum { ENTRY_CATCH_ALL_IPV4 = 32767, ENTRY_CATCH_ALL_IPV6 = 32768 };

static char *description_of(const Vpc__Resource *rule)
{
    return *rule->description ? rule->description : NULL;
}

/* ---- security groups */

/* Rules with the same protocol and ports are shown as one permission. */
static Ec2__IpPermission *permission_for(struct inventory *inventory, const Network__Rule *rule,
                                         size_t *count, Ec2__IpPermission ***list)
{
    char *protocol = protocol_name(inventory, rule->protocol);
    Ec2__IpPermission *view;

    for (size_t i = 0; i < *count; i++) {
        view = (*list)[i];
        if (same(view->ip_protocol, protocol) && view->from_port == rule->from_port &&
            view->to_port == rule->to_port)
            return view;
    }
    view = VIEW(inventory, ip_permission);
    view->ip_protocol = protocol;
    view->from_port = rule->from_port;
    view->to_port = rule->to_port;
    view->has_from_port = view->has_to_port =
        protocol_has_ports(rule->protocol) || protocol_has_types(rule->protocol);
    *list = inventory_insert(inventory, *list, count, *count, view);
    return view;
}

static void show_peer(struct inventory *inventory, const Vpc__Resource *rule,
                      Ec2__IpPermission *view)
{
    if (*rule->rule->group_id) {
        Ec2__GroupPair *pair = VIEW(inventory, group_pair);

        pair->group_id = rule->rule->group_id;
        pair->user_id = inventory->settings->account;
        pair->description = description_of(rule);
        APPEND(inventory, view, groups, pair);
    } else if (*rule->rule->prefix_list_id) {
        Ec2__PrefixListId *list = VIEW(inventory, prefix_list_id);

        list->prefix_list_id = rule->rule->prefix_list_id;
        list->description = description_of(rule);
        APPEND(inventory, view, prefix_list_ids, list);
    } else if (block_is_ipv6(rule->rule->cidr)) {
        Ec2__Ipv6Range *range = VIEW(inventory, ipv6_range);

        range->cidr_ipv6 = rule->rule->cidr;
        range->description = description_of(rule);
        APPEND(inventory, view, ipv6_ranges, range);
    } else {
        Ec2__IpRange *range = VIEW(inventory, ip_range);

        range->cidr_ip = rule->rule->cidr;
        range->description = description_of(rule);
        APPEND(inventory, view, ip_ranges, range);
    }
}

void *group_view(struct inventory *inventory, const Vpc__Resource *group)
{
    Ec2__SecurityGroup *view = VIEW(inventory, security_group);

    view->group_id = group->id;
    view->security_group_arn = inventory_arn(inventory, group->id);
    view->group_name = group->name;
    view->group_description = group->description;
    view->vpc_id = group->vpc_id;
    view->owner_id = inventory->settings->account;
    inventory_unpack_group(inventory, group->id);
    inventory_each (rule, inventory, KIND_RULE) {
        if (!same(rule->group_id, group->id))
            continue;
        show_peer(inventory, rule,
                  rule->egress
                      ? permission_for(inventory, rule->rule, &view->n_ip_permissions_egress,
                                       &view->ip_permissions_egress)
                      : permission_for(inventory, rule->rule, &view->n_ip_permissions,
                                       &view->ip_permissions));
    }
    SHOW_TAGS(view, group);
    return view;
}

void *rule_view(struct inventory *inventory, const Vpc__Resource *resource)
{
    Ec2__SecurityGroupRule *view = VIEW(inventory, security_group_rule);
    const Network__Rule *rule = resource->rule;

    view->security_group_rule_id = resource->id;
    view->security_group_rule_arn = inventory_arn(inventory, resource->id);
    view->group_id = resource->group_id;
    view->group_owner_id = inventory->settings->account;
    view->ip_protocol = protocol_name(inventory, rule->protocol);
    view->description = description_of(resource);
    SET(view, is_egress, resource->egress);
    SET(view, from_port, rule->from_port);
    SET(view, to_port, rule->to_port);
    if (*rule->group_id) {
        view->referenced_group_info = VIEW(inventory, referenced_group);
        view->referenced_group_info->group_id = rule->group_id;
        view->referenced_group_info->user_id = inventory->settings->account;
    } else if (*rule->prefix_list_id) {
        view->prefix_list_id = rule->prefix_list_id;
    } else {
        *(block_is_ipv6(rule->cidr) ? &view->cidr_ipv6 : &view->cidr_ipv4) = rule->cidr;
    }
    SHOW_TAGS(view, resource);
    return view;
}

/* ---- ACLs */

static Ec2__NetworkAclEntry *entry_view(struct inventory *inventory, uint32_t number, bool egress,
                                        const Network__Rule *rule)
{
    Ec2__NetworkAclEntry *view = VIEW(inventory, network_acl_entry);

    SET(view, rule_number, (int32_t)number);
    SET(view, egress, egress);
    view->protocol = inventory_text(inventory, "%d", rule->protocol);
    view->rule_action = UNCONST(rule->deny ? "deny" : "allow");
    *(block_is_ipv6(rule->cidr) ? &view->ipv6_cidr_block : &view->cidr_block) = rule->cidr;
    if (protocol_has_ports(rule->protocol)) {
        view->port_range = VIEW(inventory, port_range);
        SET(view->port_range, from, rule->from_port);
        SET(view->port_range, to, rule->to_port);
    } else if (protocol_has_types(rule->protocol)) {
        view->icmp_type_code = VIEW(inventory, icmp_type_code);
        SET(view->icmp_type_code, type, rule->from_port);
        SET(view->icmp_type_code, code, rule->to_port);
    }
    return view;
}

static Ec2__NetworkAclEntry *catch_all_view(struct inventory *inventory, uint32_t number,
                                            bool egress, const char *all)
{
    Network__Rule *rule = rule_for_all(inventory, all);

    rule->deny = true;
    return entry_view(inventory, number, egress, rule);
}

static void show_entries(struct inventory *inventory, const Vpc__Resource *acl, bool egress,
                         Ec2__NetworkAcl *view)
{
    for (size_t i = 0; i < acl->n_entries; i++) {
        const Vpc__Entry *entry = acl->entries[i];

        if (entry->egress == egress)
            APPEND(inventory, view, entry_set,
                   entry_view(inventory, entry->number, egress, entry->rule));
    }
    APPEND(inventory, view, entry_set,
           catch_all_view(inventory, ENTRY_CATCH_ALL_IPV4, egress, ALL_IPV4));
    if (*inventory_find(inventory, acl->vpc_id)->ipv6_cidr)
        APPEND(inventory, view, entry_set,
               catch_all_view(inventory, ENTRY_CATCH_ALL_IPV6, egress, ALL_IPV6));
}

void *acl_view(struct inventory *inventory, const Vpc__Resource *acl)
{
    Ec2__NetworkAcl *view = VIEW(inventory, network_acl);

    view->network_acl_id = acl->id;
    view->vpc_id = acl->vpc_id;
    view->owner_id = inventory->settings->account;
    SET(view, default_, same(inventory_find(inventory, acl->vpc_id)->acl_id, acl->id));
    show_entries(inventory, acl, true, view);
    show_entries(inventory, acl, false, view);
    inventory_each (subnet, inventory, KIND_SUBNET) {
        Ec2__NetworkAclAssociation *association;

        if (!same(subnet->acl_id, acl->id))
            continue;
        association = VIEW(inventory, network_acl_association);
        association->network_acl_association_id = subnet->acl_association_id;
        association->network_acl_id = acl->id;
        association->subnet_id = subnet->id;
        APPEND(inventory, view, association_set, association);
    }
    SHOW_TAGS(view, acl);
    return view;
}
