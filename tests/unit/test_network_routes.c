/*
 * Tests the route reconciler on an isolated host at 192.0.2.1, with made-up maps. Its neighbour
 * 192.0.2.2 is a namespace that also has the address 10.64.4.2.
 */
#include "server/worker/network/routes/routes.h"
#include "server/worker/network/routes/subnet_agreement.h"
#include "storage/files/file.h"
#include "tests/unit/net_world.h"
#include "tests/unit/peer_world.h"

#define ADDRESS "192.0.2.1"

static struct map_reconciler reconciler;
static Network__Host *host;

/* For serve(), which takes a task. */
static Supervise__ContainerNetwork neighbour_container = {.namespace_path = "/run/neighbour"};
static const Supervise__Network neighbour = {
    .containers = (Supervise__ContainerNetwork *[]){&neighbour_container}};

static void open_reconciler(void)
{
    const struct routes_config config = {.dir = one,
                                         .zone = "a",
                                         .address = ADDRESS,
                                         .has_containers = true,
                                         .overlay = NETWORK__OVERLAY__OVERLAY_NEVER};

    reconciler = routes_reconciler(routes_open(&config));
    ck_assert_ptr_nonnull(reconciler.context);
}

static void set_up_routes(void)
{
    run_script("touch /run/neighbour && unshare --net=/run/neighbour true"
               "&& ip link add out type veth peer name in netns /run/neighbour"
               "&& ip addr add " ADDRESS "/24 dev out && ip link set out up"
               "&& nsenter --net=/run/neighbour sh -c 'ip link set in up"
               "&& ip addr add 192.0.2.2/24 dev in && ip addr add 10.64.4.2/32 dev in"
               "&& ip route add default via " ADDRESS "'",
               NULL);
    peers_open();
    host = (Network__Host *)message_new(&network__host__descriptor);
    open_reconciler();
}

static void tear_down_routes(void)
{
    end_servers(); /* They have inherited the lock of a running worker. */
    reconciler.close(reconciler.context);
    message_free(&host->base);
    peers_close();
    assert_clean();
    run_script("! { ip route show table all; ip rule; ip -6 rule; } | grep 'proto 202'"
               "&& ! ip addr show lo | grep -E ' 10[.]| fd0c'",
               NULL);
}

static void run_round(const struct map_round *round)
{
    char *problem = reconciler.reconcile(reconciler.context, round);

    ck_assert_msg(!problem, "%s", problem ? problem : "");
}

static void reconcile(const Network__Peer *own)
{
    run_round(&(struct map_round){.map = map, .own = own, .host = host, .is_check = true});
}

static uint32_t proposal(void)
{
    run_round(&(struct map_round){.host = host, .is_check = true});
    return host->subnet;
}

/* Grant the proposed subnet, as the managers do when it is free. */
static Network__Peer *grant(void)
{
    Network__Peer *own = add_peer(at(ADDRESS, 24), proposal());

    own->host->overlay_key.len = 0;
    reconcile(own);
    return own;
}

static int admission(void)
{
    scope(worker_net_free) struct worker_net *place = NULL;

    ck_assert_int_eq(worker_net_find(one, &place), 0);
    return agreement_admits(place);
}

static void assert_output(const char *script, const char *expected)
{
    scope(buffer_fini) struct buffer output = {0};

    run_script(script, &output);
    ck_assert_str_eq(buffer_text(&output), expected);
}

static struct task_needs task(unsigned number)
{
    return (struct task_needs){.dir = one, .address = ADDRESS, .task = number, .mode = AWSVPC};
}

/* ---- agreement */

TEST(tasks_wait_until_the_subnet_is_granted)
{
    proposal();
    ck_assert_int_eq(admission(), AGREEMENT_PENDING);
    add_peer(at("192.0.2.2", 24), SECOND_SUBNET);
    reconcile(NULL);
    ck_assert_int_eq(admission(), AGREEMENT_PENDING);
    grant();
    ck_assert_int_eq(admission(), 0);
    ck_assert_uint_eq(host->segment_prefix, 24);
}

TEST(a_worker_with_tasks_in_anothers_subnet_moves_when_they_have_ended)
{
    const struct task_needs first = task(1), second = task(2);
    scope(text_free) char *problem = NULL;
    Supervise__Network *network;
    Network__Peer *own = grant();
    uint32_t contested = own->host->subnet;

    free_task_network(must_up(&first));
    own->host->subnet = 0; /* As after a restore. */
    add_peer(at("192.0.2.2", 24), contested);
    add_peer(at("192.0.2.3", 24), contested + WORKER_SUBNET_ADDRESSES);
    reconcile(own);
    ck_assert_uint_eq(host->subnet, contested);
    assert_output("ip route show proto 202", "");
    ck_assert_int_eq(up(&second, &network, &problem), NETWORK_REFUSED);
    ck_assert_ptr_nonnull(strstr(problem, "belongs to another worker"));

    ck_assert_int_eq(down(one, 1), 0);
    run_round(&(struct map_round){.map = map, .own = own, .host = host});
    ck_assert_uint_eq(host->subnet, contested + 2 * WORKER_SUBNET_ADDRESSES);
    ck_assert_int_eq(admission(), AGREEMENT_PENDING);
    own->host->subnet = host->subnet;
    reconcile(own);
    assert_output("ip route show proto 202 | wc -l; ip route show type unreachable | wc -l",
                  "2\n1\n");
    network = must_up(&second);
    ck_assert_uint_eq(address_prefix(network, WORKER_SUBNET_PREFIX), host->subnet);
    free_task_network(network);
    ck_assert_int_eq(down(one, 2), 0);
}

/* ---- routes */

TEST(routes_follow_the_map_and_those_of_others_stay)
{
    static const char routes[] = "ip route show root 10.64.0.0/20 | cut -d' ' -f1,3";
    const Network__Peer *own = grant();
    Network__Peer *peer = add_peer(at("192.0.2.2", 24), SECOND_SUBNET);

    run_script("ip route add 10.64.8.0/22 via 192.0.2.8"
               "&& ip route add 10.64.12.0/22 via 192.0.2.9 proto 202 metric 5001",
               NULL);
    reconcile(own);
    assert_output(routes,
                  "10.64.4.0/22 192.0.2.2\n10.64.8.0/22 192.0.2.8\n10.64.12.0/22 192.0.2.9\n");
    message_set_text(&peer->address, mem_string("192.0.2.3"));
    reconcile(own);
    assert_output(routes,
                  "10.64.4.0/22 192.0.2.3\n10.64.8.0/22 192.0.2.8\n10.64.12.0/22 192.0.2.9\n");
    peer->host->subnet = THIRD_SUBNET;
    reconcile(own);
    assert_output(routes,
                  "10.64.8.0/22 192.0.2.8\n10.64.8.0/22 192.0.2.3\n10.64.12.0/22 192.0.2.9\n");
    peer->host->subnet = 0;
    reconcile(own);
    assert_output(routes, "10.64.8.0/22 192.0.2.8\n10.64.12.0/22 192.0.2.9\n");
    run_script("ip route flush proto 202", NULL);
}

TEST(a_check_brings_back_what_others_have_removed)
{
    static const char all[] = "ip route show table all proto 202; ip rule | sort; nft list tables";
    const Network__Peer *own = grant();
    scope(buffer_fini) struct buffer before = {0};

    add_peer(at("192.0.2.2", 24), SECOND_SUBNET);
    reconcile(own);
    run_script(all, &before);
    run_script("nft flush ruleset; ip rule flush protocol 202; ip addr flush lo scope global",
               NULL);
    reconcile(own);
    assert_output(all, buffer_text(&before));
}

TEST(a_task_keeps_its_address_once_the_callee_is_a_peers)
{
    const Network__Peer *own = grant();
    const struct task_needs needs = task(1);
    Supervise__Network *caller = must_up(&needs);
    Network__Peer *peer;

    serve(&neighbour, "0.0.0.0", 80);
    run_script("ip route add default via 192.0.2.2", NULL);
    ck_assert_reply(caller, "10.64.4.2", 80, ADDRESS);
    ck_assert_reply(caller, "192.0.2.2", 80, ADDRESS);
    peer = add_peer(at("192.0.2.2", 24), SECOND_SUBNET);
    reconcile(own);
    ck_assert_reply(caller, "10.64.4.2", 80, address_of(caller));
    ck_assert_reply(caller, "192.0.2.2", 80, address_of(caller));

    /* Traffic that must be encrypted does not fall back to the default route. */
    peer->host->overlay = NETWORK__OVERLAY__OVERLAY_ALWAYS;
    reconcile(own);
    ck_assert_reply(caller, "10.64.4.2", 80, "");
    free_task_network(caller);
    ck_assert_int_eq(down(one, 1), 0);
}

static int dial_neighbour(void *context)
{
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(53), .sin_addr = {htonl(SECOND_SUBNET + 2)}};
    int *fd = context;

    *fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return connect(*fd, (const struct sockaddr *)&to, sizeof to);
}

TEST(a_call_from_before_the_peer_was_known_does_not_pass_as_the_machine)
{
    const struct timeval timeout = {.tv_sec = HANG_S};
    const Network__Peer *own = grant();
    const struct task_needs needs = task(1);
    Supervise__Network *caller = must_up(&needs);
    scope(file_close) int fd = -1;
    char reply[REPLY_MAX];

    /* The router loses the first datagram. */
    run_script("ip neigh add 192.0.2.9 lladdr 02:00:00:00:00:09 dev out"
               "&& ip route add default via 192.0.2.9",
               NULL);
    serve_as(&neighbour, "10.64.4.2", 53, "heard");
    ck_assert_int_eq(netns_run(namespace_of(caller), dial_neighbour, &fd), 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    ck_assert_int_eq(send(fd, "?", 1, 0), 1);
    run_script("until conntrack -L -p udp 2>&1 | grep -q 10.64.4.2; do sleep 0.01; done", NULL);
    add_peer(at("192.0.2.2", 24), SECOND_SUBNET);
    reconcile(own);
    ck_assert_int_eq(send(fd, "?", 1, 0), 1);
    ck_assert_int_eq(recv(fd, reply, sizeof reply, 0), -1);
    ck_assert_int_eq(errno, ECONNREFUSED);
    free_task_network(caller);
    ck_assert_int_eq(down(one, 1), 0);
}

static void set_up_all(void)
{
    set_up();
    set_up_routes();
}

static void tear_down_all(void)
{
    tear_down_routes();
    tear_down();
}

SUITE(.set_up = set_up_all, .tear_down = tear_down_all, .skip = networks_missing);
