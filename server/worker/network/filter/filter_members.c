/* Finds the addresses of the tasks and machines that a rule refers to. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/model/network/map_merge.h"
#include "server/model/task/task_network.h"
#include "server/worker/network/filter/filter_draft.h"

enum {
    MAX_ID_CHARS = 64,
};

/* ---- names */

struct name name_by_hash(const char *kind, const char *text)
{
    struct name name;

    snprintf(name.text, sizeof name.text, "%s-%016" PRIx64, kind, map_key(text));
    return name;
}

struct name name_of(const char *id, const char *suffix)
{
    size_t len = strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789-");
    bool is_plain = *id >= 'a' && !id[len] && len <= MAX_ID_CHARS;
    struct name hashed = name_by_hash("id", id), name;

    snprintf(name.text, sizeof name.text, "%.*s-%s", MAX_ID_CHARS, is_plain ? id : hashed.text,
             suffix);
    return name;
}

static struct name set_name(const struct members *members, bool is_ipv6)
{
    const char *suffix = is_ipv6 ? "ipv6" : "ipv4";
    char block[CIDR_TEXT_BYTES];
    scope(text_free) char *key = NULL;

    if (members->kind != OF_BLOCK)
        return name_of(members->kind == OF_MACHINES ? "machines" : members->id, suffix);
    key = mem_format("%s %s", members->id, cidr_print(members->block, block));
    return name_by_hash("block", key);
}

/* ---- membership */

static bool has_group(char *const *ids, size_t count, const char *id)
{
    for (size_t i = 0; i < count; i++)
        if (!strcmp(resolve_group_id(ids[i]), id))
            return true;
    return count == 0 && !strcmp(id, DEFAULT_GROUP_ID);
}

bool block_has_subnets(const Network__Layout *layout, const char *vpc_id, const struct cidr *block)
{
    for (size_t i = 0; i < layout->n_subnets; i++)
        if (block_covers_subnet(vpc_id, block, layout->subnets[i]))
            return true;
    return block_covers_subnet(vpc_id, block, layout->default_subnet);
}

static bool has_attachment(const struct draft *draft, const struct members *members,
                           const Network__Attachment *attachment)
{
    const Network__Subnet *subnet;

    switch (members->kind) {
    case OF_GROUP:
        return has_group(attachment->group_ids, attachment->n_group_ids, members->id);
    case OF_SUBNET:
        return !strcmp(attachment->subnet_id, members->id);
    case OF_VPC:
        return !strcmp(attachment->vpc_id, members->id);
    case OF_BLOCK:
        subnet = layout_subnet(draft->layout, attachment);
        return subnet && block_covers_subnet(members->id, members->block, subnet);
    case OF_MACHINES:
        break;
    }
    return false;
}

static bool has_node(const struct draft *draft, const struct members *members,
                     const Network__Node *node)
{
    return members->kind == OF_MACHINES || has_attachment(draft, members, node->attachment);
}

static bool has_worker(const struct members *members, const Network__Peer *peer)
{
    return members->kind == OF_MACHINES ||
           (members->kind == OF_GROUP &&
            has_group(peer->group_ids, peer->n_group_ids, members->id));
}

static bool has_node_at(const struct draft *draft, const struct members *members,
                        const Network__Peer *peer)
{
    const Network__Layout *layout = draft->layout;

    for (size_t i = 0; i < layout->n_nodes; i++)
        if (layout->nodes[i]->worker_seq == peer->seq && has_node(draft, members, layout->nodes[i]))
            return true;
    return false;
}

/* This machine is a member if one of its workers is. */
static bool has_this_machine(const struct draft *draft, const struct members *members)
{
    for (size_t i = 0; i < draft->local_peer_count; i++)
        if (has_worker(members, draft->local_peers[i]) ||
            has_node_at(draft, members, draft->local_peers[i]))
            return true;
    return members->kind == OF_MACHINES;
}

/* ---- members' addresses */

/* For its own subnet, a worker's records are more accurate and more recent than the map. */
static bool is_own(const struct filter_bridge *bridge, uint32_t address)
{
    return bridge && (address ^ bridge->subnet) >> (32 - bridge->prefix) == 0;
}

static void add_remote_tasks(const struct draft *draft, const struct members *members,
                             Supervise__FilterSet *set)
{
    const Network__Map *map = draft->input->map;

    for (size_t i = 0; i < map->n_cohorts; i++) {
        const Network__Cohort *cohort = map->cohorts[i];

        if ((set->ipv6 && !cohort->attachment->ipv6) ||
            !has_attachment(draft, members, cohort->attachment))
            continue;
        for (size_t j = 0; j < cohort->n_addresses; j++)
            if (!is_own(draft->input->bridge, cohort->addresses[j]))
                filter_set_add_address(set, cohort->addresses[j]);
    }
}

static void add_own_tasks(const struct draft *draft, const struct members *members,
                          Supervise__FilterSet *set)
{
    bool has_containers = has_this_machine(draft, members);

    for (size_t i = 0; i < draft->endpoint_count; i++) {
        const struct endpoint *endpoint = &draft->endpoints[i];

        if (set->ipv6 && !endpoint->has_ipv6)
            continue;
        if (endpoint->attachment ? has_attachment(draft, members, endpoint->attachment)
                                 : has_containers)
            filter_set_add_address(set, endpoint->address);
    }
}

static void add_ipv4(const char *text, Supervise__FilterSet *set)
{
    uint32_t address;

    if (!set->ipv6 && ipv4_parse(text, &address) && address != 0)
        filter_set_add_address(set, address);
}

static void add_machine(const Network__Peer *peer, Supervise__FilterSet *set)
{
    if (peer->host->subnet)
        filter_set_add_address(set, peer->host->subnet + 1);
    add_ipv4(peer->address, set);
}

static int compare_peer(const void *seq, const void *peer)
{
    uint64_t wanted = *(const uint64_t *)seq, actual = (*(Network__Peer *const *)peer)->seq;

    return (wanted > actual) - (wanted < actual);
}

/* A listener may have a different address than its worker. */
static void add_node(const Network__Map *map, const Network__Node *node, Supervise__FilterSet *set)
{
    Network__Peer **peer = map->n_peers ? bsearch(&node->worker_seq, map->peers, map->n_peers,
                                                  sizeof *peer, compare_peer)
                                        : NULL;

    if (peer)
        add_machine(*peer, set);
    for (size_t i = 0; i < node->n_listeners; i++)
        add_ipv4(node->listeners[i]->address, set);
}

static void add_machines(const struct draft *draft, const struct members *members,
                         Supervise__FilterSet *set)
{
    const Network__Map *map = draft->input->map;

    for (size_t i = 0; i < map->n_peers; i++)
        if (has_worker(members, map->peers[i]))
            add_machine(map->peers[i], set);
    for (size_t i = 0; i < draft->layout->n_nodes; i++)
        if (has_node(draft, members, draft->layout->nodes[i]))
            add_node(map, draft->layout->nodes[i], set);
}

static void add_set(struct draft *draft, const struct members *members, bool is_ipv6,
                    const char *name)
{
    Supervise__FilterSet *set = ruleset_add_set(draft->ruleset, FAMILY_INET, name,
                                                is_ipv6 ? "type ipv6_addr" : "type ipv4_addr");

    set->ipv6 = is_ipv6;
    add_remote_tasks(draft, members, set);
    add_own_tasks(draft, members, set);
    add_machines(draft, members, set);
}

/* ---- rules */

const char *other_side(enum direction direction)
{
    return direction == INGRESS ? "saddr" : "daddr";
}

void members_match(struct draft *draft, const struct members *members, enum direction direction,
                   bool is_ipv6, const char *rest, struct buffer *out)
{
    const struct name name = set_name(members, is_ipv6);

    if (!ruleset_set(draft->ruleset, name.text))
        add_set(draft, members, is_ipv6, name.text);
    buffer_append_format(out, "%s %s @%s %s\n", is_ipv6 ? "ip6" : "ip", other_side(direction),
                         name.text, rest);
    if (direction == INGRESS && has_this_machine(draft, members))
        buffer_append_format(out, "meta nfproto %s " IS_HERE " %s\n", is_ipv6 ? "ipv6" : "ipv4",
                             rest);
}

void subnets_match(struct draft *draft, const char *name, const struct subnet_set *subnets,
                   enum direction direction, const char *rest, struct buffer *out)
{
    for (int is_ipv6 = 0; is_ipv6 < 2; is_ipv6++) {
        const struct name full = name_of(name, is_ipv6 ? "ipv6" : "ipv4");
        Supervise__FilterSet *set;

        buffer_append_format(
            out, "%s %s & %s @%s %s\n", is_ipv6 ? "ip6" : "ip", other_side(direction),
            is_ipv6 ? "ffff:ffff:ffff:ffff:ffff:ffff:ffff:fc00" : "255.255.252.0", full.text, rest);
        if (ruleset_set(draft->ruleset, full.text))
            continue;
        set = ruleset_add_set(draft->ruleset, FAMILY_INET, full.text,
                              is_ipv6 ? "type ipv6_addr" : "type ipv4_addr");
        set->ipv6 = is_ipv6;
        for (unsigned i = 0; i < WORKER_SUBNETS; i++)
            if (subnets->has[i])
                filter_set_add_address(set, worker_subnet_at(i));
    }
}
