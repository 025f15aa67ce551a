/* Tests what happens to open connections when a virtual address changes, in a network namespace. */
#include <poll.h>

#include "server/model/network/virtual_address.h"
#include "server/worker/network/nft.h"
#include "server/worker/network/virtual/virtual_flows.h"
#include "tests/unit/net_world.h"

enum { FIRST = 0x0a400001, SECOND, PORT = 5432 };

static int listener;

static void open_network(void)
{
    const struct sockaddr_storage any = socket_address("0.0.0.0", PORT);

    machine_open();
    run_script("ip addr add 10.64.0.1/32 dev lo && ip addr add 10.64.0.2/32 dev lo &&"
               "ip route add " VIRTUAL_BLOCK " dev lo src 10.64.0.2",
               NULL);
    listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ck_assert_int_eq(bind(listener, (const struct sockaddr *)&any, sizeof any), 0);
    ck_assert_int_eq(listen(listener, 8), 0);
}

static void lead_to(uint32_t task, bool is_routed)
{
    Network__VirtualService service = {
        .address = VIRTUAL_FIRST, .ready = &task, .n_ready = task != 0, .is_routed = is_routed};
    Network__VirtualService *services[] = {&service};
    const Network__Layout layout = {.virtual_services = services, .n_virtual_services = 1};
    const struct virtual_client client = {.layout = &layout};
    scope(buffer_fini) struct buffer rules = {0};
    char *problem = NULL;

    virtual_rules_write(&client, &rules);
    ck_assert_msg(nft_apply(&rules, 0, &problem) == 0, "%s", problem ? problem : "");
    ck_assert_int_eq(virtual_flows_prune(&client), 0);
}

static int begin_connecting(uint32_t address)
{
    const struct sockaddr_storage to = socket_address(text_of(address), PORT);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    ck_assert(connect(fd, (const struct sockaddr *)&to, sizeof to) == 0 || errno == EINPROGRESS);
    return fd;
}

static int connect_to(uint32_t address)
{
    struct pollfd connection = {begin_connecting(address), POLLOUT, 0};

    ck_assert_int_eq(poll(&connection, 1, HANG_MS), 1);
    return connection.fd;
}

static int error_of(int fd)
{
    int error;

    ck_assert_int_eq(getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error}), 0);
    return error;
}

static void silence_first(void)
{
    run_script("/usr/sbin/nft 'add table ip silence;"
               "add chain ip silence in { type filter hook input priority 0; };"
               "add rule ip silence in ip daddr 10.64.0.1 drop'",
               NULL);
}

TEST(a_new_route_resets_idle_and_unanswered_connections_to_a_silent_machine, .rows = 2)
{
    scope(file_close) int idle = -1, direct = -1, unanswered = -1, next = -1;

    lead_to(FIRST, true);
    idle = connect_to(VIRTUAL_FIRST);
    direct = connect_to(FIRST);
    silence_first();
    unanswered = begin_connecting(VIRTUAL_FIRST);
    lead_to(FIRST, true);
    ck_assert_int_eq(error_of(idle) | error_of(unanswered), 0);

    lead_to(_i == 0 ? SECOND : 0, true);
    ck_assert_int_eq(error_of(idle), ECONNABORTED);
    ck_assert_int_eq(error_of(unanswered), ECONNABORTED);
    ck_assert_int_eq(error_of(direct), 0);
    next = connect_to(VIRTUAL_FIRST);
    ck_assert_int_eq(error_of(next), _i == 0 ? 0 : ECONNREFUSED);
}

/* Its client may not have read the last response of a task that has stopped. */
TEST(a_connection_to_an_ordinary_service_is_not_aborted)
{
    scope(file_close) int idle = -1;

    lead_to(FIRST, false);
    idle = connect_to(VIRTUAL_FIRST);
    lead_to(SECOND, false);
    ck_assert_int_eq(error_of(idle), 0);
}

SUITE(.set_up = open_network, .skip = networks_missing);
