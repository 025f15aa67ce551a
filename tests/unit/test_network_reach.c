/* Tests reachability between tasks, the host and the outside. */
#include "server/worker/network/public/sysctl.h"
#include "storage/files/file.h"
#include "tests/unit/net_world.h"

TEST(tasks_are_reached_from_outside_and_reach_out)
{
    struct task_needs needs = {.dir = one,
                               .address = "192.0.2.1",
                               .task = 1,
                               .mode = BRIDGE,
                               .container_port = 80,
                               .host_port = 8080};
    Supervise__Network outside, *web, *neighbour;
    struct call call = {.address = "192.0.2.1", .port = 8080};

    open_outside(&outside);
    web = must_up(&needs);
    needs = (struct task_needs){.dir = one, .address = "192.0.2.1", .task = 2, .mode = BRIDGE};
    neighbour = must_up(&needs);
    serve(web, "0.0.0.0", 80);
    serve(&outside, "0.0.0.0", 80);
    /* The client's address is preserved. */
    ck_assert_reply(&outside, "192.0.2.1", 8080, "192.0.2.2");
    ck_assert_reply(&outside, "192.0.2.1", 80, "");
    ck_assert_reply(web, "192.0.2.2", 80, "192.0.2.1");
    dial(neighbour, &call);
    ck_assert_str_ne(call.reply, "");
    dial(web, &call);
    ck_assert_str_ne(call.reply, "");
    free_task_network(web);
    free_task_network(neighbour);
}

TEST(another_machine_that_has_a_route_reaches_an_address_of_its_own)
{
    struct task_needs needs = {.dir = one, .address = "192.0.2.1", .task = 1, .mode = AWSVPC};
    Supervise__Network outside, *web, *hidden;

    open_outside(&outside);
    web = must_up(&needs);
    needs = (struct task_needs){.dir = one, .address = "192.0.2.1", .task = 2, .mode = BRIDGE};
    hidden = must_up(&needs);
    run_script("nsenter --net=/run/outside ip route add 10.64.0.0/10 via 192.0.2.1", NULL);
    serve(web, "0.0.0.0", 80);
    serve(hidden, "0.0.0.0", 80);
    ck_assert_reply(&outside, address_of(web), 80, "192.0.2.2");
    ck_assert_reply(&outside, address_of(hidden), 80, "");
    free_task_network(web);
    free_task_network(hidden);
}

TEST(tasks_of_two_workers_talk_at_their_own_addresses)
{
    Supervise__Network *web = must_up(&(struct task_needs){
        .dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC, .container_port = 80});
    Supervise__Network *client = must_up(
        &(struct task_needs){.dir = other, .address = "127.1.0.2", .task = 2, .mode = AWSVPC});
    Supervise__Network *hidden = must_up(&(struct task_needs){
        .dir = other, .address = "127.1.0.2", .task = 3, .mode = BRIDGE, .container_port = 80});

    serve(web, "0.0.0.0", 80);
    serve(hidden, "0.0.0.0", 80);
    ck_assert_str_eq(web->containers[0]->bindings[0]->address, address_of(web));
    ck_assert_reply(client, address_of(web), 80, address_of(client));
    ck_assert_reply(web, address_of(hidden), 80, "");
    ck_assert_int_eq(down(one, 1), 0);
    ck_assert_int_eq(down(other, 2), 0);
    ck_assert_reply(hidden, address_of(hidden), 80, address_of(hidden));
    ck_assert_int_eq(down(other, 3), 0);
    free_task_network(web);
    free_task_network(client);
    free_task_network(hidden);
}

struct datagram {
    const char *address;
    uint16_t port;
    char reply[REPLY_MAX];
};

static int exchange(void *context)
{
    struct datagram *datagram = context;
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(datagram->port)};
    struct timeval timeout = {.tv_sec = HANG_S};
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    inet_pton(AF_INET, datagram->address, &to.sin_addr);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    return connect(fd, (struct sockaddr *)&to, sizeof to) < 0 || send(fd, "x", 1, 0) < 0 ||
                   recv(fd, datagram->reply, sizeof datagram->reply - 1, 0) < 0
               ? -errno
               : 0;
}

/* Route the task's loopback traffic to `gateway`, as a container that may change its own network
 * could. */
static void reroute_loopback(const Supervise__Network *task, const char *gateway)
{
    scope(text_free) char *script =
        mem_format("in='nsenter --net=%s ip'; $in addr del 127.0.0.1/16 dev lo &&"
                   "$in route add 127.0.0.0/8 via %s",
                   namespace_of(task), gateway);

    run_script(script, NULL);
}

TEST(a_task_does_not_reach_the_machine)
{
    Supervise__Network *task = must_up(&(struct task_needs){
        .dir = one, .address = "127.1.0.1", .task = 1, .mode = BRIDGE, .container_port = 80});
    scope(text_free) char *gateway =
        mem_string(text_of(address_prefix(task, WORKER_NET_PREFIX) + 1));

    serve(NULL, "0.0.0.0", 4510);
    ck_assert_reply(NULL, gateway, 4510, gateway);
    ck_assert_reply(task, gateway, 4510, "");
    ck_assert_reply(task, "127.1.0.1", 4510, "");
    ck_assert_reply(task, "169.254.169.254", 80, "");
    free_task_network(task);
}

static const Ecs__NetworkMode__Value bridged[] = {BRIDGE, AWSVPC};

TEST(host_gateway_opens_the_machine_to_one_task_except_for_the_api, .rows = 2)
{
    struct task_needs needs = {
        .dir = one, .address = "127.1.0.1", .task = 1, .mode = bridged[_i], .calls_machine = true};
    Supervise__Network *task = must_up(&needs), *neighbour;
    scope(text_free) char *gateway =
        mem_string(text_of(address_prefix(task, WORKER_NET_PREFIX) + 1));

    needs.task = 2;
    needs.calls_machine = false;
    neighbour = must_up(&needs);
    serve(NULL, "0.0.0.0", 11434);
    serve(NULL, "0.0.0.0", 4510);
    ck_assert_int_eq(network_block_addresses(one, (char *[]){"manager-1:4510"}, 1), 0);
    ck_assert_int_eq(network_refresh(one), 0);
    ck_assert_reply(task, gateway, 11434, address_of(task));
    ck_assert_reply(task, gateway, 4510, "");
    ck_assert_reply(task, "127.1.0.1", 11434, "");
    ck_assert_reply(neighbour, gateway, 11434, "");
    free_task_network(task);
    free_task_network(neighbour);
}

TEST(only_a_privileged_task_calls_nfs_servers_from_a_privileged_port, .rows = 2)
{
    struct task_needs needs = {.dir = one, .address = "192.0.2.1", .task = 1, .mode = bridged[_i]};
    struct call call = {.address = "192.0.2.2", .port = 2049, .source_port = 700};
    Supervise__Network outside, *ordinary, *privileged;

    open_outside(&outside);
    ordinary = must_up(&needs);
    needs.task = 2;
    needs.privileged = true;
    privileged = must_up(&needs);
    serve(&outside, "0.0.0.0", 2049);
    ck_assert_reply(ordinary, "192.0.2.2", 2049, "192.0.2.1");
    dial(ordinary, &call);
    ck_assert_str_eq(call.reply, "");
    dial(privileged, &call);
    ck_assert_str_eq(call.reply, "192.0.2.1");
    free_task_network(ordinary);
    free_task_network(privileged);
}

TEST(in_a_laboratory_tasks_reach_published_ports, .rows = 2)
{
    Supervise__Network *web = must_up(&(struct task_needs){.dir = one,
                                                           .address = "127.1.0.1",
                                                           .task = 1,
                                                           .mode = BRIDGE,
                                                           .container_port = 80,
                                                           .host_port = 8080});
    Supervise__Network *neighbour = must_up(
        &(struct task_needs){.dir = one, .address = "127.1.0.1", .task = 2, .mode = bridged[_i]});
    Supervise__Network *stranger = must_up(
        &(struct task_needs){.dir = other, .address = "127.2.0.1", .task = 3, .mode = bridged[_i]});
    scope(text_free) char *bridge = mem_string(text_of(address_prefix(web, WORKER_NET_PREFIX) + 1));

    serve(web, "0.0.0.0", 80);
    ck_assert_reply(stranger, "127.1.0.1", 8080, address_of(stranger));
    ck_assert_reply(neighbour, "127.1.0.1", 8080, bridge);
    ck_assert_reply(web, "127.1.0.1", 8080, bridge); /* Itself. */
    serve(stranger, "127.0.0.1", 8080);
    ck_assert_reply(stranger, "127.0.0.1", 8080, "127.0.0.1");
    free_task_network(web);
    free_task_network(neighbour);
    free_task_network(stranger);
    ck_assert_int_eq(down(one, 1) | down(one, 2) | down(other, 3), 0);
    assert_clean();
}

TEST(in_a_laboratory_tasks_reach_published_ranges_and_datagrams)
{
    struct task_needs needs = {.dir = one,
                               .address = "127.1.0.1",
                               .task = 1,
                               .mode = BRIDGE,
                               .range = "9000-9003",
                               .udp = true};
    Supervise__Network *web = must_up(&needs), *client;
    struct datagram datagram = {.address = "127.1.0.1", .port = host_port_of(web) + 3U};

    needs = (struct task_needs){.dir = other, .address = "127.2.0.1", .task = 2, .mode = BRIDGE};
    client = must_up(&needs);
    serve_as(web, "0.0.0.0", 9003, "web");
    ck_assert_int_eq(netns_run(namespace_of(client), exchange, &datagram), 0);
    ck_assert_str_eq(datagram.reply, "web");
    free_task_network(web);
    free_task_network(client);
}

/* A lab's managers, workers and API listen on such addresses, as do other servers on the host. */
static const struct {
    const char *address;
    uint16_t port;
} private_servers[] = {{"127.1.1.1", 4510}, {"127.1.0.1", 7000}, {"127.2.0.1", 53},
                       {"127.0.0.1", 4510}, {"127.0.0.53", 53},  {"127.255.255.254", 80}};

TEST(in_a_laboratory_tasks_reach_nothing_else_there, .rows = ROWS(private_servers))
{
    Supervise__Network *task = must_up(&(struct task_needs){.dir = one,
                                                            .address = "127.1.0.1",
                                                            .task = 1,
                                                            .mode = BRIDGE,
                                                            .container_port = 80,
                                                            .host_port = 8080});
    const char *address = private_servers[_i].address;
    uint16_t port = private_servers[_i].port;

    serve(NULL, address, port);
    ck_assert_reply(NULL, address, port, "127.0.0.1");
    ck_assert_reply(task, address, port, "");
    reroute_loopback(task, text_of(address_prefix(task, WORKER_NET_PREFIX) + 1));
    ck_assert_reply(task, address, port, "");
    free_task_network(task);
}

/* Stop the host from filtering bridged traffic between neighbours. */
static void unfilter_bridge(void)
{
    run_script(
        "seen=/proc/sys/net/bridge/bridge-nf-call-iptables; ! test -e $seen || echo 0 >$seen",
        NULL);
}

TEST(in_a_laboratory_a_containers_loopback_is_its_own)
{
    struct task_needs needs = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = BRIDGE};
    Supervise__Network *web = must_up(&needs), *neighbour;

    unfilter_bridge();
    needs.task = 2;
    neighbour = must_up(&needs);
    serve(web, "0.0.0.0", 80);
    ck_assert_reply(neighbour, address_of(web), 80, address_of(neighbour));
    reroute_loopback(neighbour, address_of(web));
    ck_assert_reply(neighbour, "127.0.0.1", 80, "");
    ck_assert_reply(neighbour, "127.1.0.1", 80, "");
    free_task_network(web);
    free_task_network(neighbour);
}

/* Many servers trust clients from 127.0.0.0/8. */
TEST(in_a_laboratory_nobody_calls_from_a_loopback_address)
{
    struct task_needs needs = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = BRIDGE};
    Supervise__Network *web = must_up(&needs), *neighbour;
    scope(text_free) char *script = NULL;

    needs.task = 2;
    neighbour = must_up(&needs);
    serve(web, "0.0.0.0", 80);
    script = mem_format("nsenter --net=%s ip route add 127.9.9.9 via %s &&"
                        "in='nsenter --net=%s'; $in /usr/sbin/nft flush ruleset &&"
                        "$in ip addr add 127.9.9.9/32 dev eth0 &&"
                        "$in ip route add %s dev eth0 src 127.9.9.9",
                        namespace_of(web), address_of(neighbour), namespace_of(neighbour),
                        address_of(web));
    unfilter_bridge();
    run_script(script, NULL);
    ck_assert_reply(neighbour, address_of(web), 80, "");
    free_task_network(web);
    free_task_network(neighbour);
}

/* Another task's address stands in for a remote manager's API. */
TEST(a_task_does_not_reach_what_it_is_kept_from)
{
    struct task_needs needs = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC};
    Supervise__Network *task = must_up(&needs), *elsewhere;
    scope(text_free) char *api = NULL;
    char *apis[] = {"manager-1:4510", NULL};

    needs = (struct task_needs){.dir = other, .address = "127.1.0.2", .task = 2, .mode = AWSVPC};
    elsewhere = must_up(&needs);
    serve(elsewhere, "0.0.0.0", 4510);
    serve(elsewhere, "0.0.0.0", 80);
    apis[1] = api = mem_format("%s:4510", address_of(elsewhere));
    ck_assert_reply(task, address_of(elsewhere), 4510, address_of(task));
    ck_assert_int_eq(network_block_addresses(one, apis, 2), 0);
    ck_assert_int_eq(network_block_addresses(one, apis, 2), NETWORK_SAME);
    ck_assert_int_eq(network_refresh(one), 0);
    ck_assert_reply(task, address_of(elsewhere), 4510, "");
    ck_assert_reply(task, address_of(elsewhere), 80, address_of(task));
    free_task_network(task);
    free_task_network(elsewhere);
}

#define FORWARD "chain forward {\n type filter hook forward priority 10; policy accept;\n"

static const struct {
    const char *rules;
    const char *firewall; /* NULL if nothing blocks forwarding. */
} firewalls[] = {
    {"", NULL},
    {"table ip filter {\n chain forward {\n type filter hook forward priority 0; policy "
     "drop;\n}\n}",
     "ip filter"},
    {"table ip filter {\n chain forward {\n type filter hook forward priority 0; policy drop;\n"
     "iifname \"cais*\" accept\n}\n}",
     NULL},
    {"table inet firewalld {\n" FORWARD "reject with icmpx admin-prohibited\n}\n}",
     "inet firewalld"},
    {"table ip f {\n" FORWARD "counter drop\n}\n}", "ip f"},
    {"table inet firewalld {\n" FORWARD "ip saddr 10.64.0.0/10 accept\n reject\n}\n}", NULL},
    {"table inet f {\n" FORWARD "ct state invalid drop\n}\n chain other {\n drop\n}\n}", NULL},
    {"table inet f {\n chain input {\n type filter hook input priority 0; policy drop;\n}\n}",
     NULL},
};

TEST(a_firewall_in_the_way_is_named, .rows = ROWS(firewalls))
{
    scope(text_free) char *script =
        mem_format("printf '%s\\n' | /usr/sbin/nft -f -", firewalls[_i].rules);
    scope(text_free) char *found = NULL;

    run_script(script, NULL);
    found = network_firewall();
    if (firewalls[_i].firewall)
        ck_assert_pstr_eq(found, firewalls[_i].firewall);
    else
        ck_assert_ptr_null(found);
}

TEST(a_setting_is_raised_and_never_lowered)
{
    ck_assert_int_eq(sysctl_raise("ipv4/neigh", "lo", "gc_stale_time", 1000), 0);
    ck_assert_int_eq(sysctl_raise("ipv4/neigh", "lo", "gc_stale_time", 999), 0);
    ck_assert(sysctl_is("ipv4/neigh", "lo", "gc_stale_time", 1000));
    ck_assert_int_eq(sysctl_raise("ipv4/neigh", "absent", "gc_stale_time", 1), 0);
}

/* Replace /etc/resolv.conf for this test process only. */
static void set_resolver(const char *text)
{
    FILE *file = fopen("/run/resolv.conf", "we");

    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(text, file), 0);
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_int_eq(mount("/run/resolv.conf", "/etc/resolv.conf", NULL, MS_BIND, NULL), 0);
}

TEST(a_name_server_that_only_the_machine_reaches_is_reached_by_the_bridge)
{
    struct task_needs needs = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC};
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Supervise__Network *task;
    char *text, server[INET_ADDRSTRLEN];

    container.name = "web";
    set_resolver("# ours\nnameserver 127.0.0.53\nsearch example.org\n");
    task = must_up(&needs);
    text = network_resolv_conf(task, &container);
    ck_assert_int_eq(sscanf(text, "search example.org nameserver %15s", server), 1);
    serve(NULL, "127.0.0.53", 53);
    ck_assert_reply(task, server, 53, "127.0.0.1");
    free(text);
    free_task_network(task);
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = networks_missing);
