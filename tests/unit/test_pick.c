#include "tests/unit/cases.h"
#include "tests/unit/place_world.h"

/* 1 to 4 are in zone a, 5 and 6 in b; racks cross zones. */
static const struct place_worker workers[] = {
    {"a", "r1", 1000, 4000, 0, false}, {"a", "r1", 800, 2000, 0, false},
    {"a", "r2", 600, 3000, 0, false},  {"a", "r2", 600, 1000, 0, false},
    {"b", "r2", 900, 3000, 0, false},  {"b", NULL, 700, 3500, 0, false},
};

static const struct {
    const char *why;
    const char *strategies;
    uint32_t cpu, memory;
    size_t count;
    const char *placed;
} cases[] = {
    {"none: zones in turn, then the idle", "", 100, 100, 7, "1 5 2 6 3 5 4"},
    {"every worker once before any twice", "spread instanceId", 100, 100, 7, "1 2 3 4 5 6 1"},
    {"host is another word for it", "spread host", 100, 100, 7, "1 2 3 4 5 6 1"},
    {"zones alone", "spread zone", 100, 100, 4, "1 5 2 6"},
    {"the least cpu left, then the least memory", "binpack cpu", 200, 100, 4, "4 4 4 3"},
    {"the least memory left", "binpack memory", 100, 500, 5, "4 4 2 2 2"},
    {"who has too little is passed over", "binpack cpu", 650, 1, 5, "6 2 5 1"},
    {"full in each zone", "spread zone, binpack cpu", 300, 100, 6, "4 6 4 6 3 5"},
    {"a rack is a value like any other, want of one too", "spread rack", 100, 100, 6,
     "1 3 6 2 4 6"},
    {"zones, and in them racks", "spread zone, spread attribute:rack", 100, 100, 8,
     "1 5 3 6 2 5 4 6"},
    {"the first counts most", "binpack memory, spread zone", 100, 1000, 3, "4 2 2"},
    {"ties of the first are the second's", "spread instanceId, spread zone", 100, 100, 6,
     "1 5 2 6 3 4"},
    {"workers before what is left", "spread instanceId, binpack memory", 100, 100, 7,
     "4 2 3 5 6 1 4"},
};

static void place_case(int row, uint64_t seed, struct place_result *out)
{
    scope(view_free) struct view *view = view_new();
    struct view_strategy strategies[5];
    char text[128];
    struct place_request request = {.cluster_seq = PLACE_CLUSTER,
                                    .cpu = cases[row].cpu,
                                    .memory = cases[row].memory,
                                    .rules.strategies = strategies,
                                    .seed = seed,
                                    .count = cases[row].count};

    snprintf(text, sizeof text, "%s", cases[row].strategies);
    request.rules.strategy_count = place_read_strategies(text, strategies);
    for (size_t i = sizeof workers / sizeof *workers; i-- > 0;)
        place_put_worker(view, i + 1, &workers[i]);
    place(view, &request, out);
}

TEST(strategies_choose, .rows = ROWS(cases))
{
    scope(place_result_fini) struct place_result result = {0};

    place_case(_i, 0, &result);
    ck_assert_msg(strcmp(place_format_workers(&result), cases[_i].placed) == 0, "%s: %s",
                  cases[_i].why, place_format_workers(&result));
}

/* ---- random placement */

enum { DRAWS = 6000 };

static void draw(uint64_t seed, uint32_t tasks[], char *out_text)
{
    scope(view_free) struct view *view = view_new();
    scope(place_result_fini) struct place_result result = {0};
    struct view_strategy random_strategy = {VIEW_RANDOM, ""};
    struct place_request request = {.cluster_seq = PLACE_CLUSTER,
                                    .cpu = 1,
                                    .rules = {.strategies = &random_strategy, .strategy_count = 1},
                                    .seed = seed,
                                    .count = 20};

    for (size_t i = 0; i < 6; i++)
        place_put_worker(view, i + 1, &workers[i]);
    place(view, &request, &result);
    ck_assert_uint_eq(result.placed, 20);
    for (size_t i = 0; i < result.placed; i++)
        tasks[result.workers[i]]++;
    strcpy(out_text, place_format_workers(&result));
}

TEST(lots_are_fair_and_those_of_a_seed)
{
    uint32_t tasks[7] = {0};
    char first[1024], again[1024], last[1024] = "";
    size_t same = 0;

    for (uint64_t seed = 0; seed < DRAWS / 20; seed++) {
        draw(seed, tasks, first);
        draw(seed, (uint32_t[7]){0}, again);
        ck_assert_str_eq(first, again);
        same += strcmp(first, last) == 0;
        strcpy(last, first);
    }
    ck_assert_uint_eq(same, 0);
    for (size_t i = 1; i <= 6; i++) {
        ck_assert_uint_gt(tasks[i], DRAWS / 6 * 9 / 10);
        ck_assert_uint_lt(tasks[i], DRAWS / 6 * 11 / 10);
    }
}

/* ---- which tasks count */

TEST(a_task_group_is_spread_with_what_runs_already)
{
    static const char *const expected[] = {"2", "3", "4", "5"};
    scope(view_free) struct view *view = view_new();
    struct view_strategy by_zone = {VIEW_SPREAD, "attribute:ecs.availability-zone"};
    struct place_request request = {.cluster_seq = PLACE_CLUSTER,
                                    .cpu = 1,
                                    .rules = {.strategies = &by_zone, .strategy_count = 1},
                                    .group = "family:web",
                                    .count = 1};

    for (size_t i = 0; i < 6; i++)
        place_put_worker(view, i + 1, &workers[i]);
    for (uint64_t seq = 1; seq <= 4; seq++)
        view_put_task(view, &(struct view_task){.seq = seq,
                                                .worker_seq = seq <= 2 ? 6 : 1,
                                                .cluster_seq = PLACE_CLUSTER,
                                                .group = seq <= 2 ? "family:web" : "family:db",
                                                .phase = VIEW_TASK_RUNNING});
    /* Two tasks are in zone b; placements in flight count too. */
    for (size_t i = 0; i < 4; i++) {
        scope(place_result_fini) struct place_result result = {0};

        place(view, &request, &result);
        ck_assert_str_eq(place_format_workers(&result), expected[i]);
    }
}
