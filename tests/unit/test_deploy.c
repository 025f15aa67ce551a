#include <check.h>

#include "scheduler/service/rolling_update.h"
#include "server/base/rng.h"
#include "tests/unit/cases.h"

/* Percentages are min/max. Counts are the pending, running and stopping tasks of the primary
 * deployment and of the older ones. */
static const struct {
    const char *why;
    struct deploy_now now;
    struct deploy_next next;
} cases[] = {
    {"nothing wanted, nothing there: complete",
     {0, 100, 200, {0}, {0}, DEPLOY_IN_PROGRESS, false},
     {.complete = true, .steady = true}},
    {"a new service starts all", {6, 100, 200, {0}, {0}, DEPLOY_IN_PROGRESS, false}, {.start = 6}},
    {"pending ones count",
     {6, 100, 200, {4, 1, 0, 0}, {0}, DEPLOY_IN_PROGRESS, false},
     {.start = 1}},
    {"stopping ones do not", {6, 100, 200, {0, 5, 3, 0}, {0}, DEPLOY_DONE, false}, {.start = 1}},
    {"there",
     {6, 100, 200, {0, 6, 0, 0}, {0}, DEPLOY_IN_PROGRESS, false},
     {.complete = true, .steady = true}},
    {"there before", {6, 100, 200, {0, 6, 0, 0}, {0}, DEPLOY_DONE, false}, {.steady = true}},
    {"there, but one is leaving",
     {6, 100, 200, {0, 6, 1, 0}, {0}, DEPLOY_IN_PROGRESS, false},
     {.complete = true}},
    {"there, but an old one is leaving",
     {6, 100, 200, {0, 6, 0, 0}, {0, 0, 1, 0}, DEPLOY_IN_PROGRESS, false},
     {0}},
    {"surplus goes", {3, 100, 200, {0, 6, 0, 0}, {0}, DEPLOY_DONE, false}, {.stop_surplus = 3}},
    {"none desired: all go",
     {0, 100, 200, {1, 2, 0, 0}, {1, 2, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_surplus = 3, .stop_old_pending = 1, .stop_old_running = 2}},
    {"100/200: all new ones first",
     {6, 100, 200, {0}, {0, 6, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.start = 6}},
    {"100/200: then old ones, as new ones run",
     {6, 100, 200, {4, 2, 0, 0}, {0, 6, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_old_running = 2}},
    {"100/200: the last old ones",
     {6, 100, 200, {0, 6, 0, 0}, {0, 2, 4, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_old_running = 2}},
    {"exclusive: the old one first, whatever the percentages",
     {1, 100, 200, {0}, {0, 1, 0, 0}, DEPLOY_IN_PROGRESS, true},
     {.stop_old_running = 1}},
    {"exclusive: no successor while it stops",
     {1, 100, 200, {0}, {0, 0, 1, 0}, DEPLOY_IN_PROGRESS, true},
     {0}},
    {"exclusive: one at a time, and not stuck meanwhile",
     {3, 100, 200, {0}, {0, 2, 1, 0}, DEPLOY_IN_PROGRESS, true},
     {0}},
    {"exclusive: then its successor",
     {3, 100, 200, {0}, {0, 2, 0, 0}, DEPLOY_IN_PROGRESS, true},
     {.start = 1}},
    {"100/150: within the upper bound",
     {6, 100, 150, {0}, {0, 6, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.start = 3}},
    {"the upper bound rounds down",
     {3, 100, 150, {0}, {0, 3, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.start = 1}},
    {"50/100: old ones first",
     {6, 50, 100, {0}, {0, 6, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_old_running = 3}},
    {"50/100: new ones in their place",
     {6, 50, 100, {0}, {0, 3, 3, 0}, DEPLOY_IN_PROGRESS, false},
     {.start = 3}},
    {"50/100: and so on",
     {6, 50, 100, {1, 2, 0, 0}, {0, 3, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_old_running = 2}},
    {"the lower bound rounds up",
     {3, 50, 100, {0}, {0, 3, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_old_running = 1}},
    {"0/100: all old ones at once",
     {3, 0, 100, {0}, {0, 3, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_old_running = 3}},
    {"old ones that do not run go at once",
     {4, 100, 200, {0}, {2, 2, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.start = 4, .stop_old_pending = 2}},
    {"100/100 never moves",
     {3, 100, 100, {0}, {0, 3, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stuck = true}},
    {"a single task at 50/100 neither",
     {1, 50, 100, {0}, {0, 1, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stuck = true}},
    {"100/100 goes on where an old one died",
     {3, 100, 100, {0}, {0, 2, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.start = 1}},
    {"what is pending may unlock it",
     {3, 100, 100, {1, 0, 0, 0}, {0, 2, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {0}},
    {"scaled down while rolling",
     {3, 100, 200, {6, 0, 0, 0}, {0, 6, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_surplus = 3, .stop_old_running = 3}},
    {"surplus that may be running is not relied on",
     {3, 100, 200, {0, 4, 0, 0}, {0, 2, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_surplus = 1, .stop_old_running = 2}},
    {"nor twice",
     {4, 100, 200, {3, 2, 0, 0}, {0, 3, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_surplus = 1, .stop_old_running = 0}},
    {"a failed one starts nothing, and old ones serve on",
     {4, 50, 200, {1, 0, 0, 0}, {0, 4, 0, 0}, DEPLOY_FAILED, false},
     {0}},
    {"old ones go as far as failed ones run in their place",
     {4, 50, 200, {0, 2, 0, 0}, {0, 4, 0, 0}, DEPLOY_FAILED, false},
     {.stop_old_running = 2}},
    {"scaled down after it failed",
     {2, 100, 200, {0, 3, 0, 0}, {1, 2, 0, 0}, DEPLOY_FAILED, false},
     {.stop_surplus = 1, .stop_old_pending = 1, .stop_old_running = 2}},
    {"a failed one is never complete", {4, 100, 200, {0, 4, 0, 0}, {0}, DEPLOY_FAILED, false}, {0}},
    {"old ones stay until new ones are healthy",
     {4, 100, 200, {0, 4, 0, 3}, {0, 4, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_old_running = 1}},
    {"there, but not all are healthy yet",
     {4, 100, 200, {0, 4, 0, 1}, {0}, DEPLOY_IN_PROGRESS, false},
     {0}},
    {"old ones that are not healthy go when the others suffice",
     {4, 50, 200, {0, 4, 0, 0}, {0, 2, 0, 2}, DEPLOY_IN_PROGRESS, false},
     {.stop_old_running = 2}},
    {"and not before, for they may serve",
     {4, 100, 200, {0, 4, 0, 4}, {0, 4, 0, 4}, DEPLOY_IN_PROGRESS, false},
     {0}},
    {"100/100 with a task that is not healthy may go on by itself",
     {3, 100, 100, {0}, {0, 3, 0, 1}, DEPLOY_IN_PROGRESS, false},
     {0}},
    {"a maximum below 100 counts as 100",
     {4, 50, 10, {0}, {0}, DEPLOY_IN_PROGRESS, false},
     {.start = 4}},
    {"a minimum above 100 counts as 100",
     {2, 300, 200, {0, 2, 0, 0}, {0, 2, 0, 0}, DEPLOY_IN_PROGRESS, false},
     {.stop_old_running = 2}},
};

TEST(each_case_is_decided_as_ecs_would, .rows = ROWS(cases))
{
    struct deploy_next next;

    deploy_decide(&cases[_i].now, &next);
    ck_assert_msg(next.start == cases[_i].next.start, "%s: starts %u", cases[_i].why, next.start);
    ck_assert_msg(next.stop_surplus == cases[_i].next.stop_surplus, "%s: stops %u surplus",
                  cases[_i].why, next.stop_surplus);
    ck_assert_msg(next.stop_old_pending == cases[_i].next.stop_old_pending,
                  "%s: stops %u old pending", cases[_i].why, next.stop_old_pending);
    ck_assert_msg(next.stop_old_running == cases[_i].next.stop_old_running,
                  "%s: stops %u old running", cases[_i].why, next.stop_old_running);
    ck_assert_msg(next.stuck == cases[_i].next.stuck, "%s: stuck", cases[_i].why);
    ck_assert_msg(next.complete == cases[_i].next.complete, "%s: complete", cases[_i].why);
    ck_assert_msg(next.steady == cases[_i].next.steady, "%s: steady", cases[_i].why);
}

static struct deploy_count any_count(struct rng *rng)
{
    uint32_t running = (uint32_t)rng_below(rng, 8);

    return (struct deploy_count){(uint32_t)rng_below(rng, 8), running, (uint32_t)rng_below(rng, 3),
                                 (uint32_t)rng_below(rng, running + 1)};
}

/* Invariants for any input: starts stay under the upper bound, and stopping old tasks never takes
 * the RUNNING count below the lower bound, even if every surplus task stopped was RUNNING. */
TEST(no_numbers_break_the_bounds)
{
    struct rng rng;

    rng_seed(&rng, 7);
    for (int i = 0; i < 100000; i++) {
        struct deploy_now now = {
            .desired_count = (uint32_t)rng_below(&rng, 10),
            .minimum_percent = (uint32_t)rng_below(&rng, 101),
            .maximum_percent = 100 + (uint32_t)rng_below(&rng, 101),
            .primary = any_count(&rng),
            .older = any_count(&rng),
        };
        uint32_t total =
            now.primary.pending + now.primary.running + now.older.pending + now.older.running;
        uint32_t healthy = now.primary.running - now.primary.unproven, stopped, left;
        struct deploy_next next;

        deploy_decide(&now, &next);
        if (next.start)
            ck_assert_uint_le((total + next.start) * 100, now.desired_count * now.maximum_percent);
        ck_assert_uint_le(next.stop_old_running, now.older.running);
        stopped = next.stop_old_running > now.older.unproven
                      ? next.stop_old_running - now.older.unproven
                      : 0;
        left = healthy - (next.stop_surplus < healthy ? next.stop_surplus : healthy) +
               now.older.running - now.older.unproven - stopped;
        if (next.stop_old_running)
            ck_assert_uint_ge(left * 100, now.desired_count * now.minimum_percent);
        ck_assert(!next.steady || total == now.desired_count);
    }
}
