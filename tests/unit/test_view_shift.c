/* Test how a deployment's configuration shifts traffic. */
#include "scheduler/service/traffic_shift.h"
#include "server/manager/planning/view_shift.h"
#include "tests/unit/cases.h"
#include "tests/unit/worker_bench.h"

enum { MINUTE_MS = 60000 };

static const struct {
    const char *why, *configuration;
    struct shift_config config;
} cases[] = {
    {"all at once",
     "'strategy':'BLUE_GREEN','bakeTimeInMinutes':3",
     {SHIFT_ALL, SHIFT_ALL, 0, 3 * MINUTE_MS, 0}},
    {"in equal steps",
     "'strategy':'LINEAR','linearConfiguration':{'stepPercent':20,'stepBakeTimeInMinutes':2}",
     {200, 200, 2 * MINUTE_MS, 0, 0}},
    {"a canary first, then all the rest",
     "'strategy':'CANARY','canaryConfiguration':{'canaryPercent':12.5,'canaryBakeTimeInMinutes':7}",
     {125, SHIFT_ALL, 7 * MINUTE_MS, 0, 0}},
    {"ECS's own canary", "'strategy':'CANARY'", {50, SHIFT_ALL, 10 * MINUTE_MS, 0, 0}},
};

TEST(traffic_is_shifted_according_to_the_configuration, .rows = ROWS(cases))
{
    char *text = mem_format("{%s}", cases[_i].configuration);
    State__ServiceDeployment record = STATE__SERVICE_DEPLOYMENT__INIT;
    State__Shift shift = STATE__SHIFT__INIT;
    const struct shift_config *expected = &cases[_i].config;
    struct view_shift view;

    record.shift = &shift;
    record.configuration = (Ecs__DeploymentConfiguration *)bench_message(
        &ecs__deployment_configuration__descriptor, text);
    view_shift_of(&record, &view);
    ck_assert_uint_eq(view.config.first_step, expected->first_step);
    ck_assert_uint_eq(view.config.later_step, expected->later_step);
    ck_assert_uint_eq(view.config.step_bake_ms, expected->step_bake_ms);
    ck_assert_uint_eq(view.config.bake_ms, expected->bake_ms);
    ck_assert_uint_eq(view.config.timeout_ms, expected->timeout_ms);
    view_shift_fini(&view);
    message_free(&record.configuration->base);
    free(text);
}
