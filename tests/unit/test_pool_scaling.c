/* Tests managed scaling: how many machines a pool gets, and which are removed. */
#include <check.h>
#include <string.h>

#include "scheduler/placement/pool_scaling.h"
#include "tests/unit/cases.h"

enum {
    SECOND = 1000,
    MINUTE = 60 * SECOND,
    IN_AFTER = 15 * MINUTE,
    BEGIN = 60 * MINUTE,
    MAX_MACHINES = 16
};

/* A pool is written as one letter per machine. */
static const struct {
    char letter;
    const char *means;
    enum machine_state state;
    unsigned state_ms, age_ms;
    bool is_connected, has_tasks, is_spare;
} kinds[] = {
    {'B', "busy", MACHINE_READY, 0, BEGIN, true, true, false},
    {'N', "new and busy", MACHINE_READY, 0, SECOND, true, true, false},
    {'i', "idle", MACHINE_READY, 0, BEGIN, true, false, true},
    {'a', "drained by the operator", MACHINE_UNAVAILABLE, 0, BEGIN, true, false, true},
    {'n', "new, and lost already", MACHINE_LOST, SECOND, MINUTE, false, false, true},
    {'l', "just lost", MACHINE_LOST, MINUTE, BEGIN, false, false, true},
    {'L', "long lost", MACHINE_LOST, IN_AFTER, BEGIN, false, false, true},
    {'W', "long lost, and waited for", MACHINE_LOST, IN_AFTER, BEGIN, false, true, false},
    {'e', "drained", MACHINE_LEAVING, SECOND, BEGIN, true, false, true},
    {'d', "its daemon stops", MACHINE_LEAVING, SECOND, BEGIN, true, true, true},
    {'D', "its daemon does not stop", MACHINE_LEAVING, POOL_DRAIN_MS, BEGIN, true, true, true},
    {'s', "it cannot be removed", MACHINE_LEAVING, IN_AFTER, BEGIN, true, false, true},
};

static struct pool_machine machines[MAX_MACHINES];
static struct pool pool;
static struct pool_memory memory;

static void set_up(void)
{
    pool = (struct pool){.rules = {100, 1, 10000, UINT64_C(5) * MINUTE, true},
                         .in_after_ms = IN_AFTER,
                         .machines = machines};
    memory = (struct pool_memory){0};
}

/* Set the pool's machines. `zones` has one digit per machine, or is NULL for a single zone. */
static void set_machines(const char *letters, const char *zones, uint32_t needed)
{
    static const char *const names[] = {"a", "b", "c"};

    pool.needed = needed;
    pool.machine_count = strlen(letters);
    for (size_t i = 0; letters[i]; i++) {
        int kind = 0;

        while (kinds[kind].letter != letters[i])
            kind++;
        machines[i] = (struct pool_machine){.state = kinds[kind].state,
                                            .state_ms = kinds[kind].state_ms,
                                            .age_ms = kinds[kind].age_ms,
                                            .zone = names[zones ? zones[i] - '1' : 0],
                                            .is_connected = kinds[kind].is_connected,
                                            .has_tasks = kinds[kind].has_tasks,
                                            .is_spare = kinds[kind].is_spare};
    }
}

/* Check the decision. `actions` has, per machine, `.` or the first letter of drain, activate or
 * remove. */
static void expect(uint64_t at_ms, uint32_t total, const char *actions)
{
    char found[MAX_MACHINES + 1] = "";

    ck_assert_uint_eq(pool_decide(&pool, &memory, BEGIN + at_ms), total);
    for (size_t i = 0; i < pool.machine_count; i++)
        found[i] = ".dar"[machines[i].action];
    ck_assert_str_eq(found, actions);
}

static const struct {
    const char *why, *machines;
    uint32_t needed, target, min_step, max_step, total;
} growths[] = {
    {"nothing is needed", "", 0, 100, 1, 10000, 0},
    {"the first step is two", "", 1, 100, 1, 10000, 2},
    {"unless steps are larger", "", 1, 100, 3, 10000, 3},
    {"or smaller", "", 1, 100, 1, 1, 1},
    {"there are as many as needed", "BB", 2, 100, 1, 10000, 0},
    {"all that are missing come at once", "BB", 9, 100, 1, 10000, 9},
    {"the least step", "BB", 3, 100, 4, 10000, 6},
    {"the greatest step", "BB", 9, 100, 1, 3, 5},
    {"a target keeps room to spare", "BBB", 3, 75, 1, 10000, 4},
    {"and is rounded up", "BBB", 3, 90, 1, 10000, 4},
    {"and is met", "BBBi", 3, 75, 1, 10000, 0},
    {"room to spare takes a machine", "", 0, 50, 1, 10000, 1},
    {"no number overflows", "B", UINT32_MAX, 1, 1, 10000, 10001},
    {"a machine warms up", "BN", 5, 100, 1, 10000, 0},
    {"also one that breaks at once", "Bn", 5, 100, 1, 10000, 0},
    {"machines that take no tasks are in the total", "Bale", 2, 100, 1, 10000, 5},
};

TEST(a_pool_grows_by_its_rules, .rows = ROWS(growths))
{
    uint32_t total;

    set_machines(growths[_i].machines, NULL, growths[_i].needed);
    pool.rules.target_percent = growths[_i].target;
    pool.rules.min_step = growths[_i].min_step;
    pool.rules.max_step = growths[_i].max_step;
    total = pool_decide(&pool, &memory, BEGIN);
    ck_assert_msg(total == growths[_i].total, "%s: %u", growths[_i].why, total);
}

TEST(machines_that_never_arrive_are_requested_again_without_growth)
{
    set_machines("BB", NULL, 5);
    for (uint64_t at = 0; at < UINT64_C(60) * MINUTE; at += pool.rules.warmup_ms) {
        expect(at, 5, "..");
        pool_record_request(&memory, 5, BEGIN + at);
        expect(at + pool.rules.warmup_ms - 1, 0, "..");
    }
}

TEST(without_warmup_the_next_step_follows_the_last_machine)
{
    pool.rules.warmup_ms = 0;
    pool_record_request(&memory, 2, BEGIN);
    set_machines("N", NULL, 7);
    expect(SECOND, 0, ".");
    set_machines("NN", NULL, 7);
    expect(SECOND, 7, "..");
}

TEST(a_new_leader_requests_the_same_total_or_waits)
{
    pool.rules.min_step = 4;
    set_machines("BB", NULL, 5);
    expect(0, 6, "..");
    memory = (struct pool_memory){0};
    expect(SECOND, 6, "..");
    memory = (struct pool_memory){0};
    set_machines("BBN", NULL, 5);
    expect(MINUTE, 0, "...");
}

static const struct {
    const char *machines, *zones;
    uint32_t needed, target;
    const char *actions;
} shrinks[] = {
    {"i", NULL, 0, 100, "d"},
    {"ii", NULL, 0, 100, "d."},
    {"iiiiiiii", NULL, 0, 100, "ddd....."}, /* Less than half. */
    {"BBBBi", NULL, 4, 100, "....d"},
    {"BBBBB", NULL, 1, 100, "....."}, /* They got tasks after they were counted. */
    {"BBiii", NULL, 2, 50, "..d.."},
    {"i", NULL, 0, 50, "."},
    {"ai", NULL, 0, 100, ".d"},
    {"iiBiBB", "122333", 3, 100, ".d.d.."}, /* From the zones with the most machines. */
};

TEST(idle_machines_go_after_a_while, .rows = ROWS(shrinks))
{
    char none[MAX_MACHINES + 1] = "";

    memset(none, '.', strlen(shrinks[_i].machines));
    set_machines(shrinks[_i].machines, shrinks[_i].zones, shrinks[_i].needed);
    pool.rules.target_percent = shrinks[_i].target;
    expect(0, 0, none);
    expect(IN_AFTER - 1, 0, none);
    expect(IN_AFTER, 0, shrinks[_i].actions);
    expect(IN_AFTER + MINUTE - 1, 0, none);
    expect(IN_AFTER + MINUTE, 0, shrinks[_i].actions);
}

TEST(the_wait_begins_again_when_the_machines_were_needed)
{
    set_machines("Bi", NULL, 1);
    expect(0, 0, "..");
    set_machines("BB", NULL, 2);
    expect(MINUTE, 0, "..");
    set_machines("Bi", NULL, 1);
    expect(IN_AFTER, 0, "..");
    expect(UINT64_C(2) * IN_AFTER, 0, ".d");
}

TEST(a_leader_that_remembers_nothing_removes_what_was_drained)
{
    set_machines("edDs", NULL, 0);
    expect(0, 0, "r.rr");
    pool.rules.drains = false;
    expect(0, 0, "rrrr");
}

TEST(a_machine_that_is_long_lost_goes_unless_tasks_wait_for_it)
{
    set_machines("lLW", NULL, 0);
    expect(0, 0, ".d.");
}

TEST(a_machine_that_cannot_be_removed_is_used_before_another_is_added)
{
    set_machines("Bs", NULL, 2);
    expect(0, 0, ".a");
}

SUITE(.set_up = set_up);
