/* Test how a node's configuration is derived from the tables. */
#include "server/api/elbv2/configuration.h"
#include "server/api/elbv2/tables_write.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/addresses/api.h"
#include "server/model/balancing/node_addresses.h"
#include "tests/unit/apply_world.h"

#define T(text) ((char *)(uintptr_t)(text))

static Ecs__Attribute attribute = ECS__ATTRIBUTE__INIT, *attributes[] = {&attribute};
static State__Worker node = STATE__WORKER__INIT;
static const char *protocol = "HTTP"; /* Protocol of the next listener. */
static State__Settings settings = STATE__SETTINGS__INIT;

static void set_up(void)
{
    world_open();
    attribute.name = T(BALANCER_ATTRIBUTE);
    attribute.value = T("10.0.0.1-10.0.0.2");
    node.zone = T("eu-1a");
    node.attributes = attributes;
    node.n_attributes = 1;
}

static void put_balancer(uint64_t seq, const char *name, uint32_t place, const char *subnet)
{
    Elbv2__CreateLoadBalancerRequest spec = ELBV2__CREATE_LOAD_BALANCER_REQUEST__INIT;
    State__LoadBalancer record = STATE__LOAD_BALANCER__INIT;
    char *subnets[] = {T(subnet)};

    spec.name = T(name);
    spec.type = T("application");
    spec.subnets = subnets;
    spec.n_subnets = subnet ? 1 : 0;
    record.seq = seq;
    record.id = T("50dc6c495c0c9188");
    record.place = place;
    record.spec = &spec;
    ck_assert_int_eq(table_put_load_balancer(w.txn, &record), 0);
}

static void put_listener(uint64_t balancer_seq, uint64_t seq, int32_t port, const char *group)
{
    Elbv2__CreateListenerRequest spec = ELBV2__CREATE_LISTENER_REQUEST__INIT;
    Elbv2__Action action = ELBV2__ACTION__INIT, *actions[] = {&action};
    State__Listener record = STATE__LISTENER__INIT;

    action.type = T("forward");
    action.target_group_arn = T(group);
    spec.protocol = T(protocol);
    spec.has_port = true;
    spec.port = port;
    spec.default_actions = actions;
    spec.n_default_actions = 1;
    record.seq = seq;
    record.load_balancer_seq = balancer_seq;
    record.id = T("f2f7dc8efc522ab2");
    record.spec = &spec;
    ck_assert_int_eq(table_put(w.txn, &listener_table, &record), 0);
}

#define GROUP "arn:aws:elasticloadbalancing:us-east-1:000000000000:targetgroup/web/73e2d6bc24d8a067"

static void put_group(void)
{
    Elbv2__CreateTargetGroupRequest spec = ELBV2__CREATE_TARGET_GROUP_REQUEST__INIT;
    State__TargetGroup group = STATE__TARGET_GROUP__INIT;
    State__Target target = STATE__TARGET__INIT, *targets[] = {&target};

    spec.name = T("web");
    spec.protocol = T("HTTP");
    spec.target_type = T("ip");
    target.number = 1;
    target.id = T("10.0.9.9");
    target.port = 8080;
    target.drain_until_ms = 5;
    group.seq = 3;
    group.id = T("73e2d6bc24d8a067");
    group.spec = &spec;
    group.targets = targets;
    group.n_targets = 1;
    ck_assert_int_eq(table_put_target_group(w.txn, &group), 0);
}

static Balancer__Configuration *read_configuration(void)
{
    Balancer__Configuration *out = NULL;

    ck_assert_int_eq(configuration_read(w.txn, NULL, &settings, &node, &out), 0);
    return out;
}

TEST(a_node_serves_what_is_in_its_zone)
{
    Balancer__Configuration *out;

    put_balancer(1, "here", 0, "subnet-eu-1a");
    put_balancer(2, "there", 1, "subnet-eu-1b");
    put_balancer(3, "everywhere", 1, "subnet-0a1b2c3d4e5f60718");
    put_listener(1, 11, 80, GROUP);
    put_listener(2, 12, 80, GROUP);
    put_listener(3, 13, 80, GROUP);
    put_group();
    out = read_configuration();
    ck_assert_uint_eq(out->n_listeners, 2);
    ck_assert_str_eq(out->listeners[0]->load_balancer, "app/here/50dc6c495c0c9188");
    ck_assert_str_eq(out->listeners[0]->address, "10.0.0.1");
    ck_assert_str_eq(out->listeners[1]->load_balancer, "app/everywhere/50dc6c495c0c9188");
    ck_assert_str_eq(out->listeners[1]->address, "10.0.0.2");
    ck_assert_uint_eq(out->n_groups, 1);
    ck_assert_uint_eq(out->groups[0]->n_targets, 1);
    ck_assert_str_eq(out->groups[0]->targets[0]->address, "10.0.9.9");
    ck_assert(out->groups[0]->targets[0]->draining);
    balancer__configuration__free_unpacked(out, NULL);
}

TEST(of_two_listeners_at_one_port_the_older_is_served)
{
    Balancer__Configuration *out;

    put_balancer(1, "one", 0, NULL);
    put_balancer(2, "two", 2, NULL);
    put_listener(1, 22, 80, GROUP);
    put_listener(1, 23, 81, GROUP);
    put_listener(2, 21, 80, GROUP);
    out = read_configuration();
    ck_assert_uint_eq(out->n_listeners, 2);
    ck_assert_uint_eq(out->listeners[0]->seq, 21);
    ck_assert_uint_eq(out->listeners[1]->seq, 23);
    ck_assert_uint_eq(out->n_groups, 0); /* The target group does not exist. */
    balancer__configuration__free_unpacked(out, NULL);
}

TEST(at_a_shared_address_the_oldest_listener_has_its_port)
{
    Balancer__Configuration *out;

    attribute.value = T("10.0.0.1-10.0.0.2+127.0.0.1");
    put_balancer(1, "one", 0, NULL);
    put_balancer(2, "two", 1, NULL);
    put_listener(1, 22, 80, GROUP);
    put_listener(2, 21, 80, GROUP);
    put_listener(2, 23, 81, GROUP);
    out = read_configuration();
    ck_assert_uint_eq(out->n_listeners, 3);
    ck_assert_uint_eq(out->listeners[0]->seq, 21);
    ck_assert_str_eq(out->listeners[0]->shared_address, "127.0.0.1");
    ck_assert_str_eq(out->listeners[1]->shared_address, "");
    ck_assert_str_eq(out->listeners[2]->shared_address, "127.0.0.1");
    balancer__configuration__free_unpacked(out, NULL);
}

/* Nodes of version 0.2.0 know only the first list, and serve all of it over TCP. */
TEST(udp_listeners_have_a_list_and_ports_of_their_own)
{
    Balancer__Configuration *out;

    put_balancer(1, "one", 0, NULL);
    put_balancer(2, "two", 2, NULL);
    put_listener(1, 21, 53, GROUP);
    protocol = "UDP";
    put_listener(2, 22, 53, GROUP);
    protocol = "TCP_UDP";
    put_listener(2, 23, 54, GROUP);
    out = read_configuration();
    ck_assert_uint_eq(out->n_listeners, 2);
    ck_assert_uint_eq(out->listeners[0]->seq, 21);
    ck_assert_uint_eq(out->listeners[1]->seq, 23);
    ck_assert_uint_eq(out->n_udp_listeners, 2);
    ck_assert_uint_eq(out->udp_listeners[0]->seq, 22);
    ck_assert_uint_eq(out->udp_listeners[1]->seq, 23);
    balancer__configuration__free_unpacked(out, NULL);
}

TEST(a_port_of_a_floating_address_leads_to_one_listener_in_all_zones)
{
    Operator__FloatingAddress floating = OPERATOR__FLOATING_ADDRESS__INIT;
    Balancer__Configuration *out;

    floating.address = T("10.0.0.100");
    ck_assert_int_eq(table_put(w.txn, &floating_address_table, &floating), 0);
    put_balancer(1, "here", 0, "subnet-eu-1a");
    put_balancer(2, "there", 1, "subnet-eu-1b");
    put_listener(2, 21, 80, GROUP);
    put_listener(1, 22, 80, GROUP);
    protocol = "TCP_UDP";
    put_listener(1, 23, 81, GROUP);
    protocol = "HTTP";
    out = read_configuration();
    ck_assert_uint_eq(out->n_floating_addresses, 1);
    ck_assert_uint_eq(out->listeners[0]->n_floating_addresses, 0);
    ck_assert_str_eq(out->listeners[1]->floating_addresses[0], "10.0.0.100");
    ck_assert_str_eq(out->udp_listeners[0]->floating_addresses[0], "10.0.0.100");
    ck_assert_ptr_nonnull(strstr(out->missing_listener, "port 80"));
    balancer__configuration__free_unpacked(out, NULL);
}

TEST(a_worker_that_is_no_node_serves_nothing)
{
    Balancer__Configuration *out;

    put_balancer(1, "one", 0, NULL);
    put_listener(1, 22, 80, GROUP);
    attribute.value = T("none");
    out = read_configuration();
    ck_assert_uint_eq(out->n_listeners, 0);
    balancer__configuration__free_unpacked(out, NULL);
}

SUITE(.set_up = set_up, .tear_down = world_close);
