/*
 * Tests target expressions in a lab with three managers and six workers, whose leader is m2.
 */
#include <check.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/faults/target.h"
#include "tests/unit/cases.h"

enum { M2 = 1, W1 = 3, W2, W3, W4, W5, NODES = 9 };

static struct lab_task tasks[] = {
    {.id = "a1", .service = "web", .node = W1, .is_running = true},
    {.id = "a2", .service = "db", .node = W1, .is_running = true},
    {.id = "b1", .service = "web", .node = W2, .is_running = true},
    {.id = "c1", .service = "web", .node = W3, .is_running = true},
    {.id = "c2", .service = "leader", .node = W3, .is_running = true},
    {.id = "d1", .service = "", .node = W4, .is_running = true},
    {.id = "e1", .service = "web", .node = W5}, /* It is being stopped. */
};

static struct layout *layout;
static struct lab_inventory inventory;
static struct target target;
static struct rng rng;
static struct target_context moment;
static bool runs[NODES];
static struct buffer seen;

static void set_up(void)
{
    struct layout_options options;

    layout_options_default(&options);
    layout = layout_new(&options);
    inventory = (struct lab_inventory){.layout = layout, .tasks = tasks, .count = ROWS(tasks)};
    memset(runs, true, sizeof runs);
    moment = (struct target_context){&inventory, runs, M2, "w3", &rng};
    rng_seed(&rng, 1);
}

static void tear_down(void)
{
    target_fini(&target);
    buffer_fini(&seen);
    layout_free(layout);
}

/* Return the ids of the target's tasks. */
static const char *ids(void)
{
    buffer_clear(&seen);
    for (size_t i = 0; i < inventory.count; i++)
        if (target_has_task(&target, &tasks[i]))
            buffer_append_format(&seen, "%s%s", seen.len ? " " : "", tasks[i].id);
    return buffer_text(&seen);
}

/* Parse and resolve the target. Return ids(), or the error message. */
static const char *resolve_target(const char *written)
{
    scope(text_free) char *text = mem_string(written), *problem = NULL;
    struct words words = {0};

    target_fini(&target);
    words_split(&words, text);
    target_read(&words, layout, &target);
    ck_assert(words.problem || words.next == words.count);
    problem = words.problem ? words.problem : target_resolve(&target, &moment);
    words_fini(&words);
    if (!problem)
        return ids();
    buffer_clear(&seen);
    buffer_append_text(&seen, problem);
    return buffer_text(&seen);
}

static const struct {
    const char *words, *means;
} meanings[] = {
    {"w1", "a1 a2"},
    {"zone:a", "a1 a2 d1"},
    {"*", "a1 a2 b1 c1 c2 d1 e1"},
    {"leader", ""},
    {"zone of leader", "b1 e1"},
    {"old", "c1 c2"},
    {"web", "a1 b1 c1 e1"},
    {"web in b", "b1 e1"},
    {"web in us-east-1b", "b1 e1"},
    {"web in zone:c", "c1"},
    {"web in zone of leader", "b1 e1"},
    {"web on w1", "a1"},
    {"service:leader", "c2"},
    {"task:d", "d1"},
    {"one of web in b", "b1"},
    {"3 of web", "a1 b1 c1"},
    {"4 of web", "a1 b1 c1 e1"},
    {"51% of web", "a1 b1 c1"},
    {"1% of db", "a2"},

    {"w7", "w7: no such node or zone"},
    {"web in z", "z: no such node or zone"},
    {"web in", "web in: expected a zone"},
    {"random", "random: expected worker, manager or zone after it"},
    {"zone of w1", "w1: expected leader or a service"},
    {"member x of web", "x: expected a number, at most 10000"},
    {"0 of web", "0: expected one, a number or a percentage such as 30%"},
    {"+2 of web", "+2: expected one, a number or a percentage such as 30%"},
    {"101% of web", "101%: expected one, a number or a percentage such as 30%"},
    {"one of w1", "of w1: expected a service; for one node, use `random worker`"},
    {"we/b", "we/b: expected a node, zone:ZONE or a service name"},
    {"task:", "task:: expected a task ID or ID prefix"},
    {"task:a", "task:a: several task IDs have this prefix"},
    {"task:f", "task:f: no such task is running"},
    {"shop", "no task of shop runs"},
    {"b", "no task of a service b is running; for the zone, use zone:b"},
    {"db in b", "no task of db runs in zone:b"},
    {"2 of db", "only 1 of db can be chosen, not 2"},
};

TEST(words_mean, .rows = ROWS(meanings))
{
    ck_assert_str_eq(resolve_target(meanings[_i].words), meanings[_i].means);
}

TEST(a_choice_needs_somebody_to_choose)
{
    moment.leader = -1;
    moment.old = "";
    memset(runs, false, W1);
    ck_assert_str_eq(resolve_target("leader"), "there is no leader now");
    ck_assert_str_eq(resolve_target("old"), "old: there was no earlier `leader` or `random`");
    ck_assert_str_eq(resolve_target("random manager"), "no running node can be chosen");
    memset(runs, false, sizeof runs);
    runs[W2] = true;
    ck_assert_str_eq(resolve_target("random worker"), "b1");
    ck_assert_str_eq(resolve_target("random zone"), "b1 e1");
}

TEST(each_task_gets_its_turn_and_a_seed_repeats_the_choice)
{
    unsigned counts[3] = {0};

    for (uint64_t seed = 0; seed < 300; seed++) {
        char first;

        rng_seed(&rng, seed);
        first = *resolve_target("one of web");
        rng_seed(&rng, seed);
        ck_assert_int_eq(*resolve_target("one of web"), first);
        ck_assert_int_le(first, 'c');
        counts[first - 'a']++;
    }
    for (int i = 0; i < ROWS(counts); i++)
        ck_assert_uint_gt(counts[i], 60);
}

TEST(later_tasks_belong_to_it_unless_it_is_pinned)
{
    inventory.count = 3;
    resolve_target("web");
    inventory.count = 4;
    ck_assert_str_eq(ids(), "a1 b1 c1");
    target_pin(&target, &inventory);
    inventory.count = ROWS(tasks);
    ck_assert_str_eq(ids(), "a1 b1 c1");
    ck_assert(target_drop(&target, &tasks[0]) && !target_drop(&target, &tasks[0]));
    ck_assert_str_eq(ids(), "b1 c1");
    ck_assert(target_drop(&target, &tasks[2]) && target_drop(&target, &tasks[3]));
    ck_assert_str_eq(ids(), "");
}

TEST(choosing_again_selects_as_many_tasks_as_remain)
{
    resolve_target("3 of web");
    inventory.count = 3;
    target_choose_again(&target, &inventory, &rng);
    inventory.count = ROWS(tasks);
    ck_assert_str_eq(ids(), "a1 b1");
}

TEST(its_machines_and_its_words_are_those_of_the_moment)
{
    scope(text_free) char *words = NULL;
    bool *machines;

    resolve_target("one of web in zone of leader");
    machines = target_machines(&target, &inventory);
    for (size_t i = 0; i < NODES; i++)
        ck_assert(machines[i] == (i == W2));
    free(machines);
    words = target_words(&target);
    moment.leader = 0;
    ck_assert_str_eq(resolve_target(words), "b1 e1");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
