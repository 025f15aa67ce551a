/*
 * Tests that send real packets through the worker's filter. Most run both with and without
 * br_netfilter. tests/filter/run covers all combinations of rules.
 */
#include <poll.h>
#include <sys/resource.h>

#include "server/migrations/worker/worker_directory.h"
#include "server/worker/network/network_listeners.h"
#include "storage/files/file.h"
#include "tests/unit/filter_world.h"

enum {
    SILENCE_MS = 300, /* A packet that has not arrived after this long counts as dropped. */
};

#define ck_assert_reaches(from, to, at_port)                                                       \
    do {                                                                                           \
        struct call reach_ = {.address = (to), .port = (at_port)};                                 \
        dial((from), &reach_);                                                                     \
        ck_assert_str_ne(reach_.reply, "");                                                        \
    } while (0)

struct opening {
    struct sockaddr_storage address;
    int type;
};

static int open_socket(void *context)
{
    const struct opening *opening = context;

    return socket(opening->address.ss_family, opening->type | SOCK_CLOEXEC, 0);
}

/* Open a socket in a task's network namespace, or on the host if `task` is NULL. `address` selects
 * the family. */
static int socket_in(const Supervise__Network *task, const char *address, int type)
{
    struct opening opening = {socket_address(address, 0), type};
    int fd = task ? netns_run(namespace_of(task), open_socket, &opening) : open_socket(&opening);

    ck_assert_int_ge(fd, 0);
    return fd;
}

static int bound_in(const Supervise__Network *task, const char *address, uint16_t port, int type)
{
    const struct sockaddr_storage at = socket_address(address, port);
    int fd = socket_in(task, address, type);

    ck_assert_int_eq(bind(fd, (const struct sockaddr *)&at, sizeof at), 0);
    return fd;
}

static bool wait_for_event(int fd, short event, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = event}, 1, timeout_ms) == 1;
}

/* Return whether a connection is neither accepted nor refused. */
static bool is_dropped(const Supervise__Network *from, const char *to, uint16_t port)
{
    const struct sockaddr_storage at = socket_address(to, port);
    scope(file_close) int fd = socket_in(from, to, SOCK_STREAM | SOCK_NONBLOCK);

    return connect(fd, (const struct sockaddr *)&at, sizeof at) < 0 && errno == EINPROGRESS &&
           !wait_for_event(fd, POLLOUT, SILENCE_MS);
}

static void send_to(int fd, const char *address, uint16_t port)
{
    struct sockaddr_storage at = socket_address(address, port);
    const int yes = 1;

    if (at.ss_family == AF_INET6)
        ((struct sockaddr_in6 *)&at)->sin6_scope_id = 2; /* eth0 comes after lo. */
    setsockopt(fd, SOL_SOCKET, SO_BROADCAST, &yes, sizeof yes);
    ck_assert_int_eq(sendto(fd, "x", 1, 0, (struct sockaddr *)&at, sizeof at), 1);
}

static void must_receive(int fd)
{
    char byte;

    ck_assert(wait_for_event(fd, POLLIN, HANG_MS));
    ck_assert_int_eq(read(fd, &byte, 1), 1);
}

static const char *address_in(const Supervise__Network *task, bool is_ipv6)
{
    return is_ipv6 ? task->interface->ipv6_address : task->interface->address;
}

/* ---- groups */

TEST(a_group_lets_its_clients_in_and_no_other_neighbour, .rows = 4)
{
    bool is_ipv6 = _i / 2;
    Supervise__Network *db, *web, *stranger;

    use_br_netfilter(_i % 2);
    allow_ingress(DB, IPPROTO_TCP, 5432, group_ids[WEB]);
    publish_map();
    db = task_in(one, DB, NULL);
    web = task_in(one, WEB, NULL);
    stranger = task_in(one, DEFAULT, NULL);
    if (!*address_in(db, is_ipv6)) /* This machine has no IPv6. */
        return;
    serve(db, address_in(db, is_ipv6), 5432);
    ck_assert_reply(web, address_in(db, is_ipv6), 5432, address_in(web, is_ipv6));
    ck_assert(is_dropped(web, address_in(db, is_ipv6), 22));
    ck_assert(is_dropped(stranger, address_in(db, is_ipv6), 5432));
    ck_assert(is_dropped(NULL, address_in(db, is_ipv6), 5432));
}

TEST(replies_come_back_without_a_rule, .rows = 2)
{
    Supervise__Network *db, *web;
    scope(file_close) int client = -1;
    scope(file_close) int server = -1;

    use_br_netfilter(_i);
    allow_ingress(DB, IPPROTO_UDP, 5432, group_ids[WEB]);
    publish_map();
    db = task_in(one, DB, NULL);
    web = task_in(one, WEB, NULL);
    client = bound_in(web, address_of(web), 4000, SOCK_DGRAM);
    server = bound_in(db, address_of(db), 5432, SOCK_DGRAM);
    send_to(server, address_of(web), 4000);
    ck_assert(!wait_for_event(client, POLLIN, SILENCE_MS));
    send_to(client, address_of(db), 5432);
    must_receive(server);
    send_to(server, address_of(web), 4000);
    must_receive(client);
}

TEST(a_rule_follows_the_members_of_other_workers)
{
    Supervise__Network *db, *web;

    allow_ingress(DB, IPPROTO_TCP, 5432, group_ids[WEB]);
    publish_map();
    db = task_in(one, DB, NULL);
    web = task_in(other, WEB, NULL);
    serve(db, "0.0.0.0", 5432);
    ck_assert(is_dropped(web, address_of(db), 5432));
    list_member(web);
    publish_map();
    ck_assert_reply(web, address_of(db), 5432, address_of(web));
    groups[WEB].n_egress = 0;
    publish_map();
    ck_assert(is_dropped(web, address_of(db), 5432));
    allow_egress(WEB, IPPROTO_TCP, 5432, "10.64.0.0/10");
    map.n_cohorts = 0;
    publish_map();
    ck_assert(is_dropped(web, address_of(db), 5432));
}

static long pages_of_children(void)
{
    struct rusage usage;

    ck_assert_int_eq(getrusage(RUSAGE_CHILDREN, &usage), 0);
    return usage.ru_minflt;
}

/* nft uses 128 pages for each table that it reads. */
TEST(a_change_does_not_read_the_tables_of_others)
{
    Supervise__Network *db = task_in(one, DB, NULL), *web = task_in(other, WEB, NULL);
    long before;

    serve(db, "0.0.0.0", 5432);
    run_script("seq -f 'add table inet other%g' 200 | /usr/sbin/nft -f -", NULL);
    before = pages_of_children();
    allow_ingress(DB, IPPROTO_TCP, 5432, group_ids[WEB]);
    list_member(web);
    publish_map();
    ck_assert_int_lt(pages_of_children() - before, 200 * 128 / 4);
    ck_assert_reply(web, address_of(db), 5432, address_of(web));

    before = pages_of_children();
    update(one, true);
    ck_assert_int_eq(pages_of_children(), before);

    map.n_cohorts = 0;
    publish_map();
    ck_assert(is_dropped(web, address_of(db), 5432));
    run_script("seq -f 'delete table inet other%g' 200 | /usr/sbin/nft -f -", NULL);
}

TEST(a_connection_outlasts_its_rule, .rows = 4)
{
    Supervise__Network *db, *web;
    struct sockaddr_storage at;
    scope(file_close) int listener = -1;
    scope(file_close) int client = -1;
    scope(file_close) int server = -1;

    use_br_netfilter(_i % 2);
    allow_ingress(DB, IPPROTO_TCP, 5432, "0.0.0.0/0");
    publish_map();
    db = task_in(one, DB, NULL);
    web = task_in(_i / 2 ? other : one, WEB, NULL);
    at = socket_address(address_of(db), 5432);
    listener = bound_in(db, address_of(db), 5432, SOCK_STREAM);
    client = socket_in(web, address_of(db), SOCK_STREAM);
    ck_assert_int_eq(listen(listener, 1), 0);
    ck_assert_int_eq(connect(client, (struct sockaddr *)&at, sizeof at), 0);
    server = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

    groups[DB].n_ingress = groups[WEB].n_egress = 0;
    publish_map();
    ck_assert(is_dropped(web, address_of(db), 5432));
    ck_assert_int_eq(write(client, "x", 1), 1);
    must_receive(server);
    ck_assert_int_eq(write(server, "x", 1), 1);
    must_receive(client);
}

TEST(neighbours_are_routed_for_the_first_segment_alone)
{
    Supervise__Network *db, *web;

    use_br_netfilter(false);
    allow_ingress(DB, IPPROTO_TCP, 5432, group_ids[WEB]);
    publish_map();
    task_in(one, WEB, NULL);
    db = task_in(one, DB, NULL);
    web = task_in(one, WEB, NULL);
    /* The bridge keeps its MAC address after this task is removed. */
    ck_assert_int_eq(down(one, 1), 0);
    serve(db, "0.0.0.0", 5432);
    ck_assert_reaches(web, address_of(db), 5432);
    ck_assert_prints("nstat --ignore --noupdate IpForwDatagrams | awk '/^Ip/ { print $2 }'", "1\n");
}

TEST(the_gateway_serves_dns_regardless_of_the_rules)
{
    static Network__Acl nothing = NETWORK__ACL__INIT;
    Supervise__Network *task;

    groups[WEB].n_egress = 0;
    subnets[NEAR].acl = &nothing;
    publish_map();
    task = task_in(one, WEB, &subnets[NEAR]);
    serve(NULL, "0.0.0.0", 53);
    ck_assert_reaches(task, gateway_of(task), 53);
}

/* ---- bypass attempts */

TEST(broadcasts_and_link_local_addresses_lead_nowhere, .rows = 2)
{
    Supervise__Network *db, *web;
    scope(file_close) int receiver = -1;
    scope(file_close) int sender = -1;
    scope(file_close) int sender6 = -1;
    bool has_ipv6;

    use_br_netfilter(_i);
    allow_ingress(DB, ALL, ALL, "0.0.0.0/0");
    allow_ingress(DB, ALL, ALL, "::/0");
    publish_map();
    db = task_in(one, DB, NULL);
    web = task_in(one, WEB, NULL);
    has_ipv6 = *address_in(db, true);
    receiver = bound_in(db, has_ipv6 ? "::" : "0.0.0.0", 5432, SOCK_DGRAM);
    sender = socket_in(web, "0.0.0.0", SOCK_DGRAM);
    send_to(sender, "255.255.255.255", 5432);
    send_to(sender, "224.0.0.1", 5432);
    send_to(sender, text_of(address_prefix(web, WORKER_NET_PREFIX) + 1023), 5432);
    if (has_ipv6) {
        run_in(db, "ip addr add fe80::db/64 dev eth0 nodad");
        sender6 = bound_in(web, address_in(web, true), 0, SOCK_DGRAM);
        send_to(sender6, "ff02::1", 5432);
        send_to(sender6, "fe80::db", 5432);
    }
    ck_assert(!wait_for_event(receiver, POLLIN, SILENCE_MS));
    send_to(sender, address_of(db), 5432);
    must_receive(receiver);
}

TEST(a_task_cannot_pass_for_another, .rows = 2)
{
    Supervise__Network *db, *web, *spoofer;
    scope(text_free) char *take_address = NULL;
    scope(text_free) char *take_mac = NULL;
    scope(file_close) int receiver = -1;
    scope(file_close) int sender = -1;

    use_br_netfilter(_i);
    allow_ingress(DB, ALL, ALL, group_ids[WEB]);
    allow_ingress(WEB, ALL, ALL, group_ids[DB]);
    publish_map();
    db = task_in(one, DB, NULL);
    web = task_in(one, WEB, NULL);
    spoofer = task_in(one, DEFAULT, NULL);
    take_address = mem_format("ip addr add %s dev eth0; ip neigh replace %s lladdr %s dev eth0",
                              address_of(web), address_of(db), db->interface->mac);
    take_mac = mem_format("ip link set eth0 address %s; %s", web->interface->mac,
                          strchr(take_address, ';') + 1);
    run_in(spoofer, take_address);
    receiver = bound_in(db, address_of(db), 5432, SOCK_DGRAM);
    sender = bound_in(spoofer, address_of(web), 0, SOCK_DGRAM);
    send_to(sender, address_of(db), 5432);
    run_in(spoofer, take_mac);
    send_to(sender, address_of(db), 5432);
    ck_assert(!wait_for_event(receiver, POLLIN, SILENCE_MS));

    /* While the owner of the address is silent, no other task answers ARP for it. */
    run_in(web, "ip link set eth0 arp off");
    ck_assert(is_dropped(db, address_of(web), 80));
    run_in(db, "test -z \"$(ip -4 neigh show nud reachable nud stale nud delay)\"");
}

static void write_to(const char *path, const char *text)
{
    scope(file_close) int fd = open(path, O_WRONLY | O_CLOEXEC);

    ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
}

TEST(in_a_user_namespace_br_netfilter_serves)
{
    scope(text_free) char *neighbour_command = NULL;
    scope(file_close) int receiver = -1;
    scope(file_close) int sender = -1;
    Supervise__Network *db, *web;

    if (access("/proc/sys/net/bridge", F_OK) < 0 || unshare(CLONE_NEWUSER) < 0)
        return;
    write_to("/proc/self/setgroups", "deny");
    write_to("/proc/self/uid_map", "0 0 1");
    write_to("/proc/self/gid_map", "0 0 1");
    tear_down();
    set_up();
    filter_set_up();
    ck_assert_pstr_eq(filter_impaired(), NULL);
    allow_ingress(DB, IPPROTO_TCP, 5432, group_ids[WEB]);
    publish_map();
    db = task_in(one, DB, NULL);
    web = task_in(one, WEB, NULL);
    serve(db, "0.0.0.0", 5432);
    ck_assert_reply(web, address_of(db), 5432, address_of(web));
    ck_assert(is_dropped(web, address_of(db), 22));

    /* The frame is addressed to the neighbour, but the packet inside is multicast. */
    neighbour_command =
        mem_format("ip neigh replace 224.0.0.1 lladdr %s dev eth0", db->interface->mac);
    run_in(web, neighbour_command);
    receiver = bound_in(db, "0.0.0.0", 5432, SOCK_DGRAM);
    sender = socket_in(web, "0.0.0.0", SOCK_DGRAM);
    send_to(sender, "224.0.0.1", 5432);
    ck_assert(!wait_for_event(receiver, POLLIN, SILENCE_MS));
}

/* ---- subnets */

TEST(vpcs_are_apart, .rows = 2)
{
    Supervise__Network *near, *nearby, *far, *plain;

    use_br_netfilter(_i);
    allow_ingress(WEB, ALL, ALL, "0.0.0.0/0");
    publish_map();
    near = task_in(one, WEB, &subnets[NEAR]);
    nearby = task_in(one, WEB, &subnets[NEAR]);
    far = task_in(one, WEB, &subnets[FAR]);
    plain = task_in(one, WEB, NULL);
    serve(near, "0.0.0.0", 80);
    ck_assert_reaches(nearby, address_of(near), 80);
    ck_assert_reaches(NULL, address_of(near), 80);
    ck_assert(is_dropped(far, address_of(near), 80));
    ck_assert(is_dropped(plain, address_of(near), 80));
    ck_assert(is_dropped(near, address_of(plain), 80));
}

TEST(with_a_part_the_default_vpc_refuses_only_the_subnets_of_workers)
{
    static Network__Scope none = NETWORK__SCOPE__INIT;
    static Network__Host host = NETWORK__HOST__INIT;
    scope(text_free) char *script = NULL, *route = NULL;
    Supervise__Network outside, *plain;

    allow_ingress(WEB, ALL, ALL, "0.0.0.0/0");
    publish_map();
    plain = task_in(one, WEB, NULL);
    serve(plain, "0.0.0.0", 80);
    host.subnet = address_prefix(plain, WORKER_NET_PREFIX) ^ 1024;
    script = mem_format("ip addr add %1$s dev eth0; ip route add default via 192.0.2.1 src %1$s",
                        text_of(host.subnet + 5));
    route = mem_format("ip route add %s via 192.0.2.2", text_of(host.subnet + 5));
    open_outside(&outside);
    run_in(&outside, script);
    run_script(route, NULL);
    map.version->scope = &none;
    publish_map();
    ck_assert_reaches(&outside, address_of(plain), 80);
    peers[1].host = &host;
    publish_map();
    ck_assert(is_dropped(&outside, address_of(plain), 80));
}

TEST(vpcs_are_apart_while_a_part_lacks_the_subnet_of_the_caller)
{
    static Network__Scope none = NETWORK__SCOPE__INIT;
    static Network__Host callee = NETWORK__HOST__INIT, caller = NETWORK__HOST__INIT;
    Supervise__Network *plain, *near;

    allow_ingress(WEB, ALL, ALL, "0.0.0.0/0");
    publish_map();
    plain = task_in(one, WEB, NULL);
    near = task_in(other, WEB, &subnets[NEAR]);
    serve(plain, "0.0.0.0", 80);
    callee.subnet = address_prefix(plain, WORKER_NET_PREFIX);
    callee.isolation = NETWORK__ISOLATION__ISOLATION_INBOUND;
    peers[0].host = &callee;
    peers[1].host = &caller;
    map.version->scope = &none;
    /* At first only the caller's worker has a part, and so the callee's checks nothing. */
    ck_assert_int_eq(message_file_write(other, "network-map", &map.base), 0);
    update(other, false);
    ck_assert(is_dropped(near, address_of(plain), 80));

    ck_assert_int_eq(message_file_write(one, "network-map", &map.base), 0);
    caller.subnet = address_prefix(near, WORKER_NET_PREFIX);
    ck_assert_int_eq(message_file_write(other, "network-map", &map.base), 0);
    update(other, false);
    ck_assert_reaches(near, address_of(plain), 80);
    update(one, false);
    ck_assert(is_dropped(near, address_of(plain), 80));
}

TEST(a_private_subnet_needs_a_route_and_is_not_called)
{
    static Network__Route route = NETWORK__ROUTE__INIT, *routes[] = {&route};
    Supervise__Network outside, *task, *plain;

    open_outside(&outside);
    run_in(&outside, "ip route add 10.64.0.0/10 via 192.0.2.1");
    serve(&outside, "0.0.0.0", 80);
    allow_ingress(WEB, ALL, ALL, "0.0.0.0/0");
    publish_map();
    task = task_in(one, WEB, &subnets[NEAR]);
    plain = task_in(one, WEB, NULL);
    serve(plain, "0.0.0.0", 80);
    ck_assert(is_dropped(task, "192.0.2.2", 80));
    route.cidr = "0.0.0.0/0";
    route.nat = true;
    subnets[NEAR].routes = routes;
    subnets[NEAR].n_routes = 1;
    publish_map();
    ck_assert_reply(task, "192.0.2.2", 80, "192.0.2.1");
    ck_assert_reaches(&outside, address_of(plain), 80);
    ck_assert(is_dropped(&outside, address_of(task), 80));
}

TEST(an_acl_needs_rules_for_replies_too, .rows = 2)
{
    static Network__Acl acl = NETWORK__ACL__INIT;
    static struct rule_list in, out;
    Supervise__Network *db, *web;
    Network__Rule *answers;

    use_br_netfilter(_i);
    allow_ingress(DB, ALL, ALL, "0.0.0.0/0");
    subnets[FAR].vpc_id = subnets[NEAR].vpc_id;
    subnets[FAR].cidr = "10.0.2.0/24";
    subnets[FAR].acl = &acl;
    acl.ingress = in.list;
    acl.egress = out.list;
    add_rule(&in, &acl.n_ingress, IPPROTO_TCP, 22, "10.0.1.0/24")->deny = true;
    add_rule(&in, &acl.n_ingress, ALL, ALL, "0.0.0.0/0");
    publish_map();
    db = task_in(one, DB, &subnets[FAR]);
    web = task_in(one, WEB, &subnets[NEAR]);
    serve(db, "0.0.0.0", 5432);
    ck_assert(is_dropped(web, address_of(db), 5432));
    answers = add_rule(&out, &acl.n_egress, IPPROTO_TCP, 1024, "10.0.0.0/16");
    answers->to_port = 65535;
    publish_map();
    ck_assert_reply(web, address_of(db), 5432, address_of(web));
    ck_assert(is_dropped(web, address_of(db), 22));
}

TEST(a_part_without_the_tasks_that_an_acl_denies_fails_closed)
{
    static Network__Scope none = NETWORK__SCOPE__INIT;
    static Network__Acl acl = NETWORK__ACL__INIT;
    static struct rule_list in, out;
    scope(text_free) char *problem = NULL;
    Supervise__Network *db, *web;

    allow_ingress(DB, ALL, ALL, "0.0.0.0/0");
    subnets[FAR].vpc_id = subnets[NEAR].vpc_id = VPC_ID;
    subnets[FAR].cidr = "10.0.2.0/24";
    publish_map();
    db = task_in(one, DB, &subnets[FAR]);
    web = task_in(other, WEB, &subnets[NEAR]);
    subnets[FAR].acl = &acl;
    acl.ingress = in.list;
    acl.egress = out.list;
    add_rule(&in, &acl.n_ingress, IPPROTO_TCP, 22, "10.0.1.0/24")->deny = true;
    add_rule(&in, &acl.n_ingress, ALL, ALL, "0.0.0.0/0");
    add_rule(&out, &acl.n_egress, ALL, ALL, "0.0.0.0/0");
    map.version->scope = &none;
    publish_map();
    serve(db, "0.0.0.0", 5432);
    ck_assert_reply(web, address_of(db), 5432, address_of(web));
    ck_assert(is_dropped(web, address_of(db), 22));
    ck_assert_int_eq(filter_await(one, db->attachment, 0, &problem), FILTER_REFUSED);
}

/* ---- machines */

TEST(a_machine_and_its_containers_are_of_its_workers_groups, .rows = 2)
{
    Supervise__Network *db, *own, *next;

    use_br_netfilter(_i);
    allow_ingress(DB, IPPROTO_TCP, 5432, group_ids[WEB]);
    publish_map();
    db = task_in(one, DB, NULL);
    own = start((struct task_needs){.dir = one, .mode = BRIDGE});
    next = start((struct task_needs){.dir = other, .mode = BRIDGE});
    serve(db, "0.0.0.0", 5432);
    ck_assert(is_dropped(own, address_of(db), 5432));
    ck_assert(is_dropped(next, address_of(db), 5432));
    peers[1].group_ids = &group_ids[WEB];
    peers[1].n_group_ids = 1;
    publish_map();
    ck_assert_reaches(NULL, address_of(db), 5432);
    ck_assert_reaches(own, address_of(db), 5432);
    ck_assert_reaches(next, address_of(db), 5432);
    groups[WEB].n_egress = 0;
    publish_map();
    ck_assert(is_dropped(next, address_of(db), 5432));
}

TEST(groups_of_a_worker_guard_its_tasks_ports_alone, .rows = 2)
{
    Supervise__Network *published, *caller;

    use_br_netfilter(_i);
    published = start(
        (struct task_needs){.dir = one, .mode = BRIDGE, .container_port = 80, .host_port = 8080});
    caller = task_in(one, WEB, NULL);
    start((struct task_needs){
        .dir = one, .mode = ECS__NETWORK_MODE__VALUE__host, .container_port = 8081});
    serve(published, "0.0.0.0", 80);
    serve(NULL, "0.0.0.0", 8081);
    serve(NULL, "0.0.0.0", 22);
    ck_assert_reaches(caller, "127.1.0.1", 8080);
    ck_assert_reaches(NULL, "127.1.0.1", 8081);

    peers[0].group_ids = &group_ids[DB];
    peers[0].n_group_ids = 1;
    allow_ingress(DB, IPPROTO_TCP, 8080, group_ids[WEB]);
    publish_map();
    ck_assert_reaches(caller, "127.1.0.1", 8080);
    ck_assert(is_dropped(caller, address_of(published), 80));
    ck_assert(is_dropped(NULL, "127.1.0.1", 8080));
    ck_assert(is_dropped(NULL, "127.1.0.1", 8081));
    ck_assert_reaches(NULL, "127.0.0.1", 8081);
    ck_assert_reaches(NULL, "127.1.0.1", 22);
    ck_assert_int_eq(down(one, 3), 0);
    ck_assert_reaches(NULL, "127.1.0.1", 8081);
}

TEST(listeners_are_guarded_until_they_end)
{
    Network__Attachment attachment = attachment_of(WEB, NULL);
    Network__Listener listener = NETWORK__LISTENER__INIT, *listeners[] = {&listener};
    Network__Node node = NETWORK__NODE__INIT, *nodes[] = {&node};
    Supervise__Network outside;
    char *problem = NULL;

    open_outside(&outside);
    serve(NULL, "192.0.2.1", 443);
    listener.address = "192.0.2.1";
    listener.port = 443;
    node.worker_seq = peers[0].seq;
    node.attachment = &attachment;
    node.listeners = listeners;
    layout.nodes = nodes;
    node.n_listeners = layout.n_nodes = 1;
    allow_ingress(WEB, IPPROTO_TCP, 443, "192.0.2.2/32");
    publish_map();
    ck_assert_reaches(&outside, "192.0.2.1", 443);
    ck_assert(is_dropped(NULL, "192.0.2.1", 443));
    ck_assert_int_eq(filter_end_listeners(one, &problem), 0);
    ck_assert_prints("/usr/sbin/nft list tables", "");
}

/* Make the first worker serve a load balancer with this attachment. `guarded` is the filtered port,
 * or 0. */
static void balance(Network__Attachment *attachment, char *address, uint16_t port, uint16_t guarded)
{
    static Network__Listener listener = NETWORK__LISTENER__INIT, *listeners[] = {&listener};
    static Network__Node node = NETWORK__NODE__INIT, *nodes[] = {&node};
    scope(buffer_fini) struct buffer list = {0};

    listener.address = address;
    listener.port = guarded;
    node.worker_seq = peers[0].seq;
    node.attachment = attachment;
    node.listeners = listeners;
    layout.nodes = nodes;
    node.n_listeners = layout.n_nodes = 1;
    publish_map();
    task_in(one, DEFAULT, NULL); /* This sets up the worker's network. */
    buffer_append_format(&list, strchr(address, ':') ? "[%s]:%u\n" : "%s:%u\n", address, port);
    ck_assert_int_eq(network_listeners_write(one, &list), 0);
    serve(NULL, address, port);
}

TEST(a_listener_of_the_own_machine_is_called_by_the_rules_of_both_sides, .rows = 2)
{
    Network__Attachment attachment = attachment_of(DB, &subnets[NEAR]);
    const char *dir = _i ? other : one;
    Supervise__Network *web, *stranger;

    allow_ingress(DB, IPPROTO_TCP, 443, group_ids[WEB]);
    balance(&attachment, "127.2.0.1", 443, 443);
    serve(NULL, "127.2.0.1", 22);
    web = task_in(dir, WEB, &subnets[NEAR]);
    stranger = task_in(dir, DB, &subnets[NEAR]);
    list_member(web);
    publish_map();
    ck_assert_reply(web, "127.2.0.1", 443, address_of(web));
    ck_assert_reply(web, "127.2.0.1", 22, "");
    ck_assert(is_dropped(stranger, "127.2.0.1", 443));

    groups[DB].n_ingress = groups[WEB].n_egress = 0;
    allow_ingress(DB, IPPROTO_TCP, 443, "10.0.0.0/16");
    publish_map();
    ck_assert(is_dropped(web, "127.2.0.1", 443));
    allow_egress(WEB, IPPROTO_TCP, 443, group_ids[DB]);
    publish_map();
    ck_assert_reaches(web, "127.2.0.1", 443);
}

/* The other machine's tasks would have its address there. */
TEST(at_a_further_address_a_machine_is_in_no_group, .rows = 2)
{
    Network__Attachment attachment = attachment_of(DB, NULL);
    Supervise__Network outside;

    open_outside(&outside);
    run_script("ip address add 192.0.2.9/24 dev uplink", NULL);
    peers[0].address = "192.0.2.1";
    peers[0].group_ids = &group_ids[DB];
    peers[1].address = "192.0.2.2";
    peers[1].group_ids = &group_ids[WEB];
    peers[0].n_group_ids = peers[1].n_group_ids = 1;
    allow_ingress(DB, IPPROTO_TCP, 443, group_ids[WEB]);
    if (_i) {
        balance(&attachment, "0.0.0.0", 443, 443);
    } else {
        publish_map();
        start((struct task_needs){
            .dir = one, .mode = ECS__NETWORK_MODE__VALUE__host, .container_port = 443});
        serve(NULL, "0.0.0.0", 443);
    }
    ck_assert_reaches(&outside, "192.0.2.1", 443);
    ck_assert(is_dropped(&outside, "192.0.2.9", 443));
    allow_ingress(DB, IPPROTO_TCP, 443, "192.0.2.2/32");
    publish_map();
    ck_assert_reaches(&outside, "192.0.2.9", 443);
}

TEST(a_listener_is_guarded_at_its_ipv6_address)
{
    Network__Attachment attachment = attachment_of(DB, NULL);
    Supervise__Network *web = task_in(one, WEB, NULL), *stranger;

    if (!*address_in(web, true)) /* This machine has no IPv6. */
        return;
    run_script("ip address add 2001:db8::1/128 dev lo nodad", NULL);
    allow_ingress(DB, IPPROTO_TCP, 443, group_ids[WEB]);
    list_member(web);
    balance(&attachment, "2001:db8::1", 443, 443);
    stranger = task_in(one, DEFAULT, NULL);
    ck_assert_reaches(web, "2001:db8::1", 443);
    ck_assert(is_dropped(stranger, "2001:db8::1", 443));
}

TEST(a_udp_listener_is_called_by_tasks_that_its_groups_admit)
{
    Network__Attachment attachment = attachment_of(DB, NULL);
    scope(file_close) int server = bound_in(NULL, "127.2.0.1", 5300, SOCK_DGRAM);
    scope(file_close) int client = -1, stranger = -1;
    scope(buffer_fini) struct buffer list = {0};
    Supervise__Network *web;

    allow_ingress(DB, IPPROTO_UDP, 5300, group_ids[WEB]);
    balance(&attachment, "127.2.0.1", 5300, 5300);
    layout.nodes[0]->listeners[0]->udp = true;
    buffer_append_text(&list, "udp 127.2.0.1:5300\n");
    ck_assert_int_eq(network_listeners_write(one, &list), 0);
    web = task_in(one, WEB, NULL);
    stranger = socket_in(task_in(one, DEFAULT, NULL), "127.2.0.1", SOCK_DGRAM);
    client = socket_in(web, "127.2.0.1", SOCK_DGRAM);
    list_member(web);
    publish_map();
    send_to(stranger, "127.2.0.1", 5300);
    ck_assert(!wait_for_event(server, POLLIN, SILENCE_MS));
    send_to(client, "127.2.0.1", 5300);
    must_receive(server);
}

TEST(an_unguarded_listener_is_called_from_a_private_subnet_and_a_container, .rows = 2)
{
    Network__Attachment attachment = attachment_of(DEFAULT, &subnets[NEAR]);
    const char *dir = _i ? other : one;

    balance(&attachment, "127.2.0.1", 443, 0);
    ck_assert_reaches(task_in(dir, WEB, &subnets[NEAR]), "127.2.0.1", 443);
    ck_assert_reaches(start((struct task_needs){.dir = dir, .mode = BRIDGE}), "127.2.0.1", 443);
}

TEST(outbound_rules_count_for_a_listener_at_the_gateway)
{
    Network__Attachment attachment = attachment_of(DEFAULT, NULL);
    Supervise__Network *web;

    balance(&attachment, "0.0.0.0", 443, 0);
    web = task_in(one, WEB, NULL);
    ck_assert_reaches(web, gateway_of(web), 443);
    groups[WEB].n_egress = 0;
    publish_map();
    ck_assert(is_dropped(web, gateway_of(web), 443));
}

/* ---- lifecycle */

TEST(nothing_is_made_where_everything_passes)
{
    layout.n_subnets = 0;
    layout.n_groups = 1;
    allow_ingress(DEFAULT, ALL, ALL, "0.0.0.0/0");
    publish_map();
    task_in(one, DEFAULT, NULL);
    ck_assert_prints("/usr/sbin/nft list tables | grep filter; true", "");
}

TEST(a_task_of_the_first_release_is_in_the_default_group)
{
    scope(worker_net_free) struct worker_net *place = NULL;
    Supervise__Network *old = start((struct task_needs){.dir = one, .mode = AWSVPC}), *same_group,
                       *web;

    use_br_netfilter(false);
    *old->containers[0]->port = '\0';
    ck_assert_int_eq(worker_net_find(one, &place), 0);
    ck_assert_int_eq(record_write(place, old), 0);
    ck_assert_int_eq(worker_directory_upgrade(one), 0);
    allow_ingress(DEFAULT, ALL, ALL, DEFAULT_GROUP_ID);
    publish_map();
    same_group = task_in(one, DEFAULT, NULL);
    web = task_in(one, WEB, NULL);
    serve(same_group, "0.0.0.0", 80);
    ck_assert_reaches(old, address_of(same_group), 80);
    ck_assert(is_dropped(old, address_of(web), 80));
    ck_assert(is_dropped(web, address_of(old), 80));
}

TEST(rules_come_back_and_go_with_the_last_task)
{
    Supervise__Network *db = task_in(one, DB, NULL);

    serve(db, "0.0.0.0", 5432);
    run_script("/usr/sbin/nft flush ruleset", NULL);
    ck_assert_reaches(NULL, address_of(db), 5432);
    update(one, true);
    ck_assert(is_dropped(NULL, address_of(db), 5432));
    end_servers();
    ck_assert_int_eq(down(one, 1), 0);
    assert_clean();
}

TEST(the_rules_of_a_worker_that_is_gone_are_swept)
{
    task_in(one, DB, NULL);
    run_script("rm -r /run/one", NULL);
    ck_assert_int_eq(network_sweep(other), 0);
    assert_clean();
}

TEST(no_task_starts_unfiltered)
{
    const Network__Attachment attachment = attachment_of(DB, NULL);
    scope(text_free) char *unknown = NULL;
    scope(text_free) char *unable = NULL;

    layout.n_groups = DB;
    publish_map();
    ck_assert_int_eq(filter_await(one, &attachment, 20, &unknown), FILTER_REFUSED);
    ck_assert_ptr_nonnull(strstr(unknown, "has not received " MADE("sg", "2")));
    ck_assert_int_eq(filter_disable(one), 0);
    ck_assert_int_eq(filter_await(one, &attachment, 20, &unable), FILTER_REFUSED);
    ck_assert_ptr_nonnull(strstr(unable, "this worker has none"));
    task_in(one, DEFAULT, NULL);
}

TEST(an_address_does_not_come_back_after_the_last_task)
{
    uint32_t first = address_prefix(task_in(one, WEB, NULL), 32);

    ck_assert_int_eq(down(one, 1), 0);
    assert_clean();
    ck_assert_uint_gt(address_prefix(task_in(one, WEB, NULL), 32), first);
}

static void set_up_all(void)
{
    set_up();
    filter_set_up();
}

static void tear_down_all(void)
{
    filter_tear_down();
    tear_down();
}

static const char *skip_reason(void)
{
    static char *reason;

    reason = filter_impaired();
    return reason ? reason : networks_missing();
}

SUITE(.set_up = set_up_all, .tear_down = tear_down_all, .skip = skip_reason);
