/* Tests task networks with IPv6. */
#include <netinet/icmp6.h>

#include "server/model/network/cidr.h"
#include "server/worker/network/public/ipv6.h"
#include "storage/files/file.h"
#include "tests/unit/net_world.h"

#define MACHINE "2001:db8::1"
#define ROUTER  "2001:db8::2"
#define OUTSIDE "nsenter --net=/run/outside "

static Supervise__Network outside;

static void open_dual_stack(void)
{
    open_outside(&outside);
    run_script("ip address add " MACHINE "/64 dev uplink nodad;"
               "ip address add fe80::9/64 dev uplink nodad;" OUTSIDE "ip address add " ROUTER
               "/64 dev eth0 nodad",
               NULL);
}

static Supervise__Network *task_up(const char *dir, unsigned number, bool ipv6)
{
    Network__Attachment attachment = NETWORK__ATTACHMENT__INIT;

    attachment.ipv6 = ipv6;
    return must_up(&(struct task_needs){.dir = dir,
                                        .address = "192.0.2.1",
                                        .task = number,
                                        .mode = AWSVPC,
                                        .attachment = &attachment});
}

static const char *ipv6_of(const Supervise__Network *task)
{
    return task->containers[0]->interface->ipv6_address;
}

static const char *gateway_of(const Supervise__Network *task, char out[CIDR_TEXT_BYTES])
{
    return ipv6_of_task(address_prefix(task, WORKER_NET_PREFIX) + 1, out);
}

/* Send a default router advertisement from fe80::2 on eth0. Runs inside a namespace. */
static int advertise(void *context)
{
    struct nd_router_advert advert = {.nd_ra_hdr = {.icmp6_type = ND_ROUTER_ADVERT}};
    struct sockaddr_in6 from = {.sin6_family = AF_INET6, .sin6_scope_id = if_nametoindex("eth0")};
    struct sockaddr_in6 all = from;
    scope(file_close) int fd = socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6);
    int hops = 255;

    (void)context;
    run_script("ip address replace fe80::2/64 dev eth0 nodad", NULL);
    advert.nd_ra_router_lifetime = htons(1800);
    inet_pton(AF_INET6, "fe80::2", &from.sin6_addr);
    inet_pton(AF_INET6, "ff02::1", &all.sin6_addr);
    ck_assert_int_eq(setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof hops), 0);
    ck_assert_int_eq(bind(fd, (struct sockaddr *)&from, sizeof from), 0);
    ck_assert_int_gt(sendto(fd, &advert, sizeof advert, 0, (struct sockaddr *)&all, sizeof all), 0);
    return 0;
}

static void await_learnt_route(void)
{
    netns_run(namespace_of(&outside), advertise, NULL);
    run_script("for i in $(seq 100); do ip -6 route show default proto ra | grep -q uplink && exit;"
               "sleep 0.1; done; exit 1",
               NULL);
}

TEST(tasks_reach_each_other_with_their_own_addresses_and_the_outside_with_the_machine_s)
{
    Supervise__Network *web, *plain, *neighbour, *remote;
    char expected[CIDR_TEXT_BYTES];

    open_dual_stack();
    plain = task_up(one, 1, false);
    web = task_up(one, 2, true);
    ck_assert_prints("ip -6 address show to " VPC_IPV6_ADDRESSES " tentative", "");
    serve(web, ipv6_of(web), 80); /* This fails for an address that is tentative. */
    serve(&outside, "::", 80);
    ck_assert_str_eq(ipv6_of(web), ipv6_of_task(address_prefix(web, 32), expected));
    ck_assert_str_eq(ipv6_of(plain), "");
    ck_assert_reply(web, ROUTER, 80, MACHINE);
    neighbour = task_up(one, 3, true);
    remote = task_up(other, 4, true);
    free_task_network(task_up(one, 5, false));
    ck_assert_reply(neighbour, ipv6_of(web), 80, ipv6_of(neighbour));
    ck_assert_reply(remote, ipv6_of(web), 80, ipv6_of(remote));
    ck_assert_reply(plain, ipv6_of(web), 80, "");
    for (unsigned i = 1; i <= 5; i++)
        ck_assert_int_eq(down(i == 4 ? other : one, i), 0);
    assert_clean();
    free_task_network(web);
    free_task_network(plain);
    free_task_network(neighbour);
    free_task_network(remote);
}

TEST(a_task_finds_both_addresses_in_its_hosts)
{
    Supervise__Network *task = task_up(one, 1, true);
    Ecs__ContainerDefinition web = {.name = "web", .hostname = "here"};
    scope(text_free) char *hosts = network_hosts(task, &web);
    scope(text_free) char *both = mem_format("%s here\n%s here\n", address_of(task), ipv6_of(task));

    ck_assert_ptr_nonnull(strstr(hosts, both));
    free_task_network(task);
}

TEST(a_task_reaches_neither_the_machine_nor_what_it_is_kept_from, .rows = 2)
{
    char *apis[] = {"192.0.2.2:4510", "[" ROUTER "]:4510", "[nonsense]:1", "m1:4510"};
    char gateway[CIDR_TEXT_BYTES];
    Supervise__Network *task;

    open_dual_stack();
    task = task_up(one, 1, true);
    ck_assert_int_eq(network_block_addresses(one, apis, 4), 0);
    if (_i)
        run_script("nft flush ruleset", NULL);
    ck_assert_int_eq(network_refresh(one), 0);
    serve(NULL, "::", 4510);
    serve(&outside, "::", 4510);
    serve(&outside, "::", 80);
    ck_assert_reply(&outside, MACHINE, 4510, ROUTER);
    ck_assert_reply(task, ROUTER, 80, MACHINE);
    ck_assert_reply(task, ROUTER, 4510, "");
    ck_assert_reply(task, MACHINE, 4510, "");
    ck_assert_reply(task, gateway_of(task, gateway), 4510, "");
    ck_assert_prints("nft list ruleset ip6 | grep -c 'fd00:ec2::/32.* reject'", "1\n");
    free_task_network(task);
}

TEST(a_task_does_not_call_nfs_servers_from_a_privileged_port)
{
    struct call call = {.address = ROUTER, .port = 2049, .source_port = 700};
    Supervise__Network *task;

    open_dual_stack();
    task = task_up(one, 1, true);
    serve(&outside, "::", 2049);
    ck_assert_reply(task, ROUTER, 2049, MACHINE);
    dial(task, &call);
    ck_assert_str_eq(call.reply, "");
    free_task_network(task);
}

TEST(a_bridge_has_ipv6_only_while_a_task_there_has)
{
    static const char is_off[] = "cat /proc/sys/net/ipv6/conf/cais?*-*/disable_ipv6";

    free_task_network(task_up(one, 1, false));
    ck_assert_prints(is_off, "1\n");
    ck_assert_prints("cat /proc/sys/net/ipv6/conf/all/forwarding; nft list tables ip6", "0\n");
    free_task_network(task_up(one, 2, true));
    ck_assert_prints(is_off, "0\n");
    ck_assert_int_eq(down(one, 2), 0);
    ck_assert_prints(is_off, "1\n");
}

TEST(a_machine_with_ipv6_switched_off_runs_the_task_without)
{
    Supervise__Network *task;

    run_script("echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6", NULL);
    task = task_up(one, 1, true);
    ck_assert_str_eq(ipv6_of(task), "");
    serve(task, "0.0.0.0", 80);
    ck_assert_reply(task, address_of(task), 80, address_of(task));
    free_task_network(task);
}

TEST(the_machine_keeps_and_learns_the_routes_that_routers_advertise)
{
    open_dual_stack();
    run_script("ip link add deaf type veth; echo 0 >/proc/sys/net/ipv6/conf/deaf/accept_ra", NULL);
    await_learnt_route();
    free_task_network(task_up(one, 1, true));
    ck_assert_prints("cd /proc/sys/net/ipv6/conf; cat all/forwarding deaf/accept_ra", "1\n0\n");
    ck_assert_prints("ip -6 route show default proto ra | grep -c uplink", "1\n");
    run_script("ip -6 route flush proto ra", NULL);
    await_learnt_route();
}

TEST(a_task_is_not_accepted_as_a_router, .rows = 2)
{
    Supervise__Network *liar = task_up(one, 1, true), *victim = task_up(one, 2, _i);
    scope(text_free) char *learnt =
        mem_format("ip -6 route show proto ra; nsenter --net=%s ip -6 route show proto ra",
                   namespace_of(victim));

    /* Behave as if br_netfilter were not loaded. */
    run_script("f=/proc/sys/net/bridge/bridge-nf-call-ip6tables; [ ! -e $f ] || echo 0 >$f", NULL);
    serve(victim, "0.0.0.0", 80);
    netns_run(namespace_of(liar), advertise, NULL);
    /* Arrives after the advertisement. */
    ck_assert_reply(liar, address_of(victim), 80, address_of(liar));
    ck_assert_prints(learnt, "");
    free_task_network(liar);
    free_task_network(victim);
}

/* The host sends one neighbour solicitation and then waits longer than the test runs. The early
 * packet would reach the task without passing its rules, and the later connection would stall. */
TEST(calls_to_an_address_before_a_task_has_it_neither_reach_nor_hide_the_task, .rows = 2)
{
    Supervise__Network *first = task_up(one, 1, true), *web;
    uint32_t next = address_prefix(first, 32) + 1;
    char text[CIDR_TEXT_BYTES];
    const char *address = _i ? ipv6_of_task(next, text) : strcpy(text, text_of(next));
    struct sockaddr_storage to = socket_address(address, 80);
    scope(file_close) int early = socket(to.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct call call = {.address = address, .port = 80};

    run_script("for file in /proc/sys/net/ipv?/neigh/cais*/retrans_time_ms; do "
               "echo 600000 >$file; done",
               NULL);
    ck_assert_int_eq(sendto(early, "x", 1, 0, (struct sockaddr *)&to, sizeof to), 1);
    ck_assert_prints("ip neighbour show nud incomplete | wc -l", "1\n");
    web = task_up(one, 2, true);
    ck_assert_str_eq(_i ? ipv6_of(web) : address_of(web), address);
    ck_assert_prints("ip neighbour show nud incomplete", "");
    serve(web, address, 80);
    dial(NULL, &call);
    ck_assert_str_ne(call.reply, "");
    free_task_network(first);
    free_task_network(web);
}

static const char *why_skipped(void)
{
    return ipv6_is_supported() ? networks_missing() : "this kernel has no IPv6";
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = why_skipped);
