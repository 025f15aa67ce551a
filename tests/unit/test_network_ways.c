/* Tests how a worker derives its routes to other machines' tasks from the map. */
#include <string.h>

#include "server/base/mem.h"
#include "server/model/task/task_network.h"
#include "server/worker/network/routes/overlay.h"
#include "server/worker/network/routes/overlay_report.h"
#include "server/worker/network/routes/redirects.h"
#include "server/worker/network/routes/route_plan.h"
#include "tests/unit/cases.h"
#include "tests/unit/peer_world.h"

#define AUTO   NETWORK__OVERLAY__OVERLAY_AUTO
#define ALWAYS NETWORK__OVERLAY__OVERLAY_ALWAYS
#define NEVER  NETWORK__OVERLAY__OVERLAY_NEVER

static const struct {
    const char *why;
    struct peer_spec a, b;
    enum peer_route_kind kind;
} choices[] = {
    {"neighbours", {"192.0.2.1", 24, AUTO}, {"192.0.2.2", 24, AUTO}, PEER_ROUTE_DIRECT},
    {"a router is between",
     {"192.0.2.1", 24, AUTO},
     {"198.51.100.1", 24, AUTO},
     PEER_ROUTE_OVERLAY},
    {"only one takes the other for a neighbour",
     {"192.0.2.1", 24, AUTO},
     {"192.0.2.200", 25, AUTO},
     PEER_ROUTE_OVERLAY},
    {"one has no segment", {"192.0.2.1", 24, AUTO}, {"192.0.2.2", 0, AUTO}, PEER_ROUTE_OVERLAY},
    {"a prefix that none has",
     {"192.0.2.1", 24, AUTO},
     {"192.0.2.2", 4000, AUTO},
     PEER_ROUTE_OVERLAY},
    {"IPv6", {"2001:db8::1", 24, AUTO}, {"2001:db8::2", 24, AUTO}, PEER_ROUTE_OVERLAY},
    {"one insists", {"192.0.2.1", 24, ALWAYS}, {"192.0.2.2", 24, AUTO}, PEER_ROUTE_OVERLAY},
    {"and the other will not",
     {"192.0.2.1", 24, ALWAYS},
     {"192.0.2.2", 24, NEVER},
     PEER_ROUTE_BLOCKED},
    {"neighbours need none", {"192.0.2.1", 24, NEVER}, {"192.0.2.2", 24, AUTO}, PEER_ROUTE_DIRECT},
    {"others do", {"192.0.2.1", 24, NEVER}, {"198.51.100.1", 24, AUTO}, PEER_ROUTE_EXTERNAL},
};

TEST(both_ends_choose_alike, .rows = ROWS(choices))
{
    const Network__Peer *a = add_peer(choices[_i].a, FIRST_SUBNET);
    const Network__Peer *b = add_peer(choices[_i].b, SECOND_SUBNET);

    ck_assert_msg(peer_route_between(a, b) == choices[_i].kind, "%s", choices[_i].why);
    ck_assert_msg(peer_route_between(b, a) == choices[_i].kind, "%s", choices[_i].why);
}

TEST(a_key_or_port_that_is_none_is_no_overlay)
{
    const Network__Peer *a = add_peer(at("192.0.2.1", 24), FIRST_SUBNET);
    Network__Peer *b = add_peer(at("198.51.100.1", 24), SECOND_SUBNET);

    b->host->overlay_port = 65536;
    ck_assert_int_eq(peer_route_between(a, b), PEER_ROUTE_EXTERNAL);
    b->host->overlay_port = 1;
    b->host->overlay_key.len--;
    ck_assert_int_eq(peer_route_between(a, b), PEER_ROUTE_EXTERNAL);
}

static const struct {
    const char *why;
    struct peer_spec peer;
    uint32_t subnet;
} unrouted_peers[] = {
    {"it is on this machine", {"192.0.2.7", 24, AUTO}, SECOND_SUBNET},
    {"it is in a lab", {"127.1.1.1", 0, AUTO}, SECOND_SUBNET},
    {"it has no subnet", {"192.0.2.2", 24, AUTO}, 0},
    {"its subnet is none of ours", {"192.0.2.2", 24, AUTO}, 0xc0000000},
    {"its address is none", {"192.0.2.2\n[Peer]", 24, AUTO}, SECOND_SUBNET},
    {"machines are in its subnet", {"10.64.7.9", 24, AUTO}, SECOND_SUBNET},
};

TEST(some_peers_get_no_way, .rows = ROWS(unrouted_peers))
{
    const Network__Peer *own = add_peer(at("192.0.2.1", 24), FIRST_SUBNET);
    struct interface_address second = {0};
    scope(route_plan_free) struct route_plan routes = {0};

    ck_assert(cidr_of_address("192.0.2.7", &second.address));
    add_peer(unrouted_peers[_i].peer, unrouted_peers[_i].subnet);
    route_plan_build(map, own, &(struct interface_addresses){&second, 1}, &routes);
    ck_assert_msg(routes.count == 0, "%s", unrouted_peers[_i].why);
}

TEST(networks_of_machines_are_no_subnets_of_tasks)
{
    struct subnet_set set;

    add_peer(at("10.100.3.4", 16), 0);
    add_peer(at("10.70.0.4", 8), 0);
    subnets_of_machines(map, &set);
    ck_assert(subnet_set_has(&set, 0x0a640000) && subnet_set_has(&set, 0x0a64fc00));
    ck_assert(!subnet_set_has(&set, 0x0a63fc00) && !subnet_set_has(&set, 0x0a650000));
    ck_assert(subnet_set_has(&set, 0x0a460000) && !subnet_set_has(&set, 0x0a460400));
}

TEST(without_a_way_back_tasks_are_masqueraded_unless_groups_would_be_deceived)
{
    const Network__Peer *own = add_peer((struct peer_spec){"192.0.2.1", 24, NEVER}, FIRST_SUBNET);
    Network__Peer *with_groups;
    scope(route_plan_free) struct route_plan routes = {0};

    add_peer(at("198.51.100.1", 24), SECOND_SUBNET);
    with_groups = add_peer(at("198.51.100.2", 24), THIRD_SUBNET);
    with_groups->group_ids = mem_new(char *);
    with_groups->group_ids[with_groups->n_group_ids++] = mem_string("sg-1");
    add_listener(add_peer(at("198.51.100.3", 24), 0x0a410000), "198.51.100.80");
    route_plan_build(map, own, &(struct interface_addresses){0}, &routes);
    ck_assert_uint_eq(route_plan_count(&routes, PEER_ROUTE_EXTERNAL), 3);
    ck_assert(!peer_route_keeps_sources(&routes.list[0]));
    ck_assert(peer_route_keeps_sources(&routes.list[1]));
    ck_assert(peer_route_keeps_sources(&routes.list[2]));
}

static Network__Rule **allow_all_rules(size_t *out_count)
{
    Network__Rule **rules = mem_new(Network__Rule *);

    rules[0] = (Network__Rule *)message_new(&network__rule__descriptor);
    rules[0]->protocol = -1;
    rules[0]->cidr = mem_string("0.0.0.0/0");
    *out_count = 1;
    return rules;
}

TEST(an_open_default_group_does_not_change_the_way_to_machines)
{
    const Network__Peer *own = add_peer(at("192.0.2.1", 24), FIRST_SUBNET);
    Network__Group *group = (Network__Group *)message_new(&network__group__descriptor);
    scope(route_plan_free) struct route_plan routes = {0};

    group->id = mem_string(DEFAULT_GROUP_ID);
    group->ingress = allow_all_rules(&group->n_ingress);
    group->egress = allow_all_rules(&group->n_egress);
    map->layout->groups = mem_new(Network__Group *);
    map->layout->groups[map->layout->n_groups++] = group;
    add_peer(at("192.0.2.2", 24), SECOND_SUBNET);
    add_peer(at("198.51.100.1", 24), THIRD_SUBNET);
    add_peer((struct peer_spec){"198.51.100.2", 24, ALWAYS}, 0x0a410000);
    route_plan_build(map, own, &(struct interface_addresses){0}, &routes);
    ck_assert_uint_eq(routes.list[0].machine.count, 1);
    ck_assert_uint_eq(routes.list[1].machine.count, 1);
    ck_assert_uint_eq(routes.list[2].machine.count, 1);
}

TEST(the_overlay_accepts_only_a_peer_s_subnet_and_addresses)
{
    static const uint8_t key[OVERLAY_KEY_BYTES] = {1};
    const Network__Peer *own = add_peer(at("192.0.2.1", 24), FIRST_SUBNET);
    const Network__Peer *node = add_peer(at("198.51.100.1", 24), SECOND_SUBNET);
    scope(buffer_fini) struct buffer text = {0};
    scope(route_plan_free) struct route_plan routes = {0};

    add_listener(node, "198.51.100.80");
    add_listener(node, "198.51.100.1");
    add_listener(node, "0.0.0.0");
    add_peer(at("2001:db8::1", 0), THIRD_SUBNET);
    add_peer(at("192.0.2.2", 24), 0x0a410000);
    map->layout->task_encryption = NETWORK__TASK_ENCRYPTION__ENCRYPTION_OFF;
    route_plan_build(map, own, &(struct interface_addresses){0}, &routes);
    overlay_write(key, 4514, &routes, &text);
    ck_assert_ptr_nonnull(strstr(buffer_text(&text),
                                 "AllowedIPs = 10.64.4.0/22, fd0c:a15::a40:400/118, "
                                 "198.51.100.1/32, 198.51.100.80/32\n"));
    ck_assert_ptr_nonnull(strstr(buffer_text(&text), "Endpoint = [2001:db8::1]:4514\n"));
    ck_assert_ptr_null(strstr(buffer_text(&text), "192.0.2.2"));
}

static Network__Peer *add_peer_with_ports(const char *address, uint32_t subnet,
                                          struct port_range *list, size_t count)
{
    Network__Peer *peer = add_peer((struct peer_spec){address, 24, ALWAYS}, subnet);

    overlay_report_ports(&(struct port_ranges){list, count}, peer->host);
    return peer;
}

TEST(ports_that_nft_would_refuse_are_not_planned)
{
    struct port_range odd[] = {{90, 99}, {0, 5}, {9, 8}, {81, 95}, {443, 443}};
    const Network__Peer *own = add_peer_with_ports("192.0.2.1", FIRST_SUBNET, odd, 1);
    scope(route_plan_free) struct route_plan routes = {0};
    const struct port_ranges *ports;

    add_peer_with_ports("192.0.2.2", SECOND_SUBNET, odd, 1);
    add_listener(add_peer_with_ports("192.0.2.2", THIRD_SUBNET, odd, 5), "0.0.0.0");
    add_listener(add_peer_with_ports("192.0.2.3", 0x0a410000, odd, 0), "0.0.0.0");
    route_plan_build(map, own, &(struct interface_addresses){0}, &routes);
    ck_assert_msg(!peer_route_protects_ports(&routes, &routes.list[0]), "it was reinstalled");
    ck_assert(peer_route_protects_ports(&routes, &routes.list[1]));
    ck_assert_msg(!peer_route_protects_ports(&routes, &routes.list[2]), "it reports no ports");
    ports = &routes.list[1].machine.ports;
    ck_assert_uint_eq(ports->count, 2);
    ck_assert_mem_eq(ports->list, ((struct port_range[]){{80, 99}, {443, 443}}),
                     2 * sizeof *ports->list);
}

TEST(too_many_ports_are_reported_with_the_smallest_gaps_closed)
{
    scope(port_ranges_free) struct port_ranges fixed = {0}, ports = {0};

    port_ranges_add(&fixed, 80, 80);
    for (uint32_t port = 8000; port <= 9000; port += 10)
        port_ranges_add(&fixed, port, port);
    ports = overlay_ports(&fixed);
    ck_assert_mem_eq(ports.list, ((struct port_range[]){{80, 80}, {8000, 9000}}),
                     2 * sizeof *ports.list);
    ck_assert_uint_eq(ports.list[ports.count - 1].last, UINT16_MAX);
}

/* Add a node that also listens at the floating address 192.0.2.80. */
static const Network__Peer *add_floating_node(const char *address, uint32_t subnet,
                                              Network__Overlay overlay)
{
    const Network__Peer *peer = add_peer((struct peer_spec){address, 24, overlay}, subnet);
    Network__Listener *floating;
    Network__Node *node;

    add_listener(peer, address);
    node = map->layout->nodes[map->layout->n_nodes - 1];
    floating = (Network__Listener *)message_copy(&node->listeners[0]->base);
    message_set_text(&floating->address, mem_string("192.0.2.80"));
    node->listeners = mem_resize(node->listeners, 2, sizeof *node->listeners);
    node->listeners[node->n_listeners++] = floating;
    return peer;
}

static const struct {
    const char *why;
    Network__Overlay overlay;
    bool is_node;
    uint32_t answering;
    const char *target;
} redirected[] = {
    {"the worker is a node", ALWAYS, true, THIRD_SUBNET, "192.0.2.1"},
    {"only the last node answers", ALWAYS, false, THIRD_SUBNET, "192.0.2.3"},
    {"none answers", ALWAYS, false, FIRST_SUBNET, "192.0.2.2"},
    {"tasks keep their addresses without the overlay", AUTO, true, THIRD_SUBNET, NULL},
};

TEST(calls_to_a_floating_address_go_to_a_node, .rows = ROWS(redirected))
{
    const Network__Overlay overlay = redirected[_i].overlay;
    const Network__Peer *own = redirected[_i].is_node
                                   ? add_floating_node("192.0.2.1", FIRST_SUBNET, overlay)
                                   : add_peer(at("192.0.2.1", 24), FIRST_SUBNET);
    scope(route_plan_free) struct route_plan routes = {0};
    struct subnet_set answering = {0};
    char text[CIDR_TEXT_BYTES];

    add_floating_node("192.0.2.2", SECOND_SUBNET, overlay);
    add_floating_node("192.0.2.3", THIRD_SUBNET, overlay);
    subnet_set_add(&answering, redirected[_i].answering);
    route_plan_build(map, own, &(struct interface_addresses){0}, &routes);
    redirects_plan(map->layout, own, &answering, &routes);
    ck_assert_msg(routes.redirect_count == !!redirected[_i].target, "%s", redirected[_i].why);
    if (routes.redirect_count > 0) {
        ck_assert_str_eq(ipv4_print(routes.redirects[0].shared, text), "192.0.2.80");
        ck_assert_str_eq(ipv4_print(routes.redirects[0].node, text), redirected[_i].target);
    }
}

TEST(the_overlay_carries_calls_to_a_listener_without_groups)
{
    const Network__Peer *own = add_peer(at("192.0.2.1", 24), FIRST_SUBNET);
    const Network__Peer *peer = add_floating_node("192.0.2.2", SECOND_SUBNET, ALWAYS);
    const struct port_ranges dynamic = {&(struct port_range){61000, UINT16_MAX}, 1};
    scope(route_plan_free) struct route_plan routes = {0};

    add_floating_node("192.0.2.3", THIRD_SUBNET, ALWAYS);
    overlay_report_ports(&dynamic, peer->host);
    for (size_t i = 0; i < 4; i++) {
        Network__Listener *listener = map->layout->nodes[i / 2]->listeners[i % 2];

        listener->open_port = listener->port;
        listener->port = 0;
    }
    route_plan_build(map, own, &(struct interface_addresses){0}, &routes);
    redirects_plan(map->layout, own, &(struct subnet_set){0}, &routes);
    ck_assert_uint_eq(routes.list[0].machine.ports.list[0].first, 80);
    ck_assert_uint_eq(routes.redirect_count, 1);
    ck_assert_uint_eq(routes.redirects[0].ports.first, 80);
}

SUITE(.set_up = peers_open, .tear_down = peers_close);
