/*
 * Test that a node with the real HAProxy and nft opens no socket before its security groups apply.
 */
#include <signal.h>

#include "proto/codec/message.h"
#include "server/model/task/task_network.h"
#include "server/worker/balancer/node_internal.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/filter/filter_listeners.h"
#include "storage/files/file.h"
#include "tests/unit/balancer_world.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

#define OWN      "127.0.0.1"
#define SHARED   "127.0.0.2"
#define FLOATING "127.0.0.3"

enum { OPEN_PORT = 8080, PORT = 8081 };

static struct node *node;
static Network__Peer peer = NETWORK__PEER__INIT;

static void changed(void *context)
{
    (void)context;
}

static void open_node(void)
{
    const struct node_config config = {.dir = scratch, .worker_dir = scratch, .changed = changed};

    ck_assert_int_eq(filter_enable(scratch, &peer, true), 0);
    ck_assert_int_eq(node_open(&loop, &config, &node), 0);
}

/* Apply a map in which a group that admits everyone guards TCP PORT at the first `count` of OWN,
 * SHARED and FLOATING. With 0, the map has nothing to filter. */
static void apply_map(size_t count)
{
    static char *const addresses[] = {OWN, SHARED, FLOATING};
    Network__Listener sockets[3], *socket_list[3];
    Network__Rule all = NETWORK__RULE__INIT, *rules[] = {&all};
    Network__Group group = NETWORK__GROUP__INIT, *groups[] = {&group, &group};
    Network__Attachment attachment = NETWORK__ATTACHMENT__INIT;
    Network__Node own = NETWORK__NODE__INIT, *nodes[] = {&own};
    Network__Subnet subnet = NETWORK__SUBNET__INIT;
    Network__Layout layout = NETWORK__LAYOUT__INIT;
    Network__Peer *peers[] = {&peer};
    Network__Map map = NETWORK__MAP__INIT;
    char *problem = NULL;

    for (size_t i = 0; i < count; i++) {
        network__listener__init(socket_list[i] = &sockets[i]);
        sockets[i].address = addresses[i];
        sockets[i].port = PORT;
    }
    all.protocol = all.from_port = all.to_port = -1;
    all.cidr = "0.0.0.0/0";
    group.id = DEFAULT_GROUP_ID;
    group.ingress = group.egress = rules;
    group.n_ingress = group.n_egress = attachment.n_group_ids = layout.n_nodes = map.n_peers = 1;
    attachment.group_ids = &group.id;
    own.worker_seq = peer.seq;
    own.attachment = &attachment;
    own.listeners = socket_list;
    own.n_listeners = count;
    layout.default_subnet = &subnet;
    layout.groups = groups;
    layout.n_groups = count > 0 ? 2 : 1;
    layout.nodes = nodes;
    map.layout = &layout;
    map.peers = peers;
    ck_assert_msg(filter_update(scratch, &map, false, &problem) == 0, "%s", problem);
}

/* Build a listener without groups at OPEN_PORT, and one at PORT with all three addresses. */
static Balancer__Configuration *two_listeners(bool is_guarded)
{
    Balancer__Configuration *all = configuration();
    Balancer__Listener *listener;

    add_listener(all, 1, OPEN_PORT, fixed("200", "open"));
    listener = add_listener(all, 2, PORT, fixed("200", "guarded"));
    listener->shared_address = mem_string(SHARED);
    APPEND(listener, floating_addresses, mem_string(FLOATING));
    listener->is_guarded = is_guarded;
    return all;
}

static void serve(uint64_t version, Balancer__Configuration *all)
{
    node->load_ms = 0;
    node_use(node, version, all);
    loop_until(node_version(node) == node->version);
}

static bool accepts(const char *address)
{
    scope(file_close) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in at;

    uv_ip4_addr(address, PORT, &at);
    return connect(fd, (struct sockaddr *)&at, sizeof at) == 0;
}

static size_t count_listed(void)
{
    scope(filter_sockets_free) Network__Node *sockets = filter_read_sockets(scratch);

    return sockets->n_listeners;
}

static size_t count_problems(void)
{
    Balancer__BalanceRequest *report = MAKE(Balancer__BalanceRequest, balancer__balance_request);
    size_t count;

    node_report(node, report);
    count = report->n_problems;
    message_free(&report->base);
    return count;
}

TEST(each_address_opens_once_its_rule_is_in_force)
{
    for (size_t count = 0; count <= 3; count++) {
        apply_map(count);
        serve(100, two_listeners(true));
        ck_assert_ptr_nonnull(strstr(ask(OPEN_PORT, "/"), "open"));
        ck_assert_int_eq(accepts(OWN), count >= 1);
        ck_assert_int_eq(accepts(SHARED), count >= 2);
        ck_assert_int_eq(accepts(FLOATING), count >= 3);
        ck_assert_int_eq(node_version(node) == 100, count == 3);
        ck_assert_int_eq(node_problem(node) == NULL, count == 3);
        ck_assert_uint_eq(count_listed(), count);
    }
}

TEST(a_rule_for_tcp_does_not_open_udp)
{
    Balancer__Configuration *all = two_listeners(true);

    APPEND(all, udp_listeners, (Balancer__Listener *)message_copy(&all->listeners[1]->base));
    apply_map(3);
    serve(100, all);
    ck_assert_uint_eq(node->configuration->n_listeners, 2);
    ck_assert_uint_eq(node->configuration->n_udp_listeners, 0);
}

TEST(a_listener_that_gets_its_first_groups_stays_open)
{
    serve(100, two_listeners(false));
    serve(200, two_listeners(true));
    apply_map(0);
    ck_assert(accepts(OWN) && accepts(SHARED) && accepts(FLOATING));
    ck_assert_ptr_null(node_problem(node));
    ck_assert_uint_ne(node_version(node), 200);
    apply_map(3);
    serve(200, two_listeners(true));
    ck_assert_uint_eq(node_version(node), 200);
    ck_assert_uint_eq(count_listed(), 3);
}

TEST(a_listener_that_loses_its_groups_is_filtered_until_the_node_knows)
{
    scope(buffer_fini) struct buffer before = {0}, after = {0};

    apply_map(3);
    serve(100, two_listeners(true));
    apply_map(0);
    filter_read_listener_rules(scratch, false, &before);
    ck_assert_ptr_nonnull(strstr(buffer_text(&before), OWN " tcp dport 8081 goto closing\n"));
    serve(200, two_listeners(false));
    apply_map(0);
    filter_read_listener_rules(scratch, false, &after);
    ck_assert_uint_eq(after.len, 0);
    ck_assert(accepts(OWN));
}

/* After a power failure the saved map may be damaged, while the saved configuration is not. */
TEST(the_saved_configuration_needs_its_rules_too)
{
    apply_map(3);
    serve(100, two_listeners(true));
    end_node(node);
    open_node();
    until_response_contains(OPEN_PORT, "open");
    ck_assert(!accepts(OWN));
    apply_map(3);
    serve(100, two_listeners(true));
    ck_assert(accepts(OWN));
}

TEST(only_a_long_wait_is_reported)
{
    serve(100, two_listeners(true));
    ck_assert_uint_eq(count_problems(), 0);
    node->guards.since_ms -= FILTER_WAIT_MS;
    serve(100, two_listeners(true));
    ck_assert_uint_eq(count_problems(), 1);
    ck_assert_str_eq(node_problem(node), "the security groups of app/web/0123456789abcdef do not "
                                         "apply to " OWN " port 8081 yet, so it stays closed");
    apply_map(3);
    serve(100, two_listeners(true));
    ck_assert_uint_eq(count_problems(), 0);
}

TEST(a_worker_that_cannot_filter_serves_listeners_on_loopback)
{
    ck_assert_int_eq(filter_disable(scratch), 0);
    serve(100, two_listeners(true));
    ck_assert_uint_eq(node_version(node), 100);
    ck_assert(accepts(OWN));
}

static void set_up(void)
{
    static Network__Host host = NETWORK__HOST__INIT;

    signal(SIGPIPE, SIG_IGN);
    world_open();
    scratch_make();
    loop_set_up();
    peer.seq = 1;
    peer.worker_id = "one";
    peer.host = &host;
    open_node();
}

static void tear_down(void)
{
    end_node(node);
    loop_tear_down();
    scratch_remove();
}

static const char *skip_reason(void)
{
    static char *reason;

    reason = filter_impaired();
    return reason;
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = skip_reason);
