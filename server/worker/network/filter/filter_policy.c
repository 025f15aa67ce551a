/*
 * The policy chains. A group's chain accepts or returns; the chains of an ACL and of a subnet drop
 * or return. Tasks with equal attachments share a chain that checks, in this order: the ACL,
 * established connections, the subnet, the groups.
 */
#include <netinet/in.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/model/network/map_merge.h"
#include "server/model/task/task_network.h"
#include "server/worker/network/filter/filter_draft.h"
#include "server/worker/network/routes/route_plan.h"

enum {
    PORT_LAST = 65535,
    BYTE_LAST = 255,
    MAX_PREFIX = 128,
};

/* The traffic that a chain applies to. */
struct side {
    enum direction direction;
    /* Traffic through a public address matches only the addresses of CIDR blocks. */
    bool is_public;
};

static const char *suffix_of(struct side side)
{
    return side.direction == EGRESS ? "out" : side.is_public ? "public" : "in";
}

static void add_chain(struct draft *draft, const struct name *name, struct buffer *rules)
{
    ruleset_add_chain(draft->ruleset, FAMILY_INET, name->text, "", buffer_text(rules));
}

static void match_block(const struct cidr *block, enum direction direction, const char *rest,
                        struct buffer *out)
{
    char text[CIDR_TEXT_BYTES];

    if (block->prefix == 0)
        buffer_append_format(out, "meta nfproto %s %s\n", block->is_ipv6 ? "ipv6" : "ipv4", rest);
    else
        buffer_append_format(out, "%s %s %s %s\n", block->is_ipv6 ? "ip6" : "ip",
                             other_side(direction), cidr_print(block, text), rest);
}

static void match_both_families(struct draft *draft, const struct members *members,
                                enum direction direction, const char *rest, struct buffer *out)
{
    members_match(draft, members, direction, false, rest, out);
    members_match(draft, members, direction, true, rest, out);
}

/* ---- one rule of a group or an ACL */

static bool write_ports(const Network__Rule *rule, struct buffer *out)
{
    int32_t first = rule->from_port < 0 ? 0 : rule->from_port;
    int32_t last = rule->to_port < 0 || rule->to_port > PORT_LAST ? PORT_LAST : rule->to_port;

    if (first == last)
        buffer_append_format(out, "th dport %d ", first);
    else if (first > 0 || last < PORT_LAST)
        buffer_append_format(out, "th dport %d-%d ", first, last);
    return first <= last;
}

static bool write_icmp(const Network__Rule *rule, bool is_ipv6, struct buffer *out)
{
    const char *header = is_ipv6 ? "icmpv6" : "icmp";

    if (rule->from_port >= 0)
        buffer_append_format(out, "%s type %d ", header, rule->from_port);
    if (rule->to_port >= 0)
        buffer_append_format(out, "%s code %d ", header, rule->to_port);
    return rule->protocol == (is_ipv6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP) &&
           rule->from_port <= BYTE_LAST && rule->to_port <= BYTE_LAST;
}

/* Append a rule's protocol and port match. Return false if no packet of this family can match. */
static bool write_service(const Network__Rule *rule, bool is_ipv6, struct buffer *out)
{
    if (rule->protocol == -1)
        return true;
    buffer_append_format(out, "meta l4proto %d ", rule->protocol);
    if (rule->protocol == IPPROTO_TCP || rule->protocol == IPPROTO_UDP)
        return write_ports(rule, out);
    if (rule->protocol == IPPROTO_ICMP || rule->protocol == IPPROTO_ICMPV6)
        return write_icmp(rule, is_ipv6, out);
    return rule->protocol >= 0 && rule->protocol <= BYTE_LAST;
}

/* A rule, with its context and verdict. */
struct clause {
    const Network__Rule *rule;
    const char *vpc_id;
    struct side side;
    const char *verdict;
};

static void write_for_family(struct draft *draft, const struct clause *clause, bool is_ipv6,
                             struct buffer *out)
{
    const Network__Rule *rule = clause->rule;
    scope(buffer_fini) struct buffer rest = {0};
    struct cidr block;
    struct members members = {.kind = OF_GROUP, .id = rule->group_id};

    if (!write_service(rule, is_ipv6, &rest))
        return;
    buffer_append_text(&rest, clause->verdict);
    if (!*rule->group_id) {
        if (!cidr_parse(rule->cidr, &block) || block.is_ipv6 != is_ipv6)
            return;
        match_block(&block, clause->side.direction, buffer_text(&rest), out);
        if (block.prefix == 0 || !block_has_subnets(draft->layout, clause->vpc_id, &block))
            return;
        members = (struct members){OF_BLOCK, clause->vpc_id, &block};
        /* Until the map has the tasks that a rule denies, it denies all tasks. */
        if (rule->deny && !map_has_block(draft->input->map, clause->vpc_id, &block)) {
            const struct cidr all = cidr_of_all_tasks(is_ipv6);

            match_block(&all, clause->side.direction, buffer_text(&rest), out);
        }
    }
    if (!clause->side.is_public)
        members_match(draft, &members, clause->side.direction, is_ipv6, buffer_text(&rest), out);
}

static void write_clause(struct draft *draft, const struct clause *clause, struct buffer *out)
{
    write_for_family(draft, clause, false, out);
    write_for_family(draft, clause, true, out);
}

/* ---- groups */

static struct name group_chain(struct draft *draft, const Network__Group *group, struct side side)
{
    const struct name name = name_of(group->id, suffix_of(side));
    Network__Rule *const *list = side.direction == INGRESS ? group->ingress : group->egress;
    size_t count = side.direction == INGRESS ? group->n_ingress : group->n_egress;
    scope(buffer_fini) struct buffer rules = {0};

    if (ruleset_has_chain(draft->ruleset, name.text))
        return name;
    for (size_t i = 0; i < count; i++)
        write_clause(draft, &(struct clause){list[i], group->vpc_id, side, "accept"}, &rules);
    add_chain(draft, &name, &rules);
    return name;
}

/* Append the end of a chain, which drops whatever none of the groups accepts. A group that is
 * missing from the layout accepts nothing. */
static void write_groups(struct draft *draft, char *const *ids, size_t count, struct side side,
                         struct buffer *out)
{
    for (size_t i = 0; i < (count ? count : 1); i++) {
        const Network__Group *group =
            layout_group(draft->layout, count ? resolve_group_id(ids[i]) : DEFAULT_GROUP_ID);

        if (group)
            buffer_append_format(out, "jump %s\n", group_chain(draft, group, side).text);
    }
    buffer_append_text(out, "drop\n");
}

static struct name name_by_groups(const char *kind, const char *key_prefix, char *const *ids,
                                  size_t count, struct side side)
{
    scope(buffer_fini) struct buffer key = {0};

    buffer_append_text(&key, key_prefix);
    for (size_t i = 0; i < count; i++)
        buffer_append_format(&key, " %s", ids[i]);
    return name_of(name_by_hash(kind, buffer_text(&key)).text, suffix_of(side));
}

static struct name chain_of_groups(struct draft *draft, char *const *group_ids, size_t count,
                                   struct side side)
{
    const struct name name = name_by_groups("groups", "", group_ids, count, side);
    scope(buffer_fini) struct buffer rules = {0};

    if (ruleset_has_chain(draft->ruleset, name.text))
        return name;
    buffer_append_text(&rules, "jump " FILTER_ONGOING "\n");
    write_groups(draft, group_ids, count, side, &rules);
    add_chain(draft, &name, &rules);
    return name;
}

struct name groups_chain(struct draft *draft, char *const *group_ids, size_t count,
                         enum direction direction)
{
    return chain_of_groups(draft, group_ids, count, (struct side){.direction = direction});
}

struct name groups_public_chain(struct draft *draft, char *const *group_ids, size_t count)
{
    return chain_of_groups(draft, group_ids, count, (struct side){INGRESS, true});
}

/* ---- ACLs */

/* As in AWS, traffic within a subnet is not subject to its ACL. */
static struct name acl_chain(struct draft *draft, const Network__Attachment *attachment,
                             const Network__Subnet *subnet, enum direction direction)
{
    const struct name name =
        name_of(attachment->subnet_id, direction == INGRESS ? "acl-in" : "acl-out");
    const struct members neighbours = {.kind = OF_SUBNET, .id = attachment->subnet_id};
    Network__Rule *const *list = direction == INGRESS ? subnet->acl->ingress : subnet->acl->egress;
    size_t count = direction == INGRESS ? subnet->acl->n_ingress : subnet->acl->n_egress;
    struct clause clause = {.vpc_id = subnet->vpc_id, .side = {.direction = direction}};
    scope(buffer_fini) struct buffer rules = {0};

    if (ruleset_has_chain(draft->ruleset, name.text))
        return name;
    match_both_families(draft, &neighbours, direction, "return", &rules);
    for (size_t i = 0; i < count; i++) {
        clause.rule = list[i];
        clause.verdict = list[i]->deny ? "drop" : "return";
        write_clause(draft, &clause, &rules);
    }
    buffer_append_text(&rules, "drop\n");
    add_chain(draft, &name, &rules);
    return name;
}

/* ---- isolation of VPCs */

static void subnets_of_peers(const Network__Map *map, struct subnet_set *out)
{
    *out = (struct subnet_set){0};
    for (size_t i = 0; i < map->n_peers; i++)
        subnet_set_add(out, map->peers[i]->host->subnet);
}

/* The worker's own tasks are checked as callers. Hosts on the machines' segments are not tasks, and
 * outside hosts may also use the IPv4 subnets that no worker has. */
struct name isolation_chain(struct draft *draft)
{
    const struct name name = {"from-other-vpcs"};
    scope(buffer_fini) struct buffer rules = {0};
    struct subnet_set exempt, peers;

    if (ruleset_has_chain(draft->ruleset, name.text))
        return name;
    subnets_of_machines(draft->input->map, &exempt);
    subnet_set_add(&exempt, draft->input->bridge->subnet);
    buffer_append_text(&rules, "ct state established,related return\nct status dnat return\n");
    subnets_match(draft, "exempt", &exempt, INGRESS, "return", &rules);
    match_both_families(draft, &(struct members){.kind = OF_MACHINES}, INGRESS, "return", &rules);
    match_both_families(draft, &(struct members){.kind = OF_VPC, .id = VPC_ID}, INGRESS, "return",
                        &rules);
    subnets_of_peers(draft->input->map, &peers);
    subnets_match(draft, "peers", &peers, INGRESS, "drop", &rules);
    /* These are tasks even if the map does not have their worker yet. */
    buffer_append_text(&rules, "iifname \"cais*\" ip saddr " VPC_ADDRESSES " drop\n"
                               "ip6 saddr " VPC_IPV6_ADDRESSES " drop\n");
    add_chain(draft, &name, &rules);
    return name;
}

/* Let packets pass to the other workers that check the caller's VPC themselves. They can do that
 * only if isolation_chain() takes this worker's subnet for one of tasks. */
static void write_isolating_peers(struct draft *draft, struct buffer *out)
{
    const Network__Map *map = draft->input->map;
    struct subnet_set subnets = {0}, excluded, peers;
    const uint32_t own = draft->input->bridge->subnet;

    subnets_of_machines(map, &excluded);
    subnets_of_peers(map, &peers);
    if (subnet_set_has(&excluded, own) || !subnet_set_has(&peers, own))
        return;
    subnet_set_add(&excluded, own);
    for (size_t i = 0; i < map->n_peers; i++) {
        const Network__Host *host = map->peers[i]->host;

        if (host->isolation == NETWORK__ISOLATION__ISOLATION_INBOUND &&
            !subnet_set_has(&excluded, host->subnet))
            subnet_set_add(&subnets, host->subnet);
    }
    subnets_match(draft, "isolating", &subnets, EGRESS, "return", out);
}

/* ---- user-created subnets */

/* Within the cluster, all machines and the tasks of the same VPC are reachable. For the default
 * VPC, this is enforced by the tasks of the other VPCs or by isolation_chain(). The VPC's set has
 * only the tasks in the map's scope, which include all that the groups can admit. */
static void write_cluster(struct draft *draft, const Network__Subnet *subnet,
                          enum direction direction, struct buffer *out)
{
    const struct members machines = {.kind = OF_MACHINES};
    const struct members vpc = {.kind = OF_VPC, .id = subnet->vpc_id};
    bool is_custom = vpc_id_is_user_created(subnet->vpc_id);

    match_both_families(draft, &machines, direction, "return", out);
    if (is_custom)
        match_both_families(draft, &vpc, direction, "return", out);
    if (is_custom && direction == EGRESS && map_isolates_inbound(draft->input->map))
        write_isolating_peers(draft, out);
    buffer_append_format(out,
                         "ip %1$s " VPC_ADDRESSES " %2$s\n"
                         "ip6 %1$s " VPC_IPV6_ADDRESSES " %2$s\n",
                         other_side(direction), is_custom ? "drop" : "return");
}

/* The longest prefix comes first. */
static void write_routes(const Network__Subnet *subnet, struct side side, struct buffer *out)
{
    struct cidr *blocks = mem_new_array(struct cidr, subnet->n_routes);

    for (size_t i = 0; i < subnet->n_routes; i++)
        if (!cidr_parse(subnet->routes[i]->cidr, &blocks[i]))
            blocks[i].prefix = MAX_PREFIX + 1;
    for (int prefix = MAX_PREFIX; prefix >= 0; prefix--) {
        for (size_t i = 0; i < subnet->n_routes; i++) {
            const Network__Route *route = subnet->routes[i];
            bool is_routed =
                (route->internet && side.is_public) || (route->nat && side.direction == EGRESS);

            if (blocks[i].prefix == prefix)
                match_block(&blocks[i], side.direction, is_routed ? "return" : "drop", out);
        }
    }
    free(blocks);
}

/* For EGRESS, `is_public` means that the task has a public address. */
static struct name subnet_chain(struct draft *draft, const Network__Subnet *subnet,
                                struct side side)
{
    const struct name name = name_of(
        subnet->id, side.direction == EGRESS && side.is_public ? "public-out" : suffix_of(side));
    scope(buffer_fini) struct buffer rules = {0};

    if (ruleset_has_chain(draft->ruleset, name.text))
        return name;
    if (side.direction == EGRESS || !side.is_public)
        write_cluster(draft, subnet, side.direction, &rules);
    if (side.direction == EGRESS || side.is_public)
        write_routes(subnet, side, &rules);
    buffer_append_text(&rules, "drop\n");
    add_chain(draft, &name, &rules);
    return name;
}

/* ---- tasks */

static struct name tasks_name(const Network__Attachment *attachment, struct side side)
{
    scope(text_free) char *key_prefix =
        mem_format("%s %d", attachment->subnet_id, attachment->public_address);

    return name_by_groups("tasks", key_prefix, attachment->group_ids, attachment->n_group_ids,
                          side);
}

/* Append the rules that decide on a new connection. */
static void write_admission(struct draft *draft, const Network__Attachment *attachment,
                            const Network__Subnet *subnet, struct side side, struct buffer *out)
{
    const struct side subnet_side = {
        side.direction, side.direction == EGRESS ? attachment->public_address : side.is_public};

    if (vpc_id_is_user_created(subnet->id))
        buffer_append_format(out, "jump %s\n", subnet_chain(draft, subnet, subnet_side).text);
    write_groups(draft, attachment->group_ids, attachment->n_group_ids, side, out);
}

static struct name public_chain(struct draft *draft, const Network__Attachment *attachment,
                                const Network__Subnet *subnet)
{
    const struct side side = {INGRESS, true};
    const struct name name = tasks_name(attachment, side);
    scope(buffer_fini) struct buffer rules = {0};

    write_admission(draft, attachment, subnet, side, &rules);
    add_chain(draft, &name, &rules);
    return name;
}

static void write_tasks(struct draft *draft, const Network__Attachment *attachment,
                        const Network__Subnet *subnet, struct side side, struct buffer *out)
{
    if (subnet->acl)
        buffer_append_format(out, "jump %s\n",
                             acl_chain(draft, attachment, subnet, side.direction).text);
    buffer_append_text(out, "jump " FILTER_ONGOING "\n");
    if (side.direction == INGRESS && attachment->public_address)
        buffer_append_format(out, "ct status dnat goto %s\n",
                             public_chain(draft, attachment, subnet).text);
    if (side.direction == INGRESS && !vpc_id_is_user_created(subnet->vpc_id) &&
        map_isolates_inbound(draft->input->map))
        buffer_append_format(out, "jump %s\n", isolation_chain(draft).text);
    write_admission(draft, attachment, subnet, side, out);
}

struct name tasks_chain(struct draft *draft, const Network__Attachment *attachment,
                        enum direction direction)
{
    const struct side side = {.direction = direction};
    const struct name name = tasks_name(attachment, side);
    const Network__Subnet *subnet = layout_subnet(draft->layout, attachment);
    scope(buffer_fini) struct buffer rules = {0};

    if (ruleset_has_chain(draft->ruleset, name.text))
        return name;
    if (subnet)
        write_tasks(draft, attachment, subnet, side, &rules);
    else
        buffer_append_text(&rules, "drop\n");
    add_chain(draft, &name, &rules);
    return name;
}
