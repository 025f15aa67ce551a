/*
 * The base chains, which dispatch each packet to its policy chain (filter_policy.c). Connection
 * tracking runs at priority -200, and destinations are translated at -100.
 */
#include "server/worker/network/filter/filter_rules.h"

#include <netinet/in.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/network/map_merge.h"
#include "server/model/task/task_network.h"
#include "server/worker/network/filter/filter_draft.h"
#include "server/worker/network/filter/filter_listeners.h"

#define IS_DISCOVERY "icmpv6 type 135-136 ip6 hoplimit 255"
#define CLOSING      "closing"
#define KNOWN        "known-addresses"

/* ---- the layout */

const char *layout_find_missing(const Network__Layout *layout,
                                const Network__Attachment *attachment)
{
    if (!layout_subnet(layout, attachment))
        return attachment->subnet_id;
    for (size_t i = 0; i < attachment->n_group_ids; i++)
        if (!layout_group(layout, resolve_group_id(attachment->group_ids[i])))
            return attachment->group_ids[i];
    return NULL;
}

/* ---- local workers and endpoints */

static bool is_local(const struct filter_input *input, const Network__Peer *peer)
{
    uint32_t address;

    if (peer == input->own)
        return true;
    if (!ipv4_parse(peer->address, &address))
        return false;
    for (size_t i = 0; i < input->address_count; i++)
        if (input->addresses[i] == address)
            return true;
    return address >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
}

static void find_local_peers(struct draft *draft)
{
    const Network__Map *map = draft->input->map;

    draft->local_peers = mem_new_array(const Network__Peer *, map->n_peers);
    for (size_t i = 0; i < map->n_peers; i++)
        if (is_local(draft->input, map->peers[i]))
            draft->local_peers[draft->local_peer_count++] = map->peers[i];
}

static void add_endpoint(struct draft *draft, const Supervise__ContainerNetwork *container,
                         const Network__Attachment *attachment)
{
    struct endpoint endpoint = {
        .has_ipv6 = *container->interface->ipv6_address,
        .mac = container->interface->mac,
        .port = container->port,
        .attachment = attachment,
    };

    if (!*endpoint.port || !ipv4_parse(container->interface->address, &endpoint.address))
        return;
    draft->endpoints = mem_resize(draft->endpoints, draft->endpoint_count + 1, sizeof endpoint);
    draft->endpoints[draft->endpoint_count++] = endpoint;
}

static void find_endpoints(struct draft *draft, const Supervise__Network *network)
{
    bool is_shared = network->mode == ECS__NETWORK_MODE__VALUE__awsvpc;
    const Network__Attachment *attachment =
        network->attachment ? network->attachment : &default_attachment;

    for (size_t i = 0; i < network->n_containers; i++) {
        if (!network->containers[i]->interface)
            continue;
        add_endpoint(draft, network->containers[i], is_shared ? attachment : NULL);
        if (is_shared)
            return;
    }
}

/* The bridge's addresses, formatted for nft. */
struct bridge_texts {
    char *block, *block6;
    char gateway[CIDR_TEXT_BYTES], gateway6[CIDR_TEXT_BYTES], broadcast[CIDR_TEXT_BYTES];
};

static struct bridge_texts bridge_texts_of(const struct filter_bridge *bridge)
{
    struct bridge_texts texts;
    char first[CIDR_TEXT_BYTES];

    texts.block = mem_format("%s/%d", ipv4_print(bridge->subnet, first), bridge->prefix);
    texts.block6 = mem_format("%s/%d", ipv6_of_task(bridge->subnet, first), 96 + bridge->prefix);
    ipv4_print(bridge->subnet + 1, texts.gateway);
    ipv6_of_task(bridge->subnet + 1, texts.gateway6);
    ipv4_print(bridge->subnet | UINT32_MAX >> bridge->prefix, texts.broadcast);
    return texts;
}

static void bridge_texts_free(struct bridge_texts texts)
{
    free(texts.block);
    free(texts.block6);
}
SCOPED(struct bridge_texts, bridge_texts_free);

static void add_chain(struct draft *draft, const char *name, const char *hook, struct buffer *rules)
{
    ruleset_add_chain(draft->ruleset, FAMILY_INET, name, hook, buffer_text(rules));
}

static bool worker_has_groups(const struct draft *draft)
{
    return machine_groups_of(draft->layout, draft->input->own).count > 0;
}

static struct name worker_chain(struct draft *draft, enum direction direction)
{
    const struct machine_groups groups = machine_groups_of(draft->layout, draft->input->own);

    return groups_chain(draft, groups.ids, groups.count, direction);
}

/* ---- tasks on the bridge */

static void add_task_maps(struct draft *draft, enum direction direction, const char *name,
                          const char *name6)
{
    Supervise__FilterSet *map =
        ruleset_add_set(draft->ruleset, FAMILY_INET, name, "type ipv4_addr : verdict");
    Supervise__FilterSet *map6 =
        ruleset_add_set(draft->ruleset, FAMILY_INET, name6, "type ipv6_addr : verdict");
    char text[CIDR_TEXT_BYTES];

    for (size_t i = 0; i < draft->endpoint_count; i++) {
        const struct endpoint *endpoint = &draft->endpoints[i];
        struct name chain;

        if (!endpoint->attachment)
            continue;
        chain = tasks_chain(draft, endpoint->attachment, direction);
        filter_set_add(map, "%s : goto %s", ipv4_print(endpoint->address, text), chain.text);
        if (endpoint->has_ipv6)
            filter_set_add(map6, "%s : goto %s", ipv6_of_task(endpoint->address, text), chain.text);
    }
}

static void add_containers(struct draft *draft)
{
    Supervise__FilterSet *set =
        ruleset_add_set(draft->ruleset, FAMILY_INET, "containers", "type ipv4_addr");

    for (size_t i = 0; i < draft->endpoint_count; i++)
        if (!draft->endpoints[i].attachment)
            filter_set_add_address(set, draft->endpoints[i].address);
}

/* The worker's other table (network_rules.h) decides what a task may reach at its gateway. But a
 * listener on all addresses is reachable there too, so outbound rules apply to new TCP connections.
 * The containers of one worker are not filtered from each other, as within an AWS instance. */
static void add_from_tasks(struct draft *draft, const struct bridge_texts *texts)
{
    scope(buffer_fini) struct buffer rules = {0};

    buffer_append_format(
        &rules,
        "iifname != \"%1$s\" accept\n"
        "ip saddr @containers " SET_HERE "\n"
        "ip daddr %2$s meta l4proto != tcp accept\n"
        "ip daddr %2$s tcp dport 53 accept\n"
        "ip daddr %2$s " NOT_FIRST_SYN " accept\n"
        "ip6 daddr %3$s accept\n" IS_DISCOVERY " ip6 daddr %4$s accept\n" IS_DISCOVERY
        " ip6 daddr fe80::/10 accept\n" IS_DISCOVERY " ip6 daddr ff02::/16 accept\n"
        "ip saddr vmap @senders-ipv4\n"
        "ip6 saddr vmap @senders-ipv6\n",
        draft->input->bridge->name, texts->gateway, texts->gateway6, texts->block6);
    if (worker_has_groups(draft))
        buffer_append_format(&rules, "ip saddr @containers ip daddr != @containers goto %s\n",
                             worker_chain(draft, EGRESS).text);
    add_chain(draft, "from-tasks", "prerouting priority -150", &rules);
}

/* Traffic through a published port has already been filtered there. An address that no task has is
 * left to the other table, which sends the client a rejection. */
static void add_to_tasks(struct draft *draft)
{
    scope(buffer_fini) struct buffer rules = {0};

    buffer_append_text(&rules, "ip daddr vmap @receivers-ipv4\n"
                               "ip6 daddr vmap @receivers-ipv6\n");
    if (map_isolates_inbound(draft->input->map))
        buffer_append_format(&rules, "ip daddr @containers jump %s\n", isolation_chain(draft).text);
    if (worker_has_groups(draft))
        buffer_append_format(&rules,
                             "ct status dnat accept\n"
                             "ip daddr @containers ip saddr != @containers goto %s\n",
                             worker_chain(draft, INGRESS).text);
    add_chain(draft, "to-tasks", "", &rules);
}

/* With br_netfilter, bridged packets pass through here too, whatever their destination. Routed
 * packets have a lower hop limit. */
static void add_forwarded(struct draft *draft, const struct bridge_texts *texts)
{
    scope(buffer_fini) struct buffer rules = {0};

    buffer_append_format(&rules,
                         "oifname != \"%1$s\" accept\n"
                         "iifname != \"%1$s\" ip saddr %2$s drop\n"
                         "iifname != \"%1$s\" ip6 saddr %3$s drop\n"
                         "ip daddr != %2$s drop\n"
                         "ip daddr %4$s drop\n" IS_DISCOVERY " accept\n"
                         "ip6 daddr != %3$s drop\n"
                         "goto to-tasks\n",
                         draft->input->bridge->name, texts->block, texts->block6, texts->broadcast);
    add_chain(draft, "forwarded", "forward priority 0", &rules);
}

/* Drop the host's redirects, which would tell neighbours to talk directly, as they believe they
 * already do. After address translation `oifname` is still that of the original destination, so the
 * rules match on the address. */
static void add_from_machine(struct draft *draft, const struct bridge_texts *texts)
{
    scope(buffer_fini) struct buffer rules = {0};

    buffer_append_format(&rules,
                         "oifname \"%1$s\" icmp type redirect drop\n"
                         "oifname \"%1$s\" icmpv6 type nd-redirect drop\n"
                         "oifname \"%1$s\" " IS_DISCOVERY " accept\n"
                         "oifname \"%1$s\" ip daddr 224.0.0.0/3 drop\n"
                         "oifname \"%1$s\" ip6 daddr != %3$s drop\n"
                         "ip daddr != %2$s accept\n"
                         "ip6 daddr != %3$s accept\n"
                         "ip daddr %6$s drop\n"
                         "ct direction reply ct original ip daddr %4$s accept\n"
                         "ct direction reply ct original ip6 daddr %5$s accept\n" SET_HERE "\n"
                         "goto to-tasks\n",
                         draft->input->bridge->name, texts->block, texts->block6, texts->gateway,
                         texts->gateway6, texts->broadcast);
    add_chain(draft, "from-machine", "output priority 0", &rules);
}

static void guard_bridge(struct draft *draft)
{
    scope(bridge_texts_free) struct bridge_texts texts = bridge_texts_of(draft->input->bridge);

    add_task_maps(draft, EGRESS, "senders-ipv4", "senders-ipv6");
    add_task_maps(draft, INGRESS, "receivers-ipv4", "receivers-ipv6");
    add_containers(draft);
    add_from_tasks(draft, &texts);
    add_to_tasks(draft);
    add_forwarded(draft, &texts);
    add_from_machine(draft, &texts);
    draft_bridge_table(draft);
}

/* ---- host ports */

/* Call each(context, binding) for the ports of the worker's tasks of this mode. */
static void each_binding(const struct draft *draft, Ecs__NetworkMode__Value mode,
                         void (*each)(void *context, const State__Binding *binding), void *context)
{
    for (size_t i = 0; i < draft->input->network_count; i++) {
        const Supervise__Network *network = draft->input->networks[i];

        for (size_t j = 0; network->mode == mode && j < network->n_containers; j++)
            for (size_t k = 0; k < network->containers[j]->n_bindings; k++)
                each(context, network->containers[j]->bindings[k]);
    }
}

static void add_published_port(void *set, const State__Binding *binding)
{
    for (uint32_t i = 0; i < (binding->count ? binding->count : 1); i++)
        filter_set_add(set, "%s . %s . %u", binding->address, binding->udp ? "udp" : "tcp",
                       binding->host_port + i);
}

/* These chains run after the from-tasks chains of all workers, which mark their containers'
 * packets. */
static void guard_published_ports(struct draft *draft)
{
    static const char is_published[] = "ip daddr . meta l4proto . th dport @published";
    const struct name chain = worker_chain(draft, INGRESS);
    scope(buffer_fini) struct buffer arriving = {0}, local = {0};

    each_binding(draft, ECS__NETWORK_MODE__VALUE__bridge, add_published_port,
                 ruleset_add_set(draft->ruleset, FAMILY_INET, "published",
                                 "type ipv4_addr . inet_proto . inet_service"));
    buffer_append_format(&arriving, "%s goto %s\n", is_published, chain.text);
    buffer_append_format(&local, "%s " SET_HERE " goto %s\n", is_published, chain.text);
    add_chain(draft, "to-published", "prerouting priority -140", &arriving);
    add_chain(draft, "machine-to-published", "output priority -140", &local);
}

static void add_known_address(Supervise__FilterSet *set, const char *text)
{
    uint32_t address;

    if (ipv4_parse(text, &address) && address != 0)
        filter_set_add_address(set, address);
}

/* The addresses at which other machines' awsvpc tasks arrive with their own (route_plan.h). */
static void add_known_addresses(struct draft *draft)
{
    Supervise__FilterSet *set =
        ruleset_add_set(draft->ruleset, FAMILY_INET, KNOWN, "type ipv4_addr");

    for (size_t i = 0; i < draft->local_peer_count; i++) {
        add_known_address(set, draft->local_peers[i]->address);
        for (size_t j = 0; j < draft->layout->n_nodes; j++) {
            const Network__Node *node = draft->layout->nodes[j];

            for (size_t k = 0;
                 node->worker_seq == draft->local_peers[i]->seq && k < node->n_listeners; k++)
                if (listener_known_port(node->listeners[k]) != 0)
                    add_known_address(set, node->listeners[k]->address);
        }
    }
}

/* Append the rules for a port that is open at all addresses. At a further address, another
 * machine's tasks have that machine's source address, so it must not stand for its groups. */
static void write_port_everywhere(struct draft *draft, const char *match, char *const *group_ids,
                                  size_t count, struct buffer *out)
{
    if (!ruleset_set(draft->ruleset, KNOWN))
        add_known_addresses(draft);
    if (!draft->input->trusts_further_addresses)
        buffer_append_format(
            out, "%1$s iifname != \"lo\" iifname != \"cais*\" ip daddr != @" KNOWN " goto %2$s\n",
            match, groups_public_chain(draft, group_ids, count).text);
    buffer_append_format(out, "%s goto %s\n", match,
                         groups_chain(draft, group_ids, count, INGRESS).text);
}

struct host_ports {
    struct draft *draft;
    struct buffer *rules;
};

static void write_host_port(void *context, const State__Binding *binding)
{
    const struct host_ports *ports = context;
    const struct machine_groups groups =
        machine_groups_of(ports->draft->layout, ports->draft->input->own);
    scope(buffer_fini) struct buffer match = {0};

    buffer_append_format(&match, "%s dport %u", binding->udp ? "udp" : "tcp", binding->host_port);
    if (binding->count > 1)
        buffer_append_format(&match, "-%u", binding->host_port + binding->count - 1);
    write_port_everywhere(ports->draft, buffer_text(&match), groups.ids, groups.count,
                          ports->rules);
}

/* A host-mode task listens on all addresses. Its containers reach each other at localhost, and the
 * addresses of a lab's workers are outside 127.0.0.0/16. */
static void write_host_ports(struct draft *draft, struct buffer *out)
{
    scope(buffer_fini) struct buffer rules = {0};
    char gateway[CIDR_TEXT_BYTES];

    each_binding(draft, ECS__NETWORK_MODE__VALUE__host, write_host_port,
                 &(struct host_ports){draft, &rules});
    if (rules.len == 0)
        return;
    buffer_append_text(out, "ip daddr 127.0.0.0/16 accept\nip6 daddr ::1 accept\n");
    if (draft->endpoint_count > 0)
        buffer_append_format(out, "iifname \"%s\" ip daddr %s th dport 53 accept\n",
                             draft->input->bridge->name,
                             ipv4_print(draft->input->bridge->subnet + 1, gateway));
    buffer_append(out, rules.base, rules.len);
}

/* Write the conditions of a listener's rule. 0.0.0.0 stands for all addresses. */
static void write_listener_match(const Network__Listener *listener, struct buffer *out)
{
    char text[CIDR_TEXT_BYTES];
    struct cidr block;
    uint32_t address;

    if (ipv4_parse(listener->address, &address) && address != 0)
        buffer_append_format(out, "ip daddr %s ", ipv4_print(address, text));
    else if (cidr_of_address(listener->address, &block) && block.is_ipv6)
        buffer_append_format(out, "ip6 daddr %s ", cidr_print(&block, text));
    buffer_append_format(out, "%s dport %u", listener->udp ? "udp" : "tcp",
                         (uint16_t)listener->port);
}

bool listener_is_at(const Network__Listener *listener, const Network__Listener *socket)
{
    return listener->port == socket->port && listener->udp == socket->udp &&
           text_equals(listener->address, socket->address);
}

bool listener_rules_guard(const char *rules, const Network__Listener *socket)
{
    scope(buffer_fini) struct buffer rule = {0};

    buffer_append_text(&rule, "\n");
    write_listener_match(socket, &rule);
    buffer_append_text(&rule, " goto ");
    rules = strstr(rules, buffer_text(&rule));
    return rules && !text_starts_with(rules + rule.len, CLOSING "\n");
}

static bool is_foreign(const struct filter_input *input, const Network__Listener *listener)
{
    for (size_t i = 0; i < input->socket_count; i++)
        if (input->sockets[i]->is_foreign && listener_is_at(listener, input->sockets[i]))
            return true;
    return false;
}

static void write_listeners(struct draft *draft, const Network__Node *node, struct buffer *out)
{
    const Network__Attachment *attachment = node->attachment;

    for (size_t i = 0; i < node->n_listeners; i++) {
        scope(buffer_fini) struct buffer match = {0};

        if (!listener_is_guarded(node->listeners[i]) ||
            is_foreign(draft->input, node->listeners[i]))
            continue;
        write_listener_match(node->listeners[i], &match);
        if (text_equals(node->listeners[i]->address, "0.0.0.0"))
            write_port_everywhere(draft, buffer_text(&match), attachment->group_ids,
                                  attachment->n_group_ids, out);
        else
            buffer_append_format(
                out, "%s goto %s\n", buffer_text(&match),
                groups_chain(draft, attachment->group_ids, attachment->n_group_ids, INGRESS).text);
    }
}

/* The map may drop a listener before its node has closed it. Its connections continue. */
static void write_closing_sockets(struct draft *draft, struct buffer *rules)
{
    for (size_t i = 0; i < draft->input->socket_count; i++) {
        if (draft->input->sockets[i]->is_foreign ||
            listener_rules_guard(buffer_text(rules), draft->input->sockets[i]))
            continue;
        write_listener_match(draft->input->sockets[i], rules);
        buffer_append_text(rules, " goto " CLOSING "\n");
        if (!ruleset_has_chain(draft->ruleset, CLOSING))
            ruleset_add_chain(draft->ruleset, FAMILY_INET, CLOSING, "",
                              "jump " FILTER_ONGOING "\ndrop\n");
    }
}

static void guard_listening_ports(struct draft *draft)
{
    const struct filter_input *input = draft->input;
    scope(buffer_fini) struct buffer rules = {0};
    size_t unguarded_len;

    buffer_append_text(&rules, "iifname \"lo\" " SET_HERE "\n");
    unguarded_len = rules.len;
    for (size_t i = 0; input->serves_balancers && input->own && i < draft->layout->n_nodes; i++)
        if (draft->layout->nodes[i]->worker_seq == input->own->seq)
            write_listeners(draft, draft->layout->nodes[i], &rules);
    write_closing_sockets(draft, &rules);
    if (worker_has_groups(draft))
        write_host_ports(draft, &rules);
    if (rules.len > unguarded_len)
        add_chain(draft, FILTER_TO_MACHINE, "input priority 0", &rules);
}

/* ---- the whole ruleset */

/* Add the chain that accepts the packets of admitted connections. The host sees only the first
 * segment of a connection between neighbours (filter_bridge.c). So it accepts the later segments
 * unchecked, and evaluates a first segment regardless of the conntrack state. */
static void add_ongoing(struct draft *draft)
{
    scope(buffer_fini) struct buffer rules = {0};

    buffer_append_text(&rules, IS_FIRST_SYN " return\n"
                                            "ct state established,related accept\n");
    if (draft->endpoint_count > 0) {
        scope(bridge_texts_free) struct bridge_texts texts = bridge_texts_of(draft->input->bridge);

        buffer_append_format(&rules,
                             "iifname \"%1$s\" ip daddr %2$s " NOT_FIRST_SYN " accept\n"
                             "iifname \"%1$s\" ip6 daddr %3$s " NOT_FIRST_SYN " accept\n",
                             draft->input->bridge->name, texts.block, texts.block6);
    }
    add_chain(draft, FILTER_ONGOING, "", &rules);
}

Supervise__Ruleset *filter_rules(const struct filter_input *input)
{
    struct draft draft = {.input = input, .layout = input->map->layout, .ruleset = ruleset_new()};

    if (!filter_is_needed(input))
        return draft.ruleset;
    find_local_peers(&draft);
    for (size_t i = 0; input->bridge && i < input->network_count; i++)
        find_endpoints(&draft, input->networks[i]);
    if (draft.endpoint_count > 0)
        guard_bridge(&draft);
    if (draft.endpoint_count > 0 && worker_has_groups(&draft))
        guard_published_ports(&draft);
    guard_listening_ports(&draft);
    if (draft.ruleset->n_chains > 0)
        add_ongoing(&draft);
    free(draft.endpoints);
    free(draft.local_peers);
    ruleset_finish(draft.ruleset);
    return draft.ruleset;
}
