#include "server/worker/supervisor/checks/health.h"

#include <check.h>
#include <stdlib.h>

#include "server/base/bytes.h"
#include "tests/unit/cases.h"

enum { BEGAN_MS = 1000 };

/* `results` lists the outcome of each check: it Succeeds, Fails or Hangs. `transcript` has the time
 * of each result since the container started, followed by the new state if it changed. */
static const struct {
    const char *why;
    uint32_t interval_ms, timeout_ms, retries, start_period_ms;
    const char *results;
    const char *transcript;
    uint32_t start_interval_ms;
} cases[] = {
    {"what is well is known early, and checked at each interval", 30000, 5000, 3, 0, "SSS",
     "100 HEALTHY, 30100, 60100", 0},
    {"early failures do not count; from the first interval on they do", 5000, 2000, 2, 0,
     "FFFFFFFFS", "100, 200, 400, 800, 1600, 3200, 5000, 10000 UNHEALTHY, 15000 HEALTHY", 0},
    {"failures must be in a row", 5000, 2000, 2, 0, "SFSFF",
     "100 HEALTHY, 5100, 10100, 15100, 20100 UNHEALTHY", 0},
    {"nor do they count in the start period", 5000, 2000, 1, 12000, "FFFFFFFFF",
     "100, 200, 400, 800, 1600, 3200, 6400, 11400, 12000 UNHEALTHY", 0},
    {"unless one has succeeded", 5000, 2000, 1, 60000, "SF", "100 HEALTHY, 5100 UNHEALTHY", 0},
    {"a check that hangs has failed", 5000, 2000, 1, 0, "SH", "100 HEALTHY, 7100 UNHEALTHY", 0},
    {"one that hung before they count is no failure, and does not delay the first that is one",
     5000, 4000, 1, 0, "HHF", "4100, 8200, 8200 UNHEALTHY", 0},
    {"Docker waits for one interval", 40000, 30000, 2, 0, "FFS",
     "40000, 80000 UNHEALTHY, 120000 HEALTHY", 5000},
    {"and uses the start interval in the start period", 10000, 30000, 1, 900000, "FFF",
     "400000, 800000, 1200000 UNHEALTHY", 400000},
    {"until a check succeeds", 10000, 30000, 1, 900000, "FSF", "500, 1000 HEALTHY, 11000 UNHEALTHY",
     500},
};

static const char *state_name(State__HealthState state)
{
    return protobuf_c_enum_descriptor_get_value(&state__health_state__descriptor, (int)state)
               ->name +
           sizeof "HEALTH";
}

TEST(health_follows_the_checks_as_in_docker, .rows = ROWS(cases))
{
    Supervise__HealthCheck check = SUPERVISE__HEALTH_CHECK__INIT;
    scope(buffer_fini) struct buffer output = {0};
    struct health health;

    check.interval_ms = cases[_i].interval_ms;
    check.timeout_ms = cases[_i].timeout_ms;
    check.retries = cases[_i].retries;
    check.start_period_ms = cases[_i].start_period_ms;
    check.start_interval_ms = cases[_i].start_interval_ms;
    health_begin(&health, &check, BEGAN_MS);
    for (const char *result = cases[_i].results; *result; result++) {
        uint64_t now_ms = health.due_ms;

        ck_assert_int_eq(health_tick(&health, now_ms - 1), HEALTH_WAIT);
        ck_assert_int_eq(health_tick(&health, now_ms), HEALTH_CHECK);
        if (*result == 'H') {
            now_ms += check.timeout_ms;
            ck_assert_int_eq(health_tick(&health, now_ms), HEALTH_KILL);
            ck_assert_int_eq(health_tick(&health, now_ms), HEALTH_WAIT);
        }
        buffer_append_format(&output, "%s%d", output.len ? ", " : "", (int)(now_ms - BEGAN_MS));
        if (health_checked(&health, *result == 'S', now_ms))
            buffer_append_format(&output, " %s", state_name(health.state));
    }
    ck_assert_str_eq(buffer_text(&output), cases[_i].transcript);
}

TEST(without_a_check_there_is_no_health)
{
    struct health health;

    health_begin(&health, NULL, BEGAN_MS);
    ck_assert_int_eq(health.state, STATE__HEALTH_STATE__HEALTH_NONE);
    ck_assert_int_eq(health_tick(&health, UINT64_MAX), HEALTH_WAIT);
}

TEST(a_container_that_is_being_stopped_keeps_its_health)
{
    Supervise__HealthCheck check = SUPERVISE__HEALTH_CHECK__INIT;
    struct health health;

    check.interval_ms = check.timeout_ms = check.retries = 1;
    health_begin(&health, &check, BEGAN_MS);
    ck_assert_int_eq(health_tick(&health, health.due_ms), HEALTH_CHECK);
    health_end(&health);
    ck_assert(!health_checked(&health, false, UINT64_MAX / 2));
    ck_assert_int_eq(health_tick(&health, UINT64_MAX), HEALTH_WAIT);
    ck_assert_int_eq(health.state, STATE__HEALTH_STATE__HEALTH_UNKNOWN);
}
