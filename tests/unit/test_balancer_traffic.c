/* HAProxy's counters begin anew with each of its processes, and a node's sums do not. */

#include "server/worker/balancer/traffic.h"

#include "proto/base/mem.h"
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

/* What processes have counted: 0 ends the list, and one without a row could not be read. */
struct counted {
    pid_t pid;
    bool is_read;
    uint64_t requests;
};

/* The worker comes first, then the old ones. The sum of requests afterwards. */
static uint64_t see(const struct counted *counted)
{
    struct seen_traffic rows[8];
    struct seen seen = {.traffic = rows};

    for (size_t i = 0; counted[i].pid != 0; i++) {
        if (i == 0)
            seen.processes.worker = counted[i].pid;
        else
            seen.processes.old[seen.processes.old_count++] = counted[i].pid;
        if (!counted[i].is_read)
            continue;
        rows[seen.traffic_count++] = (struct seen_traffic){
            counted[i].pid,
            {.seq = GROUP, .requests = counted[i].requests, .answers = {counted[i].requests}}};
        rows[seen.traffic_count++] =
            (struct seen_traffic){counted[i].pid, {.seq = GROUP + 1, .requests = 1000}};
    }
    traffic_see(&traffic, TRAFFIC_OF_GROUP, GROUP, &seen);
    ck_assert_uint_eq(traffic.sum.answers[0], traffic.sum.requests);
    return traffic.sum.requests;
}

#define SEE(...) see((const struct counted[]){__VA_ARGS__, {0}})

TEST(what_was_counted_before_the_agent_came_is_not_its_own)
{
    ck_assert_uint_eq(SEE({1, true, 500}), 0);
    ck_assert_uint_eq(SEE({1, true, 510}), 10);
}

TEST(a_reload_loses_and_repeats_nothing)
{
    SEE({1, true, 0});
    ck_assert_uint_eq(SEE({1, true, 100}), 100);
    ck_assert_uint_eq(SEE({2, true, 5}, {1, true, 101}), 106);
    ck_assert_uint_eq(SEE({2, true, 20}, {1, true, 101}), 121);
    ck_assert_uint_eq(SEE({2, true, 20}), 121);
    ck_assert_uint_eq(SEE({3, true, 1}, {2, true, 20}), 122);
}

TEST(a_process_that_could_not_be_read_once_is_not_counted_again)
{
    SEE({1, true, 0});
    SEE({2, true, 0}, {1, true, 100});
    ck_assert_uint_eq(SEE({2, true, 0}, {1, false, 0}), 100);
    ck_assert_uint_eq(SEE({2, true, 0}, {1, true, 101}), 101);
}

TEST(the_leader_is_told_sums)
{
    Balancer__BalanceRequest *request = mem_new(Balancer__BalanceRequest);

    balancer__balance_request__init(request);
    SEE({1, true, 0});
    SEE({1, true, 3});
    traffic_report(&traffic, GROUP, request);
    ck_assert_uint_eq(request->n_traffic, 1);
    ck_assert_uint_eq(request->traffic[0]->group_seq, GROUP);
    ck_assert_uint_eq(request->traffic[0]->requests, 3);
    ck_assert_uint_eq(request->traffic[0]->n_answers, ANSWER_CLASSES);
    ck_assert_uint_eq(request->traffic[0]->answers[0], 3);
    balancer__balance_request__free_unpacked(request, NULL);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
