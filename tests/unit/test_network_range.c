/*
 * What is sent to a worker's addresses that no task has. The machine has a way out, which hears all
 * that leaves it.
 */
#include "tests/unit/cases.h"
#include "tests/unit/net_world.h"

/* A way out by default, and the range of a worker on another machine. */
static void open_way_out(void)
{
    run_script(
        "ip link add out type bridge && ip addr add 192.0.2.1/24 dev out && ip link set out up "
        "&& ip route add default via 192.0.2.2 && ip route add 10.127.0.0/22 via 192.0.2.3",
        NULL);
}

static int hold(void)
{
    int fd;

    ck_assert_int_eq(network_hold(one, "us-east-1a", "127.1.0.1", &fd), 0);
    return fd;
}

/* By which way this machine sends to an address: "out", "cais...", or "" for none. */
static void way_is(const char *address, const char *expected)
{
    scope(text_free) char *script = mem_format(
        "ip route get %s 2>/dev/null | sed -n 's/.* dev \\([a-z]*\\).*/\\1/p' | tr -d '\\n'",
        address);
    scope(buffer_fini) struct buffer way = {0};

    run_script(script, &way);
    ck_assert_str_eq(buffer_text(&way), expected);
}

TEST(the_address_of_a_task_that_is_gone_is_refused_here)
{
    const struct task_needs wish = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC};
    Supervise__Network *task;
    struct call call = {.port = 80};
    int fd;

    open_way_out();
    fd = hold();
    task = must_up(&wish);
    call.address = address_of(task);
    way_is(call.address, "cais");
    ck_assert_int_eq(down(one, 1), 0);
    way_is(call.address, "");
    ck_assert_int_eq(call_from_here(&call), -EHOSTUNREACH);
    way_is("10.127.0.7", "out"); /* Tasks of others are where they were. */
    way_is("10.64.0.7", "out");

    ck_assert_int_eq(network_let_go(one, fd), 0);
    way_is(call.address, "out");
    let_go(task);
    run_script("ip link del out", NULL);
    assert_clean();
}

TEST(a_worker_that_ends_before_its_tasks_gives_its_range_back_with_the_last)
{
    const struct task_needs wish = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = BRIDGE};
    int fd = hold();

    let_go(must_up(&wish));
    ck_assert_int_eq(network_let_go(one, fd), 0);
    run_script("ip route show type unreachable | grep -q 10", NULL);
    ck_assert_int_eq(down(one, 1), 0);
    assert_clean();
    ck_assert_int_ne(network_let_go(one, hold()), -1); /* And again. */
    assert_clean();
}

TEST(the_range_of_a_worker_that_was_killed_is_its_own_again_or_swept)
{
    struct place *place;
    uint32_t subnet;

    close(hold());
    ck_assert_int_eq(place_find(one, &place), 0);
    subnet = place->subnet;
    place_free(place);
    close(hold());
    ck_assert_int_eq(place_find(one, &place), 0);
    ck_assert_uint_eq(place->subnet, subnet);
    place_free(place);
    run_script("rm -r /run/one", NULL); /* Removed for good. */
    ck_assert_int_eq(network_sweep(other), 0);
    run_script("test -z \"$(ip route show type unreachable)\"", NULL);
    assert_clean();
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = networks_missing);
