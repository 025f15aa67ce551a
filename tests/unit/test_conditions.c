/*
 * Tests for parsing traffic faults, and for the link conditions they produce between peers.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/faults/fault.h"
#include "server/lab/network/conditions/traffic.h"
#include "server/lab/network/processes/port_table.h"
#include "server/lab/rehearsal/scenario.h"
#include "tests/unit/cases.h"

/* Nodes are assigned to zones a, b and c in rotation. */
enum { M1, M2, W1 = 3, W2, W3, NODES = 9 };

static const struct traffic_peer web_a = {TRAFFIC_PEER_TASK, W1, false, "0a", "web", 0};
static const struct traffic_peer web_b = {TRAFFIC_PEER_TASK, W2, false, "0b", "web", 0};
static const struct traffic_peer db_c = {TRAFFIC_PEER_TASK, W3, true, "0c", "db", 0};
static const struct traffic_peer balancer_a = {.kind = TRAFFIC_PEER_BALANCER, .node = W1};
static const struct traffic_peer balancer_b = {.kind = TRAFFIC_PEER_BALANCER, .node = W2};
static const struct traffic_peer m1 = {.kind = TRAFFIC_PEER_NODE, .node = M1};
static const struct traffic_peer m2 = {.kind = TRAFFIC_PEER_NODE, .node = M2};
static const struct traffic_peer outside;

static struct layout *layout;
static struct conditions *conditions;

static void set_up(void)
{
    struct layout_options options;

    layout_options_default(&options);
    layout = layout_new(&options);
    ck_assert_uint_eq(layout->node_count, NODES);
    conditions = conditions_new(layout, &(struct latencies){0});
}

static void tear_down(void)
{
    conditions_free(conditions);
    layout_free(layout);
}

/* ---- rules */

static bool everywhere[NODES] = {1, 1, 1, 1, 1, 1, 1, 1, 1};
static bool in_a[NODES] = {1, 0, 0, 1, 0, 0, 1, 0, 0};
static char chosen[][TARGET_ID_SIZE] = {"0b"};
static const struct target zone_a = {.nodes = in_a};
static const struct target web = {.service = "web", .nodes = everywhere};
static const struct target one_of_web = {
    .service = "web", .nodes = everywhere, .chosen = chosen, .chosen_count = 1};

#define TASKS(...)                                                                                 \
    {                                                                                              \
        .affects_tasks = true, .impairment.cut = true, __VA_ARGS__                                 \
    }

static const struct {
    const char *why;
    struct traffic_rule rule;
    const struct traffic_peer *from, *to;
    bool holds;
} rules[] = {
    {"others include the outside", TASKS(.a = {RULE_TARGET, &web}), &outside, &web_a, true},
    {"a service is not its others", TASKS(.a = {RULE_TARGET, &web}), &web_a, &web_b, false},
    {"it can be both ends", TASKS(.a = {RULE_TARGET, &web}, .b = {RULE_TARGET, &web}), &web_a,
     &web_b, true},
    {"a task reaches itself", TASKS(.a = {RULE_TARGET, &web}, .b = {RULE_TARGET, &web}), &web_a,
     &web_a, false},
    {"who was chosen", TASKS(.a = {RULE_TARGET, &one_of_web}), &web_b, &db_c, true},
    {"who was not", TASKS(.a = {RULE_TARGET, &one_of_web}), &web_a, &db_c, false},
    {"a zone has a balancer", TASKS(.a = {RULE_TARGET, &zone_a}), &balancer_a, &web_b, true},
    {"and is whole within", TASKS(.a = {RULE_TARGET, &zone_a}), &balancer_a, &web_a, false},
    {"tasks are not links", TASKS(.a = {RULE_TARGET, &zone_a}), &m1, &m2, false},
    {"all are", TASKS(.a = {RULE_TARGET, &zone_a}, .affects_links = true), &m1, &m2, true},
    {"the one way", TASKS(.a.kind = RULE_BALANCERS, .one_way = true), &balancer_b, &db_c, true},
    {"the other", TASKS(.a.kind = RULE_BALANCERS, .one_way = true), &db_c, &balancer_b, false},
};

TEST(a_rule_matches_the_same_endpoints_after_packing_and_unpacking, .rows = ROWS(rules))
{
    scope(buffer_fini) struct buffer packed = {0};
    struct conditions *unpacked;

    conditions_add(conditions, 1, &rules[_i].rule);
    conditions_pack(conditions, &packed);
    conditions_remove(conditions, 1);
    ck_assert(conditions_are_clear(conditions));
    unpacked = conditions_unpack(layout, (struct bytes){packed.base, packed.len});
    memset(packed.base, 0, packed.len);
    ck_assert_msg(conditions_impairment(unpacked, rules[_i].from, rules[_i].to).cut ==
                      rules[_i].holds,
                  "%s", rules[_i].why);
    conditions_free(unpacked);
}

TEST(rules_and_latencies_add_up)
{
    struct traffic_rule rule = {.a = {RULE_TARGET, &web},
                                .affects_tasks = true,
                                .impairment = {false, 10, 1, 500000, 8000}};
    struct latencies latencies;

    ck_assert_ptr_null(latencies_parse("eu-us, a-b=0.3ms", 3, &latencies));
    conditions_add(conditions, 1, &(struct traffic_rule){.latencies = &latencies});
    conditions_add(conditions, 2, &rule);
    rule.impairment.rate_bps = 9000;
    conditions_add(conditions, 3, &rule);
    ck_assert(impairment_equals(conditions_impairment(conditions, &web_a, &db_c),
                                (struct impairment){false, 40020, 2, 750000, 8000}));
    conditions_remove(conditions, 2);
    ck_assert_uint_eq(conditions_impairment(conditions, &web_a, &outside).delay_us, 10);
    ck_assert_uint_eq(conditions_impairment(conditions, &m2, &m1).delay_us, 150);
}

TEST(a_rule_with_a_port_adds_to_the_others_only_there)
{
    struct traffic_rule rule = {
        .a = {RULE_TARGET, &web}, .affects_tasks = true, .impairment.delay_us = 1};

    conditions_add(conditions, 1, &rule);
    rule.port = 443;
    conditions_add(conditions, 2, &rule);
    rule.port = 80;
    conditions_add(conditions, 3, &rule);
    ck_assert_uint_eq(conditions_impairment_at(conditions, &web_a, &db_c, 80).delay_us, 2);
    ck_assert_uint_eq(conditions_impairment_at(conditions, &web_a, &db_c, 81).delay_us, 1);
    ck_assert_uint_eq(conditions_next_port(conditions, 0), 80);
    ck_assert_uint_eq(conditions_next_port(conditions, 80), 443);
    ck_assert_uint_eq(conditions_next_port(conditions, 443), 0);
}

TEST(each_pair_has_one_back_end)
{
    ck_assert_int_eq(traffic_path_of(&m1, &m2), TRAFFIC_LINKS);
    ck_assert_int_eq(traffic_path_of(&balancer_a, &db_c), TRAFFIC_CONTAINERS);
    ck_assert_int_eq(traffic_path_of(&web_a, &outside), TRAFFIC_PROCESSES);
    ck_assert_int_eq(traffic_path_of(&outside, &balancer_a), TRAFFIC_PATHS);
    ck_assert_int_eq(traffic_path_of(&web_a, &m1), TRAFFIC_PATHS);
}

/* ---- parsing */

static const struct {
    const char *text;
    enum scenario_kind kind;
    bool relay;
} statements[] = {
    {"cut zone:a zone:b one-way", SCENARIO_ORDER, false},
    {"delay random worker leader 20ms", SCENARIO_ORDER, false},
    {"cut zone:a for 1s", SCENARIO_FAULT, false},
    {"delay m1 m2 0.5ms jitter 1ms", SCENARIO_FAULT, false},
    {"cut all zone of leader", SCENARIO_FAULT, true},
    {"cut 2 of web 30% of db in b one-way", SCENARIO_FAULT, true},
    {"delay web 80ms jitter 10ms loss 0.1% one-way for 1s", SCENARIO_FAULT, true},
    {"reset balancer w1", SCENARIO_FAULT, true},
    {"bandwidth zone:a 1.5Mbit/s", SCENARIO_FAULT, true},
    {"flap web outside every 1s", SCENARIO_FAULT, true},
    {"cut zone:a zone:b port 5432", SCENARIO_FAULT, true},
    {"delay w1 w2 80ms port 80 one-way", SCENARIO_FAULT, true},
    {"delay web port 80ms", SCENARIO_FAULT, true},
    {"http-error web 20% for 1s", SCENARIO_FAULT, true},
    {"dns-error web *.example.com nxdomain", SCENARIO_FAULT, false},
    {"chaos 5 faults in 1s of aws-error", SCENARIO_CHAOS, true},
    {"brown-out zone:a", SCENARIO_FAULT, true},
    {"chaos 5 faults in 1s", SCENARIO_CHAOS, true},
    {"chaos 5 faults in 1s of control-plane cut", SCENARIO_CHAOS, false},
    {"chaos 5 faults in 1s of kill", SCENARIO_CHAOS, false},
    {"latencies us-east for 1s", SCENARIO_FAULT, true},
};

TEST(a_scenario_gets_a_relay_if_it_touches_tasks, .rows = ROWS(statements))
{
    scope(scenario_free) struct scenario *scenario = NULL;

    ck_assert_pstr_eq(scenario_read(statements[_i].text, &layout->options, false, &scenario), NULL);
    ck_assert_int_eq(scenario->steps[0].kind, statements[_i].kind);
    ck_assert_int_eq(scenario->layout->options.relay, statements[_i].relay);
}

TEST(latencies_are_the_lab_s_if_they_come_first)
{
    scope(scenario_free) struct scenario *scenario = NULL;

    ck_assert_ptr_null(scenario_read("latencies a-b=1ms  a-c=2ms; zones 4; latencies eu-us; heal;"
                                     "latencies none",
                                     &layout->options, false, &scenario));
    ck_assert_str_eq(scenario->layout->options.latencies, "eu-us");
    ck_assert_uint_eq(scenario->step_count, 2);
}

static const char *const invalid_scenarios[][2] = {
    {"delay web db 80", "80: expected a time"},
    {"delay web db 0ms", "a time above 0"},
    {"delay web -1ms", "-1ms: expected a time"},
    {"delay web 1e3ms", "1e3ms: expected a time"},
    {"delay tasks 5ms", "expected delay [tasks|all] A"},
    {"loss web 101%", "101%: expected a percentage"},
    {"loss web", "expected a percentage"},
    {"bandwidth web 10mb", "10mb: expected a rate"},
    {"cut all web", "links only between nodes"},
    {"cut balancer outside", "expected tasks, nodes or a zone"},
    {"reset web db one-way", "both directions"},
    {"flap web every 10ms", "at least 200ms"},
    {"cut web port 0", "expected a port from 1 to 65535"},
    {"cut all zone:a port 80", "omit `all`"},
    {"isolate web port 80", "port: unexpected here"},
    {"http-error web 200", "from 400 to 599"},
    {"http-error web path /a/*", "the start of a path"},
    {"lost-response web 503", "503: unexpected here"},
    {"aws-error web 502", "expected 500 or 503"},
    {"aws-throttle web sqs:*", "such as sqs or sqs:SendMessage"},
    {"aws-throttle web s3:GetObject", "do not name their operation"},
    {"dns-error web http://db", "expected a name"},
    {"latencies mars", "mars: expected same-city"},
    {"latencies a-d=1ms", "two of the zones a to c"},
    {"latencies a-c=1ms; zones 2", "two of the zones a to b"},
    {"latencies", "expected a preset"},
};

TEST(an_invalid_scenario_is_refused_with_a_reason, .rows = ROWS(invalid_scenarios))
{
    struct scenario *scenario = NULL;
    scope(text_free) char *problem =
        scenario_read(invalid_scenarios[_i][0], &layout->options, false, &scenario);

    ck_assert_msg(problem && strstr(problem, invalid_scenarios[_i][1]), "%s: %s",
                  invalid_scenarios[_i][0], problem);
}

/* ---- listener lookup */

static union endpoint at(uint32_t address)
{
    return (union endpoint){
        .v4 = {.sin_family = AF_INET, .sin_port = htons(80), .sin_addr.s_addr = htonl(address)}};
}

static void add_listener(struct port_table *book, const struct traffic_peer *party,
                         union endpoint where)
{
    ck_assert_int_eq(port_table_add(book, &(struct port_entry){.at = where, .peer = *party}), 0);
}

TEST(the_last_listener_counts_and_balancers_share)
{
    bool *is_off = mem_new_array(bool, layout->node_count);
    struct port_table *book = port_table_new(layout, is_off);
    union endpoint any = {.v6 = {.sin6_family = AF_INET6, .sin6_port = htons(80)}};

    add_listener(book, &web_a, at(1));
    ck_assert(traffic_peer_equals(port_table_find(book, endpoint_mapped(at(1).v4), 0), &web_a));
    ck_assert_ptr_null(port_table_find(book, at(2), 0));
    add_listener(book, &web_b, any);
    ck_assert(traffic_peer_equals(port_table_find(book, at(1), 0), &web_b));
    add_listener(book, &balancer_a, at(1));
    add_listener(book, &balancer_b, at(1));
    ck_assert(traffic_peer_equals(port_table_find(book, at(1), 0), &balancer_a));
    ck_assert(traffic_peer_equals(port_table_find(book, at(1), 1), &balancer_b));
    is_off[balancer_a.node] = true;
    ck_assert(traffic_peer_equals(port_table_find(book, at(1), 0), &balancer_b));
    port_table_sweep(book);
    ck_assert(traffic_peer_equals(port_table_find(book, at(1), 1), &balancer_a));
    is_off[balancer_a.node] = false;
    port_table_sweep(book);
    ck_assert_ptr_null(port_table_find(book, at(1), 0));
    port_table_free(book);
    free(is_off);
}

/* ---- NAT gateways */

static bool only_w1[NODES] = {[W1] = true};
static const struct target w1 = {.nodes = only_w1};

static const struct {
    const char *why;
    struct traffic_rule rule;
    bool reaches;
} gateways[] = {
    {"an isolated zone", TASKS(.a = {RULE_TARGET, &zone_a}), false},
    {"a zone without the outside", TASKS(.a = {RULE_TARGET, &zone_a}, .b = {RULE_OUTSIDE, NULL}),
     false},
    {"a zone that the caller is cut off from",
     TASKS(.a = {RULE_TARGET, &one_of_web}, .b = {RULE_TARGET, &zone_a}), false},
    {"one machine is not the zone", TASKS(.a = {RULE_TARGET, &w1}), true},
    {"a cut that spares tasks",
     {.a = {RULE_TARGET, &zone_a}, .affects_links = true, .impairment.cut = true},
     true},
};

TEST(a_gateway_fails_with_all_of_its_zone)
{
    struct conditions *copy;

    for (size_t i = 0; i < sizeof gateways / sizeof *gateways; i++) {
        conditions_add(conditions, 1, &gateways[i].rule);
        ck_assert_msg(conditions_reach_through(conditions, &web_b, 0) == gateways[i].reaches, "%s",
                      gateways[i].why);
        conditions_remove(conditions, 1);
    }
    ck_assert(conditions_set_dark_zones(conditions, 1U << 0));
    copy = conditions_copy(conditions);
    ck_assert(!conditions_are_clear(copy));
    ck_assert(!conditions_reach_through(copy, &web_b, 0));
    ck_assert(conditions_reach_through(copy, &web_b, 2));
    conditions_free(copy);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
