/* Test that a node's totals keep growing although each new HAProxy process restarts its
 * counters. */

#include "server/worker/balancer/traffic.h"

#include "server/base/mem.h"
#include "tests/unit/cases.h"

enum { GROUP = 7 };

static struct traffic traffic;

static void set_up(void)
{
    traffic = (struct traffic){0};
}

static void tear_down(void)
{
    traffic_fini(&traffic);
}

/* One process's counter. A pid of 0 ends the list; `is_read` is false if the process could not be
 * read. */
struct process_counter {
    pid_t pid;
    bool is_read;
    uint64_t requests;
};

/* Feed in one poll, with the current process first and the old ones after it. Return the request
 * total. */
static uint64_t observe(const struct process_counter *process_counter)
{
    struct polled_traffic rows[8];
    struct poll_result seen = {.traffic = rows};

    for (size_t i = 0; process_counter[i].pid != 0; i++) {
        if (i == 0)
            seen.processes.worker = process_counter[i].pid;
        else
            seen.processes.old[seen.processes.old_count++] = process_counter[i].pid;
        if (!process_counter[i].is_read)
            continue;
        rows[seen.traffic_count++] =
            (struct polled_traffic){process_counter[i].pid,
                                    {.seq = GROUP,
                                     .requests = process_counter[i].requests,
                                     .responses = {process_counter[i].requests}}};
        rows[seen.traffic_count++] =
            (struct polled_traffic){process_counter[i].pid, {.seq = GROUP + 1, .requests = 1000}};
    }
    traffic_observe(&traffic, TRAFFIC_OF_GROUP, GROUP, &seen);
    ck_assert_uint_eq(traffic.sum.responses[0], traffic.sum.requests);
    return traffic.sum.requests;
}

#define OBSERVE(...) observe((const struct process_counter[]){__VA_ARGS__, {0}})

TEST(requests_counted_before_the_agent_started_are_ignored)
{
    ck_assert_uint_eq(OBSERVE({1, true, 500}), 0);
    ck_assert_uint_eq(OBSERVE({1, true, 510}), 10);
}

TEST(a_reload_loses_and_repeats_nothing)
{
    OBSERVE({1, true, 0});
    ck_assert_uint_eq(OBSERVE({1, true, 100}), 100);
    ck_assert_uint_eq(OBSERVE({2, true, 5}, {1, true, 101}), 106);
    ck_assert_uint_eq(OBSERVE({2, true, 20}, {1, true, 101}), 121);
    ck_assert_uint_eq(OBSERVE({2, true, 20}), 121);
    ck_assert_uint_eq(OBSERVE({3, true, 1}, {2, true, 20}), 122);
}

TEST(a_process_that_could_not_be_read_once_is_not_counted_again)
{
    OBSERVE({1, true, 0});
    OBSERVE({2, true, 0}, {1, true, 100});
    ck_assert_uint_eq(OBSERVE({2, true, 0}, {1, false, 0}), 100);
    ck_assert_uint_eq(OBSERVE({2, true, 0}, {1, true, 101}), 101);
}

TEST(traffic_is_reported_to_the_leader_as_sums)
{
    Balancer__BalanceRequest *request = mem_new(Balancer__BalanceRequest);

    balancer__balance_request__init(request);
    OBSERVE({1, true, 0});
    OBSERVE({1, true, 3});
    traffic_report(&traffic, GROUP, request);
    ck_assert_uint_eq(request->n_traffic, 1);
    ck_assert_uint_eq(request->traffic[0]->group_seq, GROUP);
    ck_assert_uint_eq(request->traffic[0]->requests, 3);
    ck_assert_uint_eq(request->traffic[0]->n_answers, STATUS_CLASSES);
    ck_assert_uint_eq(request->traffic[0]->answers[0], 3);
    balancer__balance_request__free_unpacked(request, NULL);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
