#include <check.h>

#include "scheduler/service/traffic_shift.h"
#include "server/base/rng.h"
#include "tests/unit/cases.h"

enum { MINUTE = 60000, NOW = 1000 * MINUTE, WANTED = 4, ALL = SHIFT_ALL };

#define WHOLE                                                                                      \
    (struct shift_revision)                                                                        \
    {                                                                                              \
        WANTED, WANTED                                                                             \
    }

static const struct shift_config blue_green = {SHIFT_ALL, SHIFT_ALL, 0, 5 * MINUTE, 0};
static const struct shift_config linear = {300, 300, 6 * MINUTE, 5 * MINUTE, 0};
static const struct shift_config canary = {50, SHIFT_ALL, 10 * MINUTE, 5 * MINUTE, 0};

static const struct shift_hook pause = {SHIFT_HOOK_WAITS, SHIFT_HOOK_ROLLS_BACK, NOW + 7 * MINUTE};
static const struct shift_hook passed = {SHIFT_HOOK_CONTINUES, SHIFT_HOOK_ROLLS_BACK, NOW + MINUTE};
static const struct shift_hook refused = {SHIFT_HOOK_ROLLS_BACK, SHIFT_HOOK_CONTINUES,
                                          NOW + MINUTE};
static const struct shift_hook late_back = {SHIFT_HOOK_WAITS, SHIFT_HOOK_ROLLS_BACK, NOW};
static const struct shift_hook late_on = {SHIFT_HOOK_WAITS, SHIFT_HOOK_CONTINUES, NOW};

/* A position: the stage, how long ago it was entered, and green's production traffic. Green has the
 * test traffic from TEST_TRAFFIC_SHIFT on. */
#define IN(name, ago, traffic)                                                                     \
    {                                                                                              \
        .stage = SHIFT_##name, .since_ms = (ago), .production = (traffic),                         \
        .test = SHIFT_##name >= SHIFT_TEST_TRAFFIC_SHIFT ? ALL : 0                                 \
    }
#define IN_BACK(name, ago, traffic)                                                                \
    {                                                                                              \
        .stage = SHIFT_##name, .since_ms = (ago), .production = (traffic), .test = (traffic),      \
        .back = true                                                                               \
    }
#define MOVES_TO(name, traffic, tested)                                                            \
    .to = {.stage = SHIFT_##name, .production = (traffic), .test = (tested)}
#define BACK(name, traffic)                                                                        \
    .to = {.stage = SHIFT_##name, .production = (traffic), .test = (traffic), .back = true}
#define STAYS(ms) .stays = true, .wait = (ms)

/* `blue` and `green` are numbers of healthy tasks; -1 means all. */
static const struct {
    const char *why;
    const struct shift_config *config;
    struct shift_at at; /* since_ms: how long ago. */
    int blue;
    int green;
    uint32_t others;
    bool first;
    bool give_up;
    const struct shift_hook *hook;
    enum shift_end end;
    bool stays; /* Stays in the stage and is evaluated again after `wait` ms. */
    uint64_t wait;
    struct shift_at to;
} cases[] = {
    {"a third revision is waited for", &blue_green, IN(RECONCILE_SERVICE, 0, 0), -1, 0, .others = 1,
     STAYS(SHIFT_TIMEOUT_MS)},
    {"and gone", &blue_green, IN(RECONCILE_SERVICE, 0, 0), -1, 0, MOVES_TO(PRE_SCALE_UP, 0, 0)},
    {"nothing to wait for before scaling up", &blue_green, IN(PRE_SCALE_UP, 0, 0), -1, 0,
     MOVES_TO(SCALE_UP, 0, 0)},
    {"green grows", &blue_green, IN(SCALE_UP, MINUTE, 0), -1, 3, STAYS(SHIFT_TIMEOUT_MS - MINUTE)},
    {"green is whole", &blue_green, IN(SCALE_UP, 0, 0), -1, -1, MOVES_TO(POST_SCALE_UP, 0, 0)},
    {"green never becomes whole", &blue_green, IN(SCALE_UP, SHIFT_TIMEOUT_MS, 0), -1, 3,
     BACK(CLEAN_UP, 0)},
    {"test traffic goes first", &blue_green, IN(POST_SCALE_UP, 0, 0), -1, -1,
     MOVES_TO(TEST_TRAFFIC_SHIFT, 0, ALL)},
    {"no test traffic for one that lost a task", &blue_green, IN(POST_SCALE_UP, 0, 0), -1, 3,
     STAYS(SHIFT_TIMEOUT_MS)},
    {"test traffic went", &blue_green, IN(TEST_TRAFFIC_SHIFT, 0, 0), -1, -1,
     MOVES_TO(POST_TEST_TRAFFIC_SHIFT, 0, ALL)},
    {"tested", &blue_green, IN(POST_TEST_TRAFFIC_SHIFT, 0, 0), -1, -1,
     MOVES_TO(PRE_PRODUCTION_TRAFFIC_SHIFT, 0, ALL)},
    {"blue/green: all at once", &blue_green, IN(PRE_PRODUCTION_TRAFFIC_SHIFT, 0, 0), -1, -1,
     MOVES_TO(PRODUCTION_TRAFFIC_SHIFT, ALL, ALL)},
    {"no traffic for one that lost a task", &blue_green, IN(PRE_PRODUCTION_TRAFFIC_SHIFT, 0, 0), -1,
     3, STAYS(SHIFT_TIMEOUT_MS)},
    {"linear: the first step", &linear, IN(PRE_PRODUCTION_TRAFFIC_SHIFT, 0, 0), -1, -1,
     MOVES_TO(PRODUCTION_TRAFFIC_SHIFT, 300, ALL)},
    {"linear: a step bakes", &linear, IN(PRODUCTION_TRAFFIC_SHIFT, MINUTE, 300), -1, -1,
     STAYS(5 * MINUTE)},
    {"linear: and another follows", &linear, IN(PRODUCTION_TRAFFIC_SHIFT, 6 * MINUTE, 300), -1, -1,
     MOVES_TO(PRE_PRODUCTION_TRAFFIC_SHIFT, 300, ALL)},
    {"linear: the last one takes the rest", &linear, IN(PRE_PRODUCTION_TRAFFIC_SHIFT, 0, 900), -1,
     -1, MOVES_TO(PRODUCTION_TRAFFIC_SHIFT, ALL, ALL)},
    {"linear: which does not bake by itself", &linear, IN(PRODUCTION_TRAFFIC_SHIFT, 0, ALL), -1, -1,
     MOVES_TO(POST_PRODUCTION_TRAFFIC_SHIFT, ALL, ALL)},
    {"canary: a little", &canary, IN(PRE_PRODUCTION_TRAFFIC_SHIFT, 0, 0), -1, -1,
     MOVES_TO(PRODUCTION_TRAFFIC_SHIFT, 50, ALL)},
    {"canary: then all", &canary, IN(PRE_PRODUCTION_TRAFFIC_SHIFT, 0, 50), -1, -1,
     MOVES_TO(PRODUCTION_TRAFFIC_SHIFT, ALL, ALL)},
    {"shifted", &blue_green, IN(POST_PRODUCTION_TRAFFIC_SHIFT, 0, ALL), -1, -1,
     MOVES_TO(BAKE_TIME, ALL, ALL)},
    {"both run while it bakes", &blue_green, IN(BAKE_TIME, 0, ALL), -1, -1, STAYS(5 * MINUTE)},
    {"baked", &blue_green, IN(BAKE_TIME, 5 * MINUTE, ALL), -1, -1, MOVES_TO(CLEAN_UP, ALL, ALL)},
    {"blue stays while green lacks a task", &blue_green, IN(BAKE_TIME, 5 * MINUTE, ALL), -1, 3,
     STAYS(SHIFT_TIMEOUT_MS)},
    {"blue stops", &blue_green, IN(CLEAN_UP, 0, ALL), 1, -1, STAYS(SHIFT_TIMEOUT_MS)},
    {"blue has stopped", &blue_green, IN(CLEAN_UP, 0, ALL), 0, -1, .end = SHIFT_SUCCEEDED},
    {"one that does not stop is not waited for without end", &blue_green,
     IN(CLEAN_UP, SHIFT_TIMEOUT_MS, ALL), 1, -1, .end = SHIFT_SUCCEEDED},

    {"a pause", &blue_green, IN(POST_SCALE_UP, 0, 0), -1, -1, .hook = &pause, STAYS(7 * MINUTE)},
    {"a pause that was ended", &blue_green, IN(PRE_SCALE_UP, 0, 0), -1, 0, .hook = &passed,
     MOVES_TO(SCALE_UP, 0, 0)},
    {"a pause that was ended the other way", &blue_green, IN(POST_SCALE_UP, 0, 0), -1, -1,
     .hook = &refused, BACK(CLEAN_UP, 0)},
    {"nobody came: back", &blue_green, IN(POST_SCALE_UP, 0, 0), -1, -1, .hook = &late_back,
     BACK(CLEAN_UP, 0)},
    {"nobody came: on", &blue_green, IN(PRE_SCALE_UP, 0, 0), -1, 0, .hook = &late_on,
     MOVES_TO(SCALE_UP, 0, 0)},
    {"a day's pause does not count towards the timeout", &blue_green,
     IN(POST_SCALE_UP, SHIFT_TIMEOUT_MS, 0), -1, -1, .hook = &passed,
     MOVES_TO(TEST_TRAFFIC_SHIFT, 0, ALL)},

    {"given up while it grows", &blue_green, IN(SCALE_UP, 0, 0), -1, 1, .give_up = true,
     BACK(CLEAN_UP, 0)},
    {"given up while it bakes: at once", &blue_green, IN(BAKE_TIME, 0, ALL), 3, -1, .give_up = true,
     BACK(CLEAN_UP, 0)},
    {"given up when blue is going: blue first", &blue_green, IN(CLEAN_UP, 0, ALL), 3, -1,
     .give_up = true, BACK(SCALE_UP, ALL)},
    {"green dies with traffic on it", &canary, IN(PRODUCTION_TRAFFIC_SHIFT, 0, 50), 1, 0,
     BACK(CLEAN_UP, 0)},
    {"green dies, and blue is no better", &blue_green, IN(BAKE_TIME, 0, ALL), 0, 0,
     STAYS(5 * MINUTE)},
    {"green dies when blue is gone: its tasks are replaced", &blue_green, IN(CLEAN_UP, 0, ALL), 1,
     0, STAYS(SHIFT_TIMEOUT_MS)},
    {"back: blue grows again", &blue_green, IN_BACK(SCALE_UP, 0, ALL), 3, -1,
     STAYS(SHIFT_TIMEOUT_MS)},
    {"back: blue is whole", &blue_green, IN_BACK(SCALE_UP, 0, ALL), -1, -1, BACK(CLEAN_UP, 0)},
    {"back: blue is better than nobody", &blue_green, IN_BACK(SCALE_UP, 0, ALL), 1, 0,
     BACK(CLEAN_UP, 0)},
    {"back: blue never becomes whole", &blue_green, IN_BACK(SCALE_UP, SHIFT_TIMEOUT_MS, ALL), 3, -1,
     .end = SHIFT_ROLLBACK_FAILED},
    {"back: green stops", &blue_green, IN_BACK(CLEAN_UP, 0, 0), -1, 2, STAYS(SHIFT_TIMEOUT_MS)},
    {"back: green has stopped", &blue_green, IN_BACK(CLEAN_UP, 0, 0), -1, 0,
     .end = SHIFT_ROLLED_BACK},
    {"back: nobody asks the hooks", &blue_green, IN_BACK(CLEAN_UP, 0, 0), -1, 0, .hook = &pause,
     .end = SHIFT_ROLLED_BACK},

    {"the first deployment takes all traffic", &canary, IN(PRE_PRODUCTION_TRAFFIC_SHIFT, 0, 0), 0,
     -1, .first = true, MOVES_TO(PRODUCTION_TRAFFIC_SHIFT, ALL, ALL)},
    {"the first deployment does not bake", &canary, IN(BAKE_TIME, 0, ALL), 0, -1, .first = true,
     MOVES_TO(CLEAN_UP, ALL, ALL)},
    {"the first deployment has no way back", &canary, IN(SCALE_UP, 0, 0), 0, 1, .first = true,
     .give_up = true, .end = SHIFT_STOPPED},
};

static struct shift_revision with(int healthy)
{
    return healthy < 0 ? WHOLE : (struct shift_revision){(uint32_t)healthy, (uint32_t)healthy};
}

TEST(each_stage_goes_where_it_should, .rows = ROWS(cases))
{
    const char *why = cases[_i].why;
    struct shift_now now = {
        .now_ms = NOW + 2 * SHIFT_TIMEOUT_MS,
        .config = *cases[_i].config,
        .at = cases[_i].at,
        .desired_count = WANTED,
        .blue = with(cases[_i].blue),
        .green = with(cases[_i].green),
        .others_left = cases[_i].others,
        .first = cases[_i].first,
        .give_up = cases[_i].give_up,
        .hook_count = cases[_i].hook != NULL,
    };
    struct shift_hook hook = cases[_i].hook ? *cases[_i].hook : (struct shift_hook){0};
    struct shift_next next;

    now.at.since_ms = now.now_ms - cases[_i].at.since_ms;
    hook.expires_ms += 2 * SHIFT_TIMEOUT_MS;
    now.hooks = &hook;
    shift_decide(&now, &next);
    ck_assert_msg(next.end == cases[_i].end, "%s: ended %d", why, next.end);
    ck_assert_msg(next.moves == (!cases[_i].stays && !cases[_i].end), "%s: moves", why);
    if (cases[_i].stays)
        ck_assert_msg(next.wake_ms == now.now_ms + cases[_i].wait, "%s: waits %lld", why,
                      (long long)(next.wake_ms - now.now_ms));
    if (!next.moves)
        return;
    ck_assert_msg(next.at.stage == cases[_i].to.stage, "%s: to %d", why, next.at.stage);
    ck_assert_msg(next.at.back == cases[_i].to.back, "%s: back", why);
    ck_assert_msg(next.at.production == cases[_i].to.production, "%s: production %u", why,
                  next.at.production);
    ck_assert_msg(next.at.test == cases[_i].to.test, "%s: test %u", why, next.at.test);
    ck_assert_uint_eq(next.at.since_ms, now.now_ms);
}

TEST(a_held_step_is_not_tried_before_its_time)
{
    struct shift_now now = {
        .now_ms = NOW,
        .config = blue_green,
        .at = IN(POST_SCALE_UP, NOW, 0),
        .desired_count = WANTED,
        .blue = WHOLE,
        .green = WHOLE,
        .give_up = true,
        .held_until_ms = NOW + 1000,
    };
    struct shift_next next;

    shift_decide(&now, &next);
    ck_assert(!next.moves && !next.end);
    ck_assert_uint_eq(next.wake_ms, NOW + 1000);
    now.now_ms += 1000;
    shift_decide(&now, &next);
    ck_assert(next.moves && next.at.back);
}

/* ---- randomized deployments */

struct any {
    struct rng rng;
    struct shift_now now;
    struct shift_hook hooks[2];
    uint32_t flaky; /* Percentage of steps in which a healthy task is lost. */
};

static uint64_t below(struct any *any, uint64_t bound)
{
    return rng_below(&any->rng, bound);
}

static void any_hooks(struct any *any)
{
    any->now.hook_count = below(any, 4) == 0 ? 1 + below(any, 2) : 0;
    for (size_t i = 0; i < any->now.hook_count; i++)
        any->hooks[i] = (struct shift_hook){
            .on_timeout = below(any, 4) ? SHIFT_HOOK_CONTINUES : SHIFT_HOOK_ROLLS_BACK,
            .expires_ms = any->now.now_ms + (1 + below(any, 20160)) * MINUTE,
        };
}

static void any_begin(struct any *any, uint64_t seed)
{
    rng_seed(&any->rng, seed);
    any->flaky = below(any, 3) ? 0 : (uint32_t)below(any, 60);
    any->now = (struct shift_now){
        .now_ms = NOW,
        .config = {1 + (uint32_t)below(any, SHIFT_ALL), 30 + (uint32_t)below(any, 971),
                   below(any, 1441) * MINUTE, below(any, 1441) * MINUTE, 0},
        .desired_count = (uint32_t)below(any, 5),
        .first = below(any, 5) == 0,
        .hooks = any->hooks,
    };
    any->now.others_left = any->now.first ? 0 : (uint32_t)below(any, 3);
    any->now.at = (struct shift_at){
        .stage = any->now.others_left > 0 ? SHIFT_RECONCILE_SERVICE : SHIFT_PRE_SCALE_UP,
        .since_ms = NOW,
    };
    if (!any->now.first)
        any->now.blue.healthy = any->now.blue.left = any->now.desired_count;
    any_hooks(any);
}

/* Move a revision one task closer to its desired count, or make it lose a task. */
static void step_revision(struct any *any, struct shift_revision *revision, bool runs)
{
    uint32_t wanted = runs ? any->now.desired_count : 0;

    if (revision->healthy > wanted || (revision->healthy > 0 && below(any, 100) < any->flaky))
        revision->healthy--;
    else if (revision->healthy < wanted)
        revision->healthy++;
    revision->left = revision->healthy;
}

static void pass_time(struct any *any, uint64_t look_at_ms)
{
    struct shift_now *now = &any->now;
    uint64_t latest_ms = now->now_ms + 10 * MINUTE;

    ck_assert(now->first || look_at_ms >= now->now_ms);
    now->now_ms = look_at_ms < latest_ms || below(any, 2) ? look_at_ms : latest_ms;
    if (!now->first)
        step_revision(any, &now->blue, shift_blue_runs(&now->at));
    step_revision(any, &now->green, shift_green_runs(&now->at));
    now->others_left -= now->others_left > 0;
    now->give_up = below(any, 200) == 0;
}

static bool serves(const struct shift_now *now, const struct shift_revision *revision)
{
    return revision->healthy > 0 || now->desired_count == 0;
}

static void check_step(const struct shift_now *now, const struct shift_next *next)
{
    const struct shift_at *from = &now->at, *to = &next->at;

    ck_assert_uint_le(to->production, SHIFT_ALL);
    if (to->production > from->production || to->test > from->test)
        ck_assert_uint_ge(now->green.healthy, now->desired_count);
    if (to->production < from->production)
        ck_assert(to->back && serves(now, &now->blue));
    if (to->production > 0 && shift_blue_runs(from) && !now->first && serves(now, &now->blue))
        ck_assert(serves(now, &now->green));
    ck_assert(to->production == SHIFT_ALL || now->first || shift_blue_runs(to));
    ck_assert(to->production == 0 || shift_green_runs(to));
}

static void check_end(const struct shift_now *now, enum shift_end end)
{
    switch (end) {
    case SHIFT_SUCCEEDED:
        ck_assert_uint_eq(now->at.production, SHIFT_ALL);
        break;
    case SHIFT_ROLLED_BACK:
        ck_assert_uint_eq(now->at.production, 0);
        ck_assert_uint_eq(now->at.test, 0);
        break;
    case SHIFT_STOPPED:
        ck_assert(now->first);
        break;
    default:
        ck_assert_int_eq(end, SHIFT_ROLLBACK_FAILED);
    }
}

/* Whatever tasks, hooks and users do, traffic never moves to a revision that cannot serve it, it
 * moves back only in a rollback, and the deployment ends. */
TEST(it_ends_and_traffic_is_always_served)
{
    uint32_t ends[SHIFT_STOPPED + 1] = {0};

    for (uint64_t seed = 1; seed <= 5000; seed++) {
        struct any any;
        struct shift_next next;
        int steps = 0;

        any_begin(&any, seed);
        for (;;) {
            shift_decide(&any.now, &next);
            if (next.end)
                break;
            check_step(&any.now, &next);
            ck_assert_msg(++steps < 20000, "seed %llu does not end", (unsigned long long)seed);
            if (next.moves) {
                any.now.at = next.at;
                any_hooks(&any);
            }
            pass_time(&any, next.wake_ms);
        }
        check_end(&any.now, next.end);
        ends[next.end]++;
    }
    ck_assert_uint_gt(ends[SHIFT_SUCCEEDED], 500);
    ck_assert_uint_gt(ends[SHIFT_ROLLED_BACK], 500);
    ck_assert_uint_gt(ends[SHIFT_STOPPED], 50);
}
