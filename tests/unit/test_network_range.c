/*
 * Tests traffic to unused addresses in a worker's range. The host has an uplink that receives all
 * outgoing traffic.
 */
#include "tests/unit/cases.h"
#include "tests/unit/net_world.h"

/* Add a default route, and a route to the range of a worker on another machine. */
static void add_uplink(void)
{
    run_script(
        "ip link add out type bridge && ip addr add 192.0.2.1/24 dev out && ip link set out up "
        "&& ip route add default via 192.0.2.2 && ip route add 10.127.0.0/22 via 192.0.2.3",
        NULL);
}

static int hold_range(void)
{
    int fd;

    ck_assert_int_eq(network_hold(one, "us-east-1a", "127.1.0.1", &fd), 0);
    return fd;
}

/* Check the device that the host routes `address` through: "out", "cais...", or "" if
 * unreachable. */
static void assert_route_device(const char *address, const char *expected)
{
    scope(text_free) char *script = mem_format(
        "ip route get %s 2>/dev/null | sed -n 's/.* dev \\([a-z]*\\).*/\\1/p' | tr -d '\\n'",
        address);
    scope(buffer_fini) struct buffer device = {0};

    run_script(script, &device);
    ck_assert_str_eq(buffer_text(&device), expected);
}

TEST(the_address_of_a_task_that_is_gone_is_refused_here)
{
    const struct task_needs needs = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC};
    Supervise__Network *task;
    struct call call = {.port = 80};
    int fd;

    add_uplink();
    fd = hold_range();
    task = must_up(&needs);
    call.address = address_of(task);
    assert_route_device(call.address, "cais");
    ck_assert_int_eq(down(one, 1), 0);
    assert_route_device(call.address, "");
    ck_assert_int_eq(call_from_here(&call), -EHOSTUNREACH);
    assert_route_device("10.127.0.7", "out"); /* Routes to other workers' tasks are unchanged. */
    assert_route_device("10.64.0.7", "out");

    ck_assert_int_eq(network_release(one, fd), 0);
    assert_route_device(call.address, "out");
    free_task_network(task);
    run_script("ip link del out", NULL);
    assert_clean();
}

TEST(a_worker_that_ends_before_its_tasks_gives_its_range_back_with_the_last)
{
    const struct task_needs needs = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = BRIDGE};
    int fd = hold_range();

    free_task_network(must_up(&needs));
    ck_assert_int_eq(network_release(one, fd), 0);
    run_script("ip route show type unreachable | grep -q 10", NULL);
    ck_assert_int_eq(down(one, 1), 0);
    assert_clean();
    ck_assert_int_ne(network_release(one, hold_range()), -1); /* Acquire and release it again. */
    assert_clean();
}

TEST(the_range_of_a_worker_that_was_killed_is_its_own_again_or_swept)
{
    struct worker_net *place;
    uint32_t subnet;

    close(hold_range());
    ck_assert_int_eq(worker_net_find(one, &place), 0);
    subnet = place->subnet;
    worker_net_free(place);
    close(hold_range());
    ck_assert_int_eq(worker_net_find(one, &place), 0);
    ck_assert_uint_eq(place->subnet, subnet);
    worker_net_free(place);
    run_script("rm -r /run/one", NULL); /* The worker is removed permanently. */
    ck_assert_int_eq(network_sweep(other), 0);
    run_script("test -z \"$(ip route show type unreachable)\"", NULL);
    assert_clean();
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = networks_missing);
