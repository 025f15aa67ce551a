/*
 * Two workers on one machine (net_world.h) with packet filtering, and a network map that tests
 * modify.
 *
 * The map has the groups WEB and DB and the default group, each of which allows all egress and no
 * ingress. It also has the subnets NEAR and FAR, in two VPCs, without routes.
 */
#pragma once

#include "server/model/network/cidr.h"
#include "server/model/task/task_network.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/supervisor/message_file.h"
#include "tests/unit/net_world.h"

#define MADE(kind, digit) kind "-" VPC_USER_PREFIX "00000000000" digit
#define ALL               (-1)

enum { DEFAULT, WEB, DB, GROUPS };
enum { NEAR, FAR, SUBNETS };
enum { RULES_MAX = 4 };

struct rule_list {
    Network__Rule rules[RULES_MAX], *list[RULES_MAX];
};

static char *group_ids[GROUPS] = {DEFAULT_GROUP_ID, MADE("sg", "1"), MADE("sg", "2")};
static Network__Group groups[GROUPS], *group_list[GROUPS];
static struct rule_list ingress[GROUPS], egress[GROUPS];
static Network__Subnet subnets[SUBNETS], *subnet_list[SUBNETS], default_subnet;
static Network__Peer peers[2], *peer_list[2];
static Network__Cohort cohort, *cohort_list[] = {&cohort};
static Network__Layout layout;
static Network__Map map;

/* `other_side` is a CIDR block or a group id. */
static inline Network__Rule *add_rule(struct rule_list *to, size_t *count, int protocol, int port,
                                      const char *other_side)
{
    Network__Rule *rule = &to->rules[*count];

    ck_assert_uint_lt(*count, RULES_MAX);
    network__rule__init(rule);
    rule->protocol = protocol;
    rule->from_port = rule->to_port = port;
    *(strchr(other_side, '/') ? &rule->cidr : &rule->group_id) = (char *)other_side;
    return to->list[(*count)++] = rule;
}

static inline void allow_ingress(size_t group, int protocol, int port, const char *from)
{
    add_rule(&ingress[group], &groups[group].n_ingress, protocol, port, from);
}

static inline void allow_egress(size_t group, int protocol, int port, const char *to)
{
    add_rule(&egress[group], &groups[group].n_egress, protocol, port, to);
}

static inline void update(const char *dir, bool doubts)
{
    char *problem = NULL;
    int r = filter_update(dir, NULL, doubts, &problem);

    ck_assert_msg(r == 0, "%d: %s", r, problem ? problem : "");
}

/* Send the current map to both workers. */
static inline void publish_map(void)
{
    ck_assert_int_eq(message_file_write(one, "network-map", &map.base), 0);
    ck_assert_int_eq(message_file_write(other, "network-map", &map.base), 0);
    update(one, false);
    update(other, false);
}

static inline void fill_layout(void)
{
    static char *const subnet_ids[] = {MADE("subnet", "1"), MADE("subnet", "2")};
    static char *const vpc_ids[] = {MADE("vpc", "1"), MADE("vpc", "2")};

    for (size_t i = 0; i < GROUPS; i++) {
        network__group__init(group_list[i] = &groups[i]);
        groups[i].id = group_ids[i];
        groups[i].vpc_id = vpc_ids[NEAR];
        groups[i].ingress = ingress[i].list;
        groups[i].egress = egress[i].list;
        allow_egress(i, ALL, ALL, "0.0.0.0/0");
        allow_egress(i, ALL, ALL, "::/0");
    }
    for (size_t i = 0; i < SUBNETS; i++) {
        network__subnet__init(subnet_list[i] = &subnets[i]);
        subnets[i].id = subnet_ids[i];
        subnets[i].vpc_id = vpc_ids[i];
        subnets[i].cidr = "10.0.1.0/24";
    }
    network__subnet__init(&default_subnet);
    default_subnet.vpc_id = VPC_ID;
    network__layout__init(&layout);
    layout.groups = group_list;
    layout.n_groups = GROUPS;
    layout.subnets = subnet_list;
    layout.n_subnets = SUBNETS;
    layout.default_subnet = &default_subnet;
}

static inline void filter_set_up(void)
{
    static Network__Version version = NETWORK__VERSION__INIT;
    static Network__Host host = NETWORK__HOST__INIT;

    fill_layout();
    for (size_t i = 0; i < 2; i++) {
        network__peer__init(peer_list[i] = &peers[i]);
        peers[i].seq = i + 1;
        peers[i].worker_id = i ? "other" : "one";
        peers[i].address = i ? "127.1.0.2" : "127.1.0.1";
        peers[i].host = &host;
        ck_assert_int_eq(filter_enable(i ? other : one, &peers[i], true), 0);
    }
    network__map__init(&map);
    map.version = &version;
    map.complete = true;
    map.layout = &layout;
    map.peers = peer_list;
    map.n_peers = 2;
    map.cohorts = cohort_list;
    publish_map();
}

/* Set whether bridged traffic also passes through the IP hooks. A kernel without br_netfilter
 * behaves as if this were off. */
static inline void use_br_netfilter(bool on)
{
    scope(text_free) char *script =
        mem_format("cd /proc/sys/net/bridge 2>/dev/null || exit 0;"
                   "echo %1$d >bridge-nf-call-iptables; echo %1$d >bridge-nf-call-ip6tables",
                   on);

    run_script(script, NULL);
}

/* `subnet` is NULL for a zone's default subnet. */
static inline Network__Attachment attachment_of(size_t group, const Network__Subnet *subnet)
{
    Network__Attachment attachment = NETWORK__ATTACHMENT__INIT;

    attachment.vpc_id = subnet ? subnet->vpc_id : VPC_ID;
    attachment.subnet_id = subnet ? subnet->id : "subnet-" VPC_DIGITS;
    attachment.group_ids = &group_ids[group];
    attachment.n_group_ids = 1;
    attachment.ipv6 = true;
    return attachment;
}

/* The networks of a test, which are freed after it. Their tasks are numbered from 1. */
static Supervise__Network *started[8];
static unsigned started_count;

static inline Supervise__Network *start(struct task_needs needs)
{
    ck_assert_uint_lt(started_count, sizeof started / sizeof *started);
    needs.address = needs.dir == one ? "127.1.0.1" : "127.1.0.2";
    needs.task = started_count + 1;
    return started[started_count++] = must_up(&needs);
}

static inline Supervise__Network *task_in(const char *dir, size_t group,
                                          const Network__Subnet *subnet)
{
    const Network__Attachment attachment = attachment_of(group, subnet);

    return start((struct task_needs){.dir = dir, .mode = AWSVPC, .attachment = &attachment});
}

static inline void filter_tear_down(void)
{
    while (started_count > 0)
        free_task_network(started[--started_count]);
}

/* Make this task the map's only member. */
static inline void list_member(const Supervise__Network *task)
{
    static uint64_t seq = 1;
    static uint32_t address;

    ck_assert(ipv4_parse(address_of(task), &address));
    network__cohort__init(&cohort);
    cohort.attachment = task->attachment;
    cohort.task_seqs = &seq;
    cohort.addresses = &address;
    cohort.n_task_seqs = cohort.n_addresses = map.n_cohorts = 1;
}

static inline const char *gateway_of(const Supervise__Network *task)
{
    return text_of(address_prefix(task, WORKER_NET_PREFIX) + 1);
}

static inline void run_in(const Supervise__Network *task, const char *script)
{
    scope(text_free) char *entered =
        mem_format("nsenter --net=%s sh -ec '%s'", namespace_of(task), script);

    run_script(entered, NULL);
}
