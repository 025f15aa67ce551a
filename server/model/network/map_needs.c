#include "server/model/network/map_needs.h"

#include <string.h>

#include "server/model/network/map_merge.h"
#include "server/model/network/subnet_set.h"
#include "server/model/task/task_network.h"

enum { VPC_PREFIX_BITS = 10 };

const Network__Attachment default_attachment = {
    PROTOBUF_C_MESSAGE_INIT(&network__attachment__descriptor), .vpc_id = VPC_ID, .subnet_id = ""};

/* ---- the layout */

static bool allows_everything(Network__Rule *const *rules, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (rules[i]->protocol == -1 && !strcmp(rules[i]->cidr, "0.0.0.0/0"))
            return true;
    return false;
}

bool layout_is_open(const Network__Layout *layout)
{
    const Network__Group *group = layout_group(layout, DEFAULT_GROUP_ID);

    for (size_t i = 0; i < layout->n_subnets; i++) {
        const Network__Subnet *subnet = layout->subnets[i];

        if (vpc_id_is_user_created(subnet->id) || subnet->acl || *subnet->ipv6_cidr)
            return false;
    }
    return !layout->default_subnet->acl && layout->n_groups == 1 && group &&
           allows_everything(group->ingress, group->n_ingress) &&
           allows_everything(group->egress, group->n_egress);
}

struct machine_groups machine_groups_of(const Network__Layout *layout, const Network__Peer *own)
{
    return own && own->n_group_ids > 0
               ? (struct machine_groups){own->group_ids, own->n_group_ids}
               : (struct machine_groups){layout->machine_group_ids, layout->n_machine_group_ids};
}

static bool has_vpcs(const Network__Layout *layout)
{
    for (size_t i = 0; i < layout->n_subnets; i++)
        if (vpc_id_is_user_created(layout->subnets[i]->vpc_id))
            return true;
    return false;
}

bool map_isolates_inbound(const Network__Map *map)
{
    return map->version && map->version->scope && has_vpcs(map->layout);
}

/* ---- blocks */

struct cidr cidr_of_all_tasks(bool is_ipv6)
{
    return cidr_of_tasks(worker_subnet_at(0), VPC_PREFIX_BITS, is_ipv6);
}

/* The subnet without an id stands for the zones' subnets, and has all addresses of the default
 * VPC. */
bool block_covers_subnet(const char *vpc_id, const struct cidr *block,
                         const Network__Subnet *subnet)
{
    const char *text = block->is_ipv6 ? subnet->ipv6_cidr : subnet->cidr;
    struct cidr own;

    return !strcmp(subnet->vpc_id, vpc_id) &&
           cidr_parse(*subnet->id ? text : VPC_ADDRESSES, &own) && cidr_covers(block, &own);
}

static void add_block(const Network__Layout *layout, const char *vpc_id, const struct cidr *block,
                      Network__Scope *out)
{
    for (size_t i = 0; i < layout->n_subnets; i++)
        if (block_covers_subnet(vpc_id, block, layout->subnets[i]))
            map_scope_add(out, map_key(layout->subnets[i]->id));
    if (block_covers_subnet(vpc_id, block, layout->default_subnet))
        map_scope_add(out, map_key(VPC_ID));
}

bool map_has_block(const Network__Map *map, const char *vpc_id, const struct cidr *block)
{
    scope(map_scope_free) Network__Scope *needed = map_scope_new();

    add_block(map->layout, vpc_id, block, needed);
    return !map->version || map_scope_covers(map->version->scope, needed);
}

/* ---- rules */

struct needs {
    const Network__Layout *layout;
    Network__Scope *out;
    Network__Scope *visited; /* The groups and subnets whose rules have been added. */
    bool has_vpcs;           /* Users have created subnets in VPCs of their own. */
};

static bool is_first_visit(struct needs *needs, const char *id)
{
    size_t before = needs->visited->n_keys;

    map_scope_add(needs->visited, map_key(id));
    return needs->visited->n_keys > before;
}

/* Return whether a rule matches tasks by their real addresses, and so whatever their VPC. */
static bool add_rules(struct needs *needs, const char *vpc_id, Network__Rule *const *rules,
                      size_t count)
{
    bool matches_addresses = false;
    struct cidr block;

    for (size_t i = 0; i < count; i++) {
        if (*rules[i]->group_id) {
            map_scope_add(needs->out, map_key(rules[i]->group_id));
        } else if (cidr_parse(rules[i]->cidr, &block)) {
            const struct cidr all = cidr_of_all_tasks(block.is_ipv6);

            matches_addresses |= cidrs_overlap(&block, &all);
            if (block.prefix > 0)
                add_block(needs->layout, vpc_id, &block, needs->out);
        }
    }
    return matches_addresses;
}

/* Unlike machines, tasks exchange packets only with the tasks of their VPC. */
static void add_groups(struct needs *needs, char *const *ids, size_t count, bool is_task)
{
    for (size_t i = 0; i < (count ? count : 1); i++) {
        const char *id = count ? resolve_group_id(ids[i]) : DEFAULT_GROUP_ID;
        const Network__Group *group =
            is_first_visit(needs, id) ? layout_group(needs->layout, id) : NULL;
        bool admits_any;

        if (!group)
            continue;
        admits_any = add_rules(needs, group->vpc_id, group->ingress, group->n_ingress);
        add_rules(needs, group->vpc_id, group->egress, group->n_egress);
        if (is_task && admits_any && needs->has_vpcs)
            map_scope_add(needs->out, map_key(group->vpc_id));
    }
}

static void add_task(struct needs *needs, const Network__Attachment *attachment)
{
    const Network__Subnet *subnet = layout_subnet(needs->layout, attachment);

    add_groups(needs, attachment->group_ids, attachment->n_group_ids, true);
    if (!subnet || !subnet->acl || !is_first_visit(needs, attachment->subnet_id))
        return;
    map_scope_add(needs->out, map_key(attachment->subnet_id));
    add_rules(needs, subnet->vpc_id, subnet->acl->ingress, subnet->acl->n_ingress);
    add_rules(needs, subnet->vpc_id, subnet->acl->egress, subnet->acl->n_egress);
}

static void add_machine(struct needs *needs, const Network__Peer *own, bool has_tasks)
{
    const struct machine_groups groups = machine_groups_of(needs->layout, own);

    if (groups.count > 0 && (has_tasks || own->n_group_ids > 0))
        add_groups(needs, groups.ids, groups.count, false);
    for (size_t i = 0; i < needs->layout->n_nodes; i++) {
        const Network__Node *node = needs->layout->nodes[i];

        for (size_t j = 0; node->worker_seq == own->seq && j < node->n_listeners; j++)
            if (listener_is_guarded(node->listeners[j]))
                add_groups(needs, node->attachment->group_ids, node->attachment->n_group_ids,
                           false);
    }
}

/* Tasks come before the machine, because they need more of a group that both are in. */
Network__Scope *map_needs(const Network__Map *map, const struct map_subjects *subjects)
{
    scope(map_scope_free) Network__Scope *visited = map_scope_new();
    struct needs needs = {map->layout, map_scope_new(), visited, has_vpcs(map->layout)};
    bool has_machine_tasks = false;

    if (layout_is_open(map->layout))
        return needs.out;
    for (size_t i = 0; i < subjects->count; i++)
        if (subjects->attachments[i])
            add_task(&needs, subjects->attachments[i]);
        else
            has_machine_tasks = true;
    if (has_machine_tasks && needs.has_vpcs)
        map_scope_add(needs.out, map_key(VPC_ID));
    if (subjects->own)
        add_machine(&needs, subjects->own, has_machine_tasks);
    return needs.out;
}

bool map_serves(const Network__Map *map, const Network__Attachment *attachment)
{
    const struct map_subjects task = {.attachments = &attachment, .count = 1};
    scope(map_scope_free) Network__Scope *needed = map_needs(map, &task);

    return map_scope_covers(map->version->scope, needed);
}
