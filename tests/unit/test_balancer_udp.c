/*
 * Test UDP listeners with real datagrams through a relay, alone and as part of a node. The relay
 * runs on the test's loop, and the node finds it as it would find a previous agent's relay.
 */
#include <arpa/inet.h>
#include <errno.h>

#include "proto/codec/message.h"
#include "server/model/balancing/measurements.h"
#include "server/net/local.h"
#include "server/worker/balancer/node_internal.h"
#include "server/worker/balancer/udp/plan.h"
#include "server/worker/balancer/udp/udp_relay_server.h"
#include "tests/unit/balancer_world.h"
#include "tests/unit/cases.h"

enum { PORT = 5300, OTHER_PORT = 5301, ONE = 9001, TWO = 9002, CLIENT = 20000, CLIENTS = 40 };

#define TERMINATE_ON_DEREGISTRATION "deregistration_delay.connection_termination.enabled"
#define TERMINATE_ON_UNHEALTHY      "target_health_state.unhealthy.connection_termination.enabled"

/* ---- clients and targets */

static int targets[2];    /* The sockets of ONE and TWO, or -1 if closed. */
static char arrived[128]; /* The last datagram that reached a target. */
static ssize_t arrived_len;
static unsigned flow_port; /* The relay port that the last datagram came from. */

static struct sockaddr_in ipv4_address(const char *address, unsigned port)
{
    struct sockaddr_in result;

    ck_assert_int_eq(uv_ip4_addr(address, (int)port, &result), 0);
    return result;
}

static int bound_to(unsigned port)
{
    const struct sockaddr_in own = ipv4_address("127.0.0.1", port);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    ck_assert_int_eq(bind(fd, (const struct sockaddr *)&own, sizeof own), 0);
    return fd;
}

/* Create a client socket that accepts responses only from the given address. */
static int connect_client(unsigned own_port, const char *address, unsigned port)
{
    const struct sockaddr_in to = ipv4_address(address, port);
    int fd = bound_to(own_port);

    ck_assert_int_eq(connect(fd, (const struct sockaddr *)&to, sizeof to), 0);
    return fd;
}

/* Have the targets respond with their port numbers. Return whether the client has received a
 * response. */
static bool is_answered(int client, unsigned *out_who)
{
    for (unsigned i = 0, who = ONE; i < 2; i++, who++) {
        struct sockaddr_in from = {0};
        socklen_t from_len = sizeof from;
        ssize_t len =
            recvfrom(targets[i], arrived, sizeof arrived, 0, (struct sockaddr *)&from, &from_len);

        if (len < 0)
            continue;
        arrived_len = len;
        flow_port = ntohs(from.sin_port);
        ck_assert_int_gt(
            sendto(targets[i], &who, sizeof who, 0, (struct sockaddr *)&from, from_len), 0);
    }
    return *out_who || recv(client, out_who, sizeof *out_who, 0) > 0;
}

/* Send a datagram from `own_port` and return the port of the target that responds. */
static unsigned exchange_at(unsigned own_port, const char *address, unsigned port)
{
    int client = connect_client(own_port, address, port);
    unsigned who = 0;

    ck_assert_int_eq(send(client, "ping", 4, 0), 4);
    loop_until(is_answered(client, &who));
    close(client);
    return who;
}

static unsigned exchange(unsigned own_port)
{
    return exchange_at(own_port, "127.0.0.1", PORT);
}

/* Count how many of CLIENTS consecutive client ports, starting at `first_port`, reach ONE. */
static unsigned count_at_one(unsigned first_port)
{
    unsigned count = 0;

    for (unsigned i = 0; i < CLIENTS; i++)
        count += exchange(first_port + i) == ONE;
    return count;
}

static void open_world(void)
{
    signal(SIGPIPE, SIG_IGN);
    world_open();
    loop_set_up();
    targets[0] = bound_to(ONE);
    targets[1] = bound_to(TWO);
}

/* ---- the relay alone */

static struct udp_relay *relay;
static Balancer__UdpStatus *status;

static void close_relay(void)
{
    udp_relay_close(relay);
    message_free(&status->base);
    loop_tear_down();
}

/* Apply a plan with two ports and one group. `letters` gives the states of ONE and TWO: open,
 * closed, or - for removed. */
static void use_plan(const char *address, const char *letters)
{
    Balancer__UdpPlan *plan = MAKE(Balancer__UdpPlan, balancer__udp_plan);
    Balancer__UdpGroup *group = MAKE(Balancer__UdpGroup, balancer__udp_group);

    APPEND(plan, groups, group);
    for (unsigned i = 0; i < 2; i++) {
        Balancer__UdpPort *port = MAKE(Balancer__UdpPort, balancer__udp_port);

        port->listener_seq = port->port = PORT + i;
        port->address = mem_string(address);
        APPEND(port, shares, MAKE(Balancer__UdpShare, balancer__udp_share));
        port->shares[0]->weight = 1;
        APPEND(plan, ports, port);
    }
    for (unsigned i = 0; i < 2; i++) {
        Balancer__UdpTarget *target;

        if (letters[i] == '-')
            continue;
        target = MAKE(Balancer__UdpTarget, balancer__udp_target);
        target->number = target->port = ONE + i;
        target->address = mem_string("127.0.0.1");
        target->is_open = letters[i] == 'o';
        APPEND(group, targets, target);
    }
    message_free((ProtobufCMessage *)status);
    status = udp_relay_use(relay, plan);
}

/* Apply the target states in `letters` and return whether ONE has flows. */
static bool has_flows(const char *letters)
{
    use_plan("127.0.0.1", letters);
    return udp_status_is_busy(status, 0, ONE);
}

static void open_relay(size_t flows, uint64_t idle_ms)
{
    relay = udp_relay_open(&loop, (struct udp_relay_limits){flows, idle_ms});
    use_plan("127.0.0.1", "oc");
}

TEST(a_flood_at_one_listener_evicts_its_own_oldest_flows_alone, .in = "relay")
{
    open_relay(4, NEVER_MS);
    ck_assert_uint_eq(exchange_at(CLIENT, "127.0.0.1", OTHER_PORT), ONE);
    ck_assert_uint_eq(exchange(CLIENT), ONE);
    use_plan("127.0.0.1", "co");
    for (unsigned i = 1; i <= CLIENTS; i++) {
        ck_assert_uint_eq(exchange(CLIENT + i), TWO);
        ck_assert_uint_eq(exchange(CLIENT), ONE);
    }
    ck_assert_uint_eq(exchange_at(CLIENT, "127.0.0.1", OTHER_PORT), ONE);
    use_plan("127.0.0.1", "co");
    ck_assert_uint_eq(measurements_listener(status->measurements, PORT)->open_connections, 3);
    ck_assert_uint_eq(status->evicted_flows, CLIENTS - 2);
}

/* Send another datagram and return whether ONE still has the client's flow. */
static bool keeps_flow(int client, const char *letters)
{
    ck_assert_int_eq(send(client, "ping", 4, 0), 4);
    return has_flows(letters);
}

static const struct {
    const char *letters;
    bool sends, refuses;
    uint64_t idle_ms;
} endings[] = {
    {"co", false, false, 50},     /* The flow is idle. */
    {"-o", true, false, 50},      /* The target was removed and does not respond. */
    {"co", true, true, NEVER_MS}, /* The target has closed its port. */
};

TEST(a_flow_ends_and_its_client_gets_another_target, .in = "relay", .rows = ROWS(endings))
{
    const char *letters = endings[_i].letters;
    int client = connect_client(CLIENT, "127.0.0.1", PORT);

    open_relay(CLIENTS, endings[_i].idle_ms);
    loop_until(keeps_flow(client, "oc"));
    if (endings[_i].refuses)
        close(targets[0]);
    loop_until(endings[_i].sends ? !keeps_flow(client, letters) : !has_flows(letters));
    loop_until(keeps_flow(client, letters) || udp_status_is_busy(status, 0, TWO));
    ck_assert(!udp_status_is_busy(status, 0, ONE));
}

TEST(a_wildcard_port_replies_from_the_address_that_was_called, .in = "relay")
{
    open_relay(CLIENTS, NEVER_MS);
    use_plan("0.0.0.0", "oc");
    ck_assert_uint_eq(exchange_at(CLIENT, "127.0.0.2", PORT), ONE);
    ck_assert_uint_eq(exchange_at(CLIENT, "127.0.0.3", PORT), ONE);
}

CASE("relay", .set_up = open_world, .tear_down = close_relay);

/* ---- a node */

static struct node *node;
static struct target_server one, two; /* For health checks. */
static uint64_t version;

static void changed(void *context)
{
    (void)context;
}

static void open_node(void)
{
    const struct node_config config = {.dir = scratch, .worker_dir = scratch, .changed = changed};

    ck_assert_int_eq(node_open(&loop, &config, &node), 0);
}

static void set_up(void)
{
    int listener;

    open_world();
    scratch_make();
    server_open(&one, ONE);
    server_open(&two, TWO);
    ck_assert_int_eq(local_listen(scratch, RELAY_SOCKET, 16, &listener), 0);
    udp_relay_server_start(&loop, listener, (struct udp_relay_limits){4 * CLIENTS, NEVER_MS});
    open_node();
}

static void serve(Balancer__Configuration *lb_config)
{
    node->load_ms = 0;
    node_use(node, ++version, lb_config);
    loop_until(node_version(node) == version);
}

/* The loop exits only if the relay has closed all its handles. */
static void tear_down(void)
{
    serve(configuration());
    end_node(node);
    server_close(&one);
    server_close(&two);
    loop_tear_down();
    scratch_remove();
}

static Balancer__TargetGroup *add_udp_group(Balancer__Configuration *to, uint64_t seq)
{
    Balancer__TargetGroup *group = add_group(to, seq);

    message_set_text(&group->protocol, mem_string("UDP"));
    group->health_check = MAKE(Elbv2__ModifyTargetGroupRequest, elbv2__modify_target_group_request);
    group->health_check->has_health_check_interval_seconds = true;
    group->health_check->health_check_interval_seconds = 1;
    group->health_check->has_health_check_timeout_seconds = true;
    group->health_check->health_check_timeout_seconds = NEVER_MS / 1000;
    return group;
}

static Balancer__Listener *add_udp_listener(Balancer__Configuration *to, unsigned port,
                                            const Balancer__TargetGroup *group)
{
    Balancer__Listener *listener = add_listener(to, port, port, forward(group));

    to->n_listeners--;
    APPEND(to, udp_listeners, listener);
    return listener;
}

/* Build one listener and its group, which gets the attribute `key` unless it is NULL. `letters`
 * gives the states of ONE and TWO: registered, draining, or - for removed. */
static Balancer__Configuration *udp_config(const char *letters, const char *key, const char *value)
{
    Balancer__Configuration *lb_config = configuration();
    Balancer__TargetGroup *group = add_udp_group(lb_config, 1);

    add_udp_listener(lb_config, PORT, group);
    if (key)
        APPEND(group, attributes, attribute(key, value));
    for (unsigned i = 0; i < 2; i++)
        if (letters[i] != '-')
            add_target(group, ONE + i, ONE + i)->draining = letters[i] == 'd';
    return lb_config;
}

static void serve_healthy(Balancer__Configuration *lb_config, int count)
{
    serve(lb_config);
    loop_until(count_healthy(node) == count);
}

/* Wait until the relay has received the node's current state and responded. */
static void poll_relay(void)
{
    node->udp.is_stale = true;
    node_wake(node);
    loop_until(!node->udp.is_stale && !node->udp.sent);
}

TEST(flows_stay_with_their_target_through_changes_and_a_new_agent)
{
    Balancer__Configuration *lb_config = udp_config("rr", NULL, NULL);
    unsigned first_flow_port, at_one;

    serve_healthy(udp_config("r-", NULL, NULL), 1);
    ck_assert_uint_eq(count_at_one(CLIENT), CLIENTS);
    first_flow_port = flow_port;
    add_udp_listener(lb_config, OTHER_PORT, lb_config->groups[0]);
    add_listener(lb_config, 1, PORT, fixed("200", "TCP has the port too"));
    serve_healthy(lb_config, 2);
    ck_assert_ptr_nonnull(strstr(ask(PORT, "/"), "TCP has"));
    node_close(node);
    ck_assert_uint_eq(count_at_one(CLIENT), CLIENTS);
    open_node();
    loop_until(count_healthy(node) == 2);
    ck_assert_uint_eq(count_at_one(CLIENT), CLIENTS);
    ck_assert_uint_eq(flow_port, first_flow_port);
    at_one = count_at_one(CLIENT + CLIENTS); /* The distribution is deterministic. */
    ck_assert(at_one > CLIENTS / 4 && at_one < CLIENTS * 3 / 4);
}

TEST(a_draining_target_gets_no_new_flows_and_is_idle_without_its_old_ones)
{
    int client;

    serve_healthy(udp_config("r-", NULL, NULL), 1);
    ck_assert_uint_eq(exchange(CLIENT), ONE);
    serve_healthy(udp_config("dr", NULL, NULL), 2);
    ck_assert_uint_eq(count_at_one(CLIENT + 1), 0);
    ck_assert_uint_eq(exchange(CLIENT), ONE);
    ck_assert(!is_idle(node, ONE));
    close(targets[0]);
    client = connect_client(CLIENT, "127.0.0.1", PORT);
    ck_assert_int_eq(send(client, "ping", 4, 0), 4);
    loop_until(is_idle(node, ONE));
}

static const struct {
    const char *key, *value;
    bool fails; /* The target fails its health checks; otherwise it is deregistered. */
    unsigned expected_target;
} events[] = {
    {TERMINATE_ON_DEREGISTRATION, "true", false, TWO},
    {TERMINATE_ON_DEREGISTRATION, "false", false, ONE},
    {TERMINATE_ON_UNHEALTHY, "true", true, TWO},
    {TERMINATE_ON_UNHEALTHY, "false", true, ONE},
};

TEST(flows_to_a_target_end_according_to_the_attributes, .rows = ROWS(events))
{
    const char *key = events[_i].key, *value = events[_i].value;

    serve_healthy(udp_config("r-", key, value), 1);
    ck_assert_uint_eq(exchange(CLIENT), ONE);
    serve_healthy(udp_config("rr", key, value), 2);
    one.status = 500;
    serve_healthy(udp_config(events[_i].fails ? "rr" : "-r", key, value), 1);
    poll_relay();
    ck_assert_uint_eq(exchange(CLIENT), events[_i].expected_target);
    ck_assert_uint_eq(count_at_one(CLIENT + 1), 0);
}

TEST(with_stickiness_all_flows_of_an_address_have_one_target)
{
    serve_healthy(udp_config("rr", "stickiness.enabled", "true"), 2);
    ck_assert_uint_eq(count_at_one(CLIENT) % CLIENTS, 0);
}

TEST(with_the_proxy_protocol_each_datagram_names_its_client)
{
    static const char expected[] = "\r\n\r\n\0\r\nQUIT\n\x21\x12\0\x0c"
                                   "\x7f\0\0\x01\x7f\0\0\x02\x4e\x20\x14\xb4"
                                   "ping";
    Balancer__Configuration *lb_config = udp_config("r-", "proxy_protocol_v2.enabled", "true");

    lb_config->udp_listeners[0]->shared_address = mem_string("127.0.0.2");
    serve_healthy(lb_config, 1);
    for (int i = 0; i < 2; i++) {
        ck_assert_uint_eq(exchange_at(CLIENT, "127.0.0.2", PORT), ONE);
        ck_assert_int_eq(arrived_len, sizeof expected - 1);
        ck_assert_mem_eq(arrived, expected, sizeof expected - 1);
    }
}

static Balancer__Configuration *weighted(int32_t weight_one, int32_t weight_two)
{
    Balancer__Configuration *lb_config = udp_config("r-", NULL, NULL);
    Elbv2__ForwardActionConfig *config =
        MAKE(Elbv2__ForwardActionConfig, elbv2__forward_action_config);

    add_target(add_udp_group(lb_config, 2), TWO, TWO);
    for (size_t i = 0; i < 2; i++) {
        APPEND(config, target_groups, MAKE(Elbv2__TargetGroupTuple, elbv2__target_group_tuple));
        config->target_groups[i]->target_group_arn = mem_string(lb_config->groups[i]->arn);
        config->target_groups[i]->has_weight = true;
        config->target_groups[i]->weight = i ? weight_two : weight_one;
    }
    lb_config->udp_listeners[0]->default_actions[0]->forward_config = config;
    return lb_config;
}

TEST(new_flows_follow_the_weights_of_groups)
{
    unsigned at_one;

    serve_healthy(weighted(3, 1), 2);
    at_one = count_at_one(CLIENT);
    ck_assert(at_one > CLIENTS / 2 && at_one < CLIENTS);
    serve(weighted(0, 1));
    ck_assert_uint_eq(count_at_one(CLIENT), at_one);
    ck_assert_uint_eq(count_at_one(CLIENT + CLIENTS), 0);
}

/* Return the node's only problem, or "". The caller frees the result. */
static char *node_problem_text(void)
{
    Balancer__BalanceRequest *all = MAKE(Balancer__BalanceRequest, balancer__balance_request);
    char *text;

    node_report(node, all);
    text = mem_string(all->n_problems == 1 ? all->problems[0]->text : "");
    message_free(&all->base);
    return text;
}

TEST(a_port_that_is_taken_is_reported_and_tried_again)
{
    scope(buffer_fini) struct buffer list = {0};
    scope(text_free) char *before = NULL, *after = NULL;
    int holder = bound_to(PORT);

    serve_healthy(udp_config("r-", NULL, NULL), 1);
    before = node_problem_text();
    ck_assert_ptr_nonnull(strstr(before, "UDP: another program is listening at 127.0.0.1:5300"));
    close(holder);
    loop_until(node_list_listeners(node, &list) && list.len > 0);
    ck_assert_ptr_nonnull(strstr(buffer_text(&list), "udp 127.0.0.1:5300\n"));
    after = node_problem_text();
    ck_assert_str_eq(after, "");
    ck_assert_uint_eq(exchange(CLIENT), ONE);
}

TEST(flows_and_their_bytes_are_counted_once)
{
    serve_healthy(udp_config("r-", NULL, NULL), 1);
    count_at_one(CLIENT);
    for (int is_again = 0; is_again < 2; is_again++) {
        Balancer__BalanceRequest *all = MAKE(Balancer__BalanceRequest, balancer__balance_request);
        const Balancer__Measurement *listener;

        poll_relay();
        node_report_traffic(node, all);
        listener = measurements_listener(all->measurements, PORT);
        ck_assert_uint_eq(listener->open_connections, CLIENTS);
        ck_assert_uint_eq(listener->new_connections, is_again ? 0 : CLIENTS);
        ck_assert_uint_eq(listener->bytes, is_again ? 0 : CLIENTS * (4 + sizeof(unsigned)));
        message_free(&all->base);
    }
}

SUITE(.set_up = set_up, .tear_down = tear_down);
