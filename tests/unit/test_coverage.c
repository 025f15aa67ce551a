/* Tests that a load balancer's state, and its services' condition, say whether a node serves it. */
#include "server/model/balancing/node_addresses.h"
#include "tests/unit/balancing_calls.h"
#include "tests/unit/cases.h"

#define ONE_ADDRESS "192.0.2.1"
#define IN_A        ",'Subnets':['subnet-us-east-1a']"
#define IN_B        ",'Subnets':['subnet-us-east-1b']"

static void set_up(void)
{
    world_open();
    cluster_balancers = NULL;
}

/* Create a network load balancer, if it is new, and a listener with its own target group. */
static void listen_on(const char *name, const char *more, const char *protocol, int port)
{
    scope(text_free) char *balancer = extract_text(
        balancing_ok("CreateLoadBalancer", "{'Name':'%s','Type':'network'%s}", name, more),
        "LoadBalancers.0.LoadBalancerArn");
    scope(text_free) char *group =
        extract_text(balancing_ok("CreateTargetGroup", "{'Name':'%s-%d','Protocol':'%s','Port':80}",
                                  name, port, protocol),
                     "TargetGroups.0.TargetGroupArn");

    balancing_do("CreateListener",
                 "{'LoadBalancerArn':'%s','Protocol':'%s','Port':%d,'DefaultActions':[{'Type':"
                 "'forward','TargetGroupArn':'%s'}]}",
                 balancer, protocol, port, group);
}

static void expect_state(const char *name, const char *code, const char *reason)
{
    json_auto_t *json = balancing_ok("DescribeLoadBalancers", "{'Names':['%s']}", name);
    const char *actual;

    ck_assert_str_eq(text_at(json, "LoadBalancers.0.State.Code"), code);
    actual = text_at(json, "LoadBalancers.0.State.Reason");
    ck_assert_msg(strstr(actual, reason ? reason : "(absent)"), "%s", actual);
}

static const struct {
    const char *why, *addresses;
    const char *older_zones, *older_protocol, *newer_zones, *newer_protocol;
    const char *code;
} rivals[] = {
    {"one address", ONE_ADDRESS, "", "TCP", "", "TCP", "failed"},
    {"a shared address adds no port", ONE_ADDRESS "+192.0.2.9", "", "TCP", "", "TCP", "failed"},
    {"an address for each", "192.0.2.1-192.0.2.2", "", "TCP", "", "TCP", "active"},
    {"different protocols", ONE_ADDRESS, "", "TCP", "", "UDP", "active"},
    {"only UDP is left", ONE_ADDRESS, "", "TCP", "", "TCP_UDP", "active_impaired"},
    {"different zones", ONE_ADDRESS, IN_A, "TCP", IN_B, "TCP", "active"},
    {"one zone is left", ONE_ADDRESS, IN_A, "TCP", "", "TCP", "active"},
    {"no zone is left", ONE_ADDRESS, "", "TCP", IN_B, "TCP", "failed"},
};

TEST(a_load_balancer_whose_port_is_taken_is_not_active, .rows = ROWS(rivals))
{
    cluster_balancers = rivals[_i].addresses;
    register_worker(1);
    register_worker(2);
    listen_on("older", rivals[_i].older_zones, rivals[_i].older_protocol, 80);
    listen_on("newer", rivals[_i].newer_zones, rivals[_i].newer_protocol, 80);
    expect_state("older", "active", NULL);
    expect_state("newer", rivals[_i].code,
                 strcmp(rivals[_i].code, "active") == 0
                     ? NULL
                     : "Its port 80 is not served: the load balancer older has the same address");
}

TEST(the_state_follows_listeners_and_nodes)
{
    scope(text_free) char *older =
        extract_text(balancing_ok("CreateLoadBalancer", "{'Name':'older','Type':'network'}"),
                     "LoadBalancers.0.LoadBalancerArn");

    expect_state("older", "active", "--balancer"); /* Terraform waits for this. */
    listen_on("older", "", "TCP", 80);
    expect_state("older", "provisioning", "--balancer");
    cluster_balancers = ONE_ADDRESS;
    register_worker(1);
    expect_state("older", "active", NULL);
    listen_on("newer", "", "TCP", 80);
    listen_on("newer", "", "TCP", 81);
    expect_state("newer", "active_impaired", "port 80");
    balancing_do("DeleteLoadBalancer", "{'LoadBalancerArn':'%s'}", older);
    expect_state("newer", "active", NULL);
    lose_worker(1);
    expect_state("newer", "provisioning", "--balancer");
}

SUITE(.set_up = set_up, .tear_down = world_close);
