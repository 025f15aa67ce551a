/*
 * Test how a sequence of health check results determines a target's health.
 */
#include "server/worker/balancer/health/verdict.h"

#include <string.h>

#include "server/worker/balancer/health/matcher.h"
#include "tests/unit/cases.h"

enum { INTERVAL_MS = 10000 };

static const struct verdict_rules rules = {
    .interval_ms = INTERVAL_MS, .healthy_count = 3, .unhealthy_count = 2};

/* `checks` has one character per interval: + passed, - failed, . not run. `health` is the state
 * after each: ? unknown, H healthy, U unhealthy. */
static const struct {
    const char *label, *checks, *health;
} rows[] = {
    {"a new target's first success is enough", "+", "H"},
    {"a new target may fail once", "-+", "?H"},
    {"and not twice", "--+", "?UU"},
    {"a healthy one falls at the second failure in a row", "+-+--", "HHHHU"},
    {"and rises at the third success in a row", "--++-+++", "?UUUUUUH"},
    {"a check that nobody made says nothing", "...+.-.-", "???HHHHU"},
};

TEST(health_follows_results, .rows = ROWS(rows))
{
    static const char letters[] = {[STATE__HEALTH_STATE__HEALTH_UNKNOWN] = '?',
                                   [STATE__HEALTH_STATE__HEALTH_HEALTHY] = 'H',
                                   [STATE__HEALTH_STATE__HEALTH_UNHEALTHY] = 'U'};
    struct verdict verdict = {.health = STATE__HEALTH_STATE__HEALTH_UNKNOWN};

    for (size_t i = 0; rows[_i].checks[i]; i++) {
        char check = rows[_i].checks[i];
        enum check_result result = check == '+'   ? CHECK_GOOD
                                   : check == '-' ? CHECK_TIMEOUT
                                                  : CHECK_NOT_RUN;
        State__HealthState before = verdict.health;
        bool has_changed = verdict_record(&verdict, &rules, (i + 1) * INTERVAL_MS, result);

        ck_assert_msg(letters[verdict.health] == rows[_i].health[i], "%s: %c at %zu",
                      rows[_i].label, letters[verdict.health], i);
        ck_assert_int_eq(has_changed, before != verdict.health);
    }
}

TEST(a_new_target_is_asked_often_and_judged_slowly)
{
    struct verdict verdict = {.health = STATE__HEALTH_STATE__HEALTH_UNKNOWN};
    uint64_t now_ms = 1000, checks = 0;

    while (!verdict_record(&verdict, &rules, now_ms, CHECK_FAILED)) {
        now_ms += verdict_pause_ms(&verdict, &rules);
        checks++;
    }
    ck_assert_int_eq(verdict.health, STATE__HEALTH_STATE__HEALTH_UNHEALTHY);
    ck_assert_uint_ge(now_ms, 1000 + INTERVAL_MS);
    ck_assert_uint_lt(now_ms, 1000 + 2 * INTERVAL_MS);
    ck_assert_uint_gt(checks, 10);
    ck_assert_uint_eq(verdict_pause_ms(&verdict, &rules), INTERVAL_MS);
    ck_assert_str_eq(check_reason(verdict.last), "Target.FailedHealthChecks");
}

static const struct {
    const char *matcher;
    uint32_t code;
    bool has;
} codes[] = {
    {"200", 200, true},         {"200", 201, false},    {"200,202", 202, true},
    {"200,202", 201, false},    {"200-299", 250, true}, {"200-299", 300, false},
    {"200-202,301", 301, true}, {"", 200, false},       {"x", 200, false},
    {"200-", 200, false},       {"200,,", 404, false},  {"0-99", 12, true},
};

TEST(a_matcher_has_its_codes, .rows = ROWS(codes))
{
    ck_assert_msg(matcher_has(codes[_i].matcher, codes[_i].code) == codes[_i].has, "%s: %u",
                  codes[_i].matcher, codes[_i].code);
}
