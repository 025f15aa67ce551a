/* Tests that the leader sums nodes' measurements and bounds their size, whatever the nodes
 * report. */
#include "server/model/balancing/measurements.h"

#include <math.h>

#include "tests/unit/cases.h"
#include "tests/unit/fake_traffic.h"

static void set_up(void)
{
    traffic = group_traffic_new(TRAFFIC_SPAN_MS);
}

static void tear_down(void)
{
    group_traffic_free(traffic);
}

TEST(times_are_exact_to_a_hundredth_and_few)
{
    scope(measurements_free) Balancer__Measurements *all = measurements_new();

    for (uint32_t ms = 0; ms < 4000000; ms += 1 + ms / 200) {
        scope(measurements_free) Balancer__Measurements *one = measurements_new();

        measurement_add_time(measurements_group(one, 1), ms, 1);
        ck_assert_double_le(fabs((double)one->groups[0]->times_ms[0] - ms),
                            ms < 128 ? 0 : ms / 100.0);
        measurements_add_counts(all, one);
    }
    measurement_add_time(all->groups[0], UINT32_MAX, 1);
    ck_assert_uint_le(all->groups[0]->n_times_ms, 1089);
    for (size_t i = 1; i < all->groups[0]->n_times_ms; i++)
        ck_assert_uint_lt(all->groups[0]->times_ms[i - 1], all->groups[0]->times_ms[i]);
}

/* Report that a node has three open connections, two new ones, one response that took 40 ms, and
 * one 502. */
static void report_measurements(const char *node, uint64_t now_ms)
{
    scope(measurements_free) Balancer__Measurements *all = measurements_new();
    Balancer__BalanceRequest request = BALANCER__BALANCE_REQUEST__INIT;

    measurement_add_time(measurements_group(all, 7), 40, 1);
    measurement_add_local_response(measurements_listener(all, 3), 502);
    all->listeners[0]->open_connections = 3;
    all->listeners[0]->new_connections = 2;
    request.worker_id = (char *)node;
    request.measurements = all;
    group_traffic_put(traffic, &request, now_ms);
}

TEST(counters_are_collected_once_and_open_connections_count_while_their_node_reports)
{
    scope(measurements_free) Balancer__Measurements *first = NULL, *second = NULL;

    report_measurements("a", 1000);
    report_measurements("b", 1000);
    report_measurements("b", 2000);
    first = group_traffic_take(traffic, 2000);
    ck_assert_uint_eq(first->groups[0]->times_ms[0], 40);
    ck_assert_uint_eq(first->groups[0]->time_counts[0], 3);
    ck_assert_uint_eq(first->listeners[0]->own_answers[LOCAL_5XX], 3);
    ck_assert_uint_eq(first->listeners[0]->own_answers[LOCAL_502], 3);
    ck_assert_uint_eq(first->listeners[0]->own_answers[LOCAL_503], 0);
    ck_assert_uint_eq(first->listeners[0]->new_connections, 6);
    ck_assert_uint_eq(first->listeners[0]->open_connections, 6);
    second = group_traffic_take(traffic, 1000 + TRAFFIC_FRESH_MS);
    ck_assert_uint_eq(second->groups[0]->n_times_ms, 0);
    ck_assert_uint_eq(second->listeners[0]->new_connections, 0);
    ck_assert_uint_eq(second->listeners[0]->open_connections, 3);
}

TEST(a_node_cannot_fill_the_leader)
{
    scope(measurements_free) Balancer__Measurements *reported = measurements_new();
    scope(measurements_free) Balancer__Measurements *all = measurements_new();

    for (uint64_t seq = 1; seq <= MEASUREMENTS_MAX + 1; seq++)
        measurements_group(reported, seq);
    measurement_add_time(reported->groups[0], 1, 1);
    measurement_add_time(reported->groups[0], 2, 1);
    reported->groups[0]->n_time_counts = 1;
    measurements_add_counts(all, reported);
    ck_assert_uint_eq(all->n_groups, MEASUREMENTS_MAX);
    ck_assert_uint_eq(all->groups[0]->n_times_ms, 1);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
