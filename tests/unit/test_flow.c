#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/rng.h"
#include "server/lab/network/nodes/flow.h"
#include "tests/unit/cases.h"

static struct flow flow;
static struct rng rng;
static uint64_t busy_us;

static void set_up(void)
{
    busy_us = 0;
    rng_seed(&rng, 7);
    flow_init(&flow, (struct impairment){0}, &busy_us);
}

static void tear_down(void)
{
    flow_fini(&flow);
}

static struct flow_moment at(uint64_t now_us)
{
    return (struct flow_moment){now_us, &rng};
}

static void enter(const char *text, uint64_t now_us)
{
    flow_queue(&flow, (struct bytes){text, strlen(text)}, at(now_us));
}

static void expect(const char *text, uint64_t now_us)
{
    struct bytes head = flow_head(&flow, now_us);

    ck_assert_uint_eq(head.len, strlen(text));
    ck_assert_mem_eq(head.base, text, head.len);
    flow_advance(&flow, head.len);
}

TEST(a_good_line_is_straight_until_something_waits)
{
    ck_assert(flow_is_passthrough(&flow));
    enter("ab", 10);
    ck_assert(!flow_is_passthrough(&flow));
    ck_assert_uint_eq(flow_next_us(&flow), 10);
    flow_advance(&flow, 1);
    expect("b", 10);
    ck_assert(flow_is_passthrough(&flow));
    ck_assert_uint_eq(flow_next_us(&flow), UINT64_MAX);
}

TEST(a_delay_holds_each_for_its_time)
{
    flow.line.delay_us = 30;
    enter("a", 100);
    enter("b", 110);
    ck_assert_uint_eq(flow_head(&flow, 129).len, 0);
    ck_assert_uint_eq(flow_next_us(&flow), 130);
    expect("a", 130);
    ck_assert_uint_eq(flow_head(&flow, 139).len, 0);
    expect("b", 140);
}

TEST(jitter_stays_in_bounds_and_never_overtakes)
{
    uint64_t last = 0;

    flow.line = (struct impairment){.delay_us = 10, .jitter_us = 20};
    for (uint64_t now = 0; now < 200; now += 2) {
        enter("x", now);
        ck_assert_uint_ge(flow.due_us, now + 10);
        ck_assert_uint_ge(flow.due_us, last);
        ck_assert_uint_le(flow.due_us, now + 30);
        last = flow.due_us;
    }
}

TEST(data_in_flight_keeps_its_delay_when_the_line_is_healed)
{
    flow.line.delay_us = 50;
    enter("slow", 0);
    flow.line.delay_us = 0;
    enter("quick", 10);
    ck_assert_uint_eq(flow_head(&flow, 49).len, 0);
    expect("slow", 50);
    expect("quick", 50);
}

TEST(a_cut_holds_bytes_and_ends)
{
    enter("a", 0);
    flow_finish(&flow, END_EOF, at(0));
    flow.line.cut = true;
    ck_assert_uint_eq(flow_head(&flow, 1000).len, 0);
    ck_assert_uint_eq(flow_next_us(&flow), UINT64_MAX);
    ck_assert_int_eq(flow_end_due(&flow, 1000), END_NONE);
    flow.line.cut = false;
    /* The EOF comes after the queued bytes. */
    ck_assert_int_eq(flow_end_due(&flow, 1000), END_NONE);
    expect("a", 1000);
    ck_assert_int_eq(flow_end_due(&flow, 1000), END_EOF);
}

TEST(a_reset_waits_its_time_and_for_no_reader)
{
    flow.line.delay_us = 20;
    enter("unread", 0);
    flow_finish(&flow, END_RESET, at(5));
    flow.blocked = true;
    ck_assert_int_eq(flow_end_due(&flow, 24), END_NONE);
    ck_assert_uint_eq(flow_next_us(&flow), 25);
    ck_assert_int_eq(flow_end_due(&flow, 25), END_RESET);
}

TEST(a_line_accepts_bounded_data_and_nothing_after_the_end)
{
    static const uint8_t large[1 << 20];

    ck_assert(flow_accepts(&flow));
    flow_queue(&flow, (struct bytes){large, sizeof large - 1}, at(0));
    ck_assert(flow_accepts(&flow));
    enter("x", 0);
    ck_assert(!flow_accepts(&flow));
    flow_advance(&flow, 1);
    ck_assert(flow_accepts(&flow));
    flow_finish(&flow, END_EOF, at(0));
    ck_assert(!flow_accepts(&flow));
}

TEST(aborting_a_flow_discards_its_queued_data)
{
    enter("a", 0);
    flow_abort(&flow);
    ck_assert(flow.ended);
    ck_assert_uint_eq(flow.queued, 0);
    ck_assert_uint_eq(flow_head(&flow, 0).len, 0);
    ck_assert_int_eq(flow_end_due(&flow, 0), END_NONE);
    ck_assert(!flow_accepts(&flow));
}

TEST(flows_share_a_narrow_line_and_little_waits_for_it)
{
    static const uint8_t packet[1448];
    struct impairment narrow = {.delay_us = 5, .rate_bps = 8000};
    struct flow other;

    flow_set_line(&flow, narrow, 0);
    flow_init(&other, narrow, &busy_us);
    ck_assert_uint_eq(flow_max_chunk(&flow), sizeof packet);
    flow_queue(&other, (struct bytes){packet, sizeof packet}, at(0));
    ck_assert(!flow_accepts(&other));
    enter("ab", 0);
    ck_assert_uint_eq(flow_next_us(&flow), 1450 * 1000 + 5);
    flow_fini(&other);
}

TEST(nothing_waits_for_a_narrow_line_that_is_healed)
{
    busy_us = 600 * UINT64_C(1000000); /* Other flows have reserved the link. */
    flow_set_line(&flow, (struct impairment){.delay_us = 5, .rate_bps = 8000}, 0);
    enter("a", 0);
    flow_set_line(&flow, (struct impairment){.delay_us = 5, .rate_bps = 4000}, 50);
    ck_assert_uint_gt(flow_next_us(&flow), 600 * UINT64_C(1000000));
    flow_set_line(&flow, (struct impairment){.rate_bps = 8000000}, 100);
    enter("b", 110);
    expect("a", 105);
    expect("b", 111);
}

TEST(a_lost_packet_comes_again_later_and_later)
{
    unsigned counts[3] = {0}; /* Number of packets lost zero times, once and twice. */

    for (int i = 0; i < 10000; i++) {
        uint64_t us = flow_latency_us((struct impairment){.loss_ppm = 100000}, &rng);

        counts[0] += us == 0;
        counts[1] += us == 200000;
        counts[2] += us == 600000;
    }
    ck_assert_double_eq_tol(counts[0], 9000, 150);
    ck_assert_double_eq_tol(counts[1], 900, 120);
    ck_assert_double_eq_tol(counts[2], 90, 40);
    flow_set_line(&flow, (struct impairment){.loss_ppm = IMPAIRMENT_LOSS_ALL}, 0);
    ck_assert(!flow_accepts(&flow));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
