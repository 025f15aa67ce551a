#include <check.h>
#include <stdio.h>
#include <string.h>

#include "scheduler/schedule.h"
#include "tests/unit/cases.h"

/* Workers 1 and 2 are in zone a, 3 and 4 in b. A task is written as its worker and its phase, r for
 * RUNNING and p for PENDING; O marks a task of the older deployment. Its seq is its position in the
 * list, from 1. */
static const struct {
    const char *why;
    const char *tasks;
    uint32_t desired;
    const char *stops; /* Seqs, in order. */
} cases[] = {
    {"the newest", "1r 1r 1r", 2, "3"},
    {"not RUNNING before newer", "1r 1p 1r", 2, "2"},
    {"the fuller zone before newer", "1r 2r 3r", 2, "2"},
    {"the fuller zone before not RUNNING", "1r 2r 3p", 2, "2"},
    {"the fuller worker before newer", "1r 1r 2r 3r", 3, "2"},
    {"the fuller worker before not RUNNING", "1r 1r 2p", 2, "2"},
    {"one after the other, zones in turn", "1r 1r 1r 2r 3r 3r 4r", 2, "3 6 2 7 4"},
    {"a crowd of one zone", "1r 1r 1r 1r 3r", 1, "4 3 2 5"},
    {"all", "1r 3p 2r", 0, "3 2 1"},
    {"old ones that do not run, all", "1rO 1pO 3pO 1r", 1, "2 3 1"},
    {"old ones beside new ones in the zone", "3rO 1rO 4r 4r", 3, "1"},
    {"old ones beside new ones on the worker", "3rO 4rO 3r 3p 1r 1p", 4, "1"},
};

static void put_workers(struct view *view)
{
    for (uint64_t seq = 1; seq <= 4; seq++)
        view_put_worker(view, &(struct view_worker){.seq = seq,
                                                    .cluster_seq = 1,
                                                    .id = "",
                                                    .zone = seq <= 2 ? "a" : "b",
                                                    .active = true,
                                                    .connected = true});
}

static void put_tasks(struct view *view, const char *tasks)
{
    uint64_t seq = 0;

    for (const char *at = tasks; *at; at += strcspn(at, " "), at += *at == ' ') {
        bool old = at[2] == 'O';

        view_put_task(view, &(struct view_task){.seq = ++seq,
                                                .worker_seq = (uint64_t)(at[0] - '0'),
                                                .service_seq = 1,
                                                .deployment_seq = old ? 1 : 2,
                                                .phase = at[1] == 'r' ? VIEW_TASK_RUNNING
                                                                      : VIEW_TASK_PENDING});
    }
}

/* The maximum percent is low enough that no task is started. */
static void put_service(struct view *view, uint32_t desired)
{
    struct view_deployment deployments[] = {{.seq = 1, .id = "old"},
                                            {.seq = 2, .id = "new", .primary = true}};

    view_put_service(view, &(struct view_service){.seq = 1,
                                                  .cluster_seq = 1,
                                                  .name = "s",
                                                  .desired_count = desired,
                                                  .minimum_healthy_percent = 75,
                                                  .maximum_percent = 100,
                                                  .deployments = deployments,
                                                  .deployment_count = 2});
}

static const char *stops(const struct plan *plan)
{
    static char text[64];
    size_t used = 0;

    text[0] = '\0';
    for (size_t i = 0; i < plan->count; i++)
        for (size_t j = 0; plan->items[i].kind == PLAN_STOP && j < plan->items[i].count; j++)
            used += (size_t)snprintf(text + used, sizeof text - used, "%s%llu", used ? " " : "",
                                     (unsigned long long)plan->items[i].seqs[j]);
    return text;
}

TEST(those_go_whose_going_leaves_balance, .rows = ROWS(cases))
{
    scope(view_free) struct view *view = view_new();
    scope(plan_fini) struct plan plan = {0};

    put_workers(view);
    put_tasks(view, cases[_i].tasks);
    put_service(view, cases[_i].desired);
    schedule(view, 1, 4096, &plan);
    ck_assert_msg(strcmp(stops(&plan), cases[_i].stops) == 0, "%s: %s", cases[_i].why,
                  stops(&plan));
}

/* ---- placement strategies; workers 1 to 4 have decreasing free CPU, and 1 and 3 are in rack r */

static void put_racked_workers(struct view *view)
{
    for (uint64_t seq = 1; seq <= 4; seq++) {
        struct query_attribute rack = {"rack", seq % 2 ? "r" : "s"};

        view_put_worker(view, &(struct view_worker){.seq = seq,
                                                    .cluster_seq = 1,
                                                    .id = "",
                                                    .zone = seq <= 2 ? "a" : "b",
                                                    .active = true,
                                                    .connected = true,
                                                    .cpu = 1000,
                                                    .cpu_used = (uint32_t)seq * 100,
                                                    .memory = 1000,
                                                    .memory_used = 1000 - (uint32_t)seq * 100,
                                                    .attributes = &rack,
                                                    .attribute_count = 1});
    }
}

static const struct {
    const char *why;
    struct view_strategy strategies[2];
    const char *tasks;
    uint32_t desired;
    const char *stops;
} by_strategy[] = {
    {"the worker with most cpu left is emptied",
     {{VIEW_BINPACK, "cpu"}},
     "4r 3r 1r 1r 2r",
     2,
     "4 3 5"},
    {"or most memory", {{VIEW_BINPACK, "memory"}}, "4r 3r 1r 1r 2r", 2, "1 2 5"},
    {"in the fullest zone first",
     {{VIEW_SPREAD, "attribute:ecs.availability-zone"}, {VIEW_BINPACK, "cpu"}},
     "1r 3r 3r 4r 4r",
     3,
     "3 2"},
    {"racks, whatever their zone",
     {{VIEW_SPREAD, "rack"}, {VIEW_SPREAD, "instanceId"}},
     "1r 3r 3r 2r",
     2,
     "3 2"},
    {"workers alone", {{VIEW_SPREAD, "instanceId"}}, "1r 2r 3r 3r 4r", 4, "4"},
};

static void put_one_revision(struct view *view, const struct view_strategy *strategies,
                             size_t strategy_count, uint32_t desired)
{
    struct view_deployment deployment = {
        .seq = 2,
        .id = "new",
        .primary = true,
        .rules = {.strategies = strategies, .strategy_count = strategy_count}};

    view_put_service(view, &(struct view_service){.seq = 1,
                                                  .cluster_seq = 1,
                                                  .name = "s",
                                                  .desired_count = desired,
                                                  .maximum_percent = 200,
                                                  .deployments = &deployment,
                                                  .deployment_count = 1});
}

TEST(strategies_are_followed_backwards, .rows = ROWS(by_strategy))
{
    scope(view_free) struct view *view = view_new();
    scope(plan_fini) struct plan plan = {0};

    put_racked_workers(view);
    put_tasks(view, by_strategy[_i].tasks);
    put_one_revision(view, by_strategy[_i].strategies, by_strategy[_i].strategies[1].field ? 2 : 1,
                     by_strategy[_i].desired);
    schedule(view, 1, 4096, &plan);
    ck_assert_msg(strcmp(stops(&plan), by_strategy[_i].stops) == 0, "%s: %s", by_strategy[_i].why,
                  stops(&plan));
}

TEST(a_protected_task_stays_until_its_protection_ends)
{
    scope(view_free) struct view *view = view_new();
    scope(plan_fini) struct plan now = {0}, later = {0};

    put_workers(view);
    put_tasks(view, "1r 1r 2r");
    for (uint64_t seq = 2; seq <= 3; seq++)
        view_put_task(view, &(struct view_task){.seq = seq,
                                                .worker_seq = seq - 1,
                                                .service_seq = 1,
                                                .deployment_seq = 2,
                                                .phase = VIEW_TASK_RUNNING,
                                                .protected_until_ms = 5000});
    put_one_revision(view, NULL, 0, 1);
    schedule(view, 1000, 4096, &now);
    ck_assert_str_eq(stops(&now), "1");
    view_remove_task(view, 1);
    for (size_t i = 0; i < now.count; i++)
        view_release(view, now.items[i].token, 0);
    plan_fini(&now);
    schedule(view, 1001, 4096, &now);
    /* No stop is planned for protected tasks; it would be requested over and over. */
    ck_assert_uint_eq(now.count, 0);
    ck_assert_uint_eq(now.next_wakeup_ms, 5000);
    schedule(view, 5000, 4096, &later);
    ck_assert_str_eq(stops(&later), "3");
}
