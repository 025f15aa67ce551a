/* The key healthcheck. */
#include <math.h>

#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"
#include "server/cli/compose/read/scalars.h"
#include "server/model/task/docker_labels.h"

static double take_positive(struct compose_plan *plan, json_t *check, const char *key,
                            double fallback)
{
    const json_t *value = take(plan, check, key);
    double number =
        json_is_string(value) ? scalar_seconds(json_string_value(value)) : json_number_value(value);

    return number > 0 ? number : fallback;
}

static int fit(double value, int min, int max)
{
    return (int)fmin(fmax(ceil(value), min), max);
}

/* Set the nearest check that ECS allows. On workers, the times in HEALTH_CHECK_LABEL override it.
 */
static void plan_ecs_check(struct compose_plan *plan, struct plan_service *service, json_t *check)
{
    const double interval = take_positive(plan, check, "interval", 30);
    const double timeout = take_positive(plan, check, "timeout", 30);
    const double retries = take_positive(plan, check, "retries", 3);
    const double start = take_positive(plan, check, "start_period", 0);
    const int ecs_interval = fit(interval, 5, 300), ecs_timeout = fit(timeout, 2, 60);
    const int ecs_retries = fit(retries, 1, 10);
    /* A slow start keeps the time that fewer retries would take from it. */
    const int ecs_start =
        fit(start + fmax(0, interval * retries - ecs_interval * ecs_retries), 0, 300);

    json_object_set_new(service->container, "healthCheck",
                        json_pack("{s:O, s:i, s:i, s:i, s:i}", "command", value_at(check, "test"),
                                  "interval", ecs_interval, "timeout", ecs_timeout, "retries",
                                  ecs_retries, "startPeriod", ecs_start));
}

/* Take the times and retries, and return them as the value of HEALTH_CHECK_LABEL. */
static const char *take_times(struct compose_plan *plan, json_t *check)
{
    static const char *const keys[] = {"interval",     "timeout",        "retries",
                                       "start_period", "start_interval", NULL};
    const char *text = "";

    for (const char *const *key = keys; *key; key++) {
        const bool is_count = strcmp(*key, "retries") == 0;
        const double value = take_positive(plan, check, *key, 0) * (is_count ? 1 : 1000);

        if (value > 0)
            text = pool_format(plan->project, "%s%s%s%s=%.0f", text, *text ? "," : "", *key,
                               is_count ? "" : "_ms", fmin(fmax(value, 1), UINT32_MAX));
    }
    return text;
}

void plan_health(struct compose_plan *plan, struct plan_service *service)
{
    json_t *check = take(plan, service->model, "healthcheck"), *test = take(plan, check, "test");
    const char *times = take_times(plan, check);
    const bool is_disabled =
        take(plan, check, "disable") || text_equals(text_at(test, "0"), "NONE");

    if (test && !is_disabled)
        plan_ecs_check(plan, service, check);
    if (!service->is_job && !service->database) {
        plan_label(service, HEALTH_CHECK_LABEL, times);
        if (is_disabled)
            json_object_set_new(service->container, "healthCheck",
                                json_pack("{s:[s]}", "command", "NONE"));
    }
}
