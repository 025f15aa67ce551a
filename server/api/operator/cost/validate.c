/* Validates GetCost and PutPrices. */
#include <string.h>

#include "server/api/operator/cost/api.h"
#include "server/api/operator/cost/prices.h"

#define RATE_MAX 1e9 /* Keeps sums finite. */

static const char *const dimensions[] = {"cluster", "service", "launchType", "spot", "zone", NULL};

unsigned cost_dimension_named(const char *name)
{
    for (unsigned i = 0; dimensions[i]; i++)
        if (strcmp(dimensions[i], name) == 0)
            return 1u << i;
    return 0;
}

static void check_times(struct check *check, const void *request)
{
    const Operator__GetCostRequest *body = request;

    if (body->since < 0 || body->until < 0)
        check_parameter(check, "since and until cannot be before 1970");
    if (body->has_since && body->has_until && body->since >= body->until)
        check_parameter(check, "since must be before until");
}

const struct field_rule cost_rules[] = {
    {"period", .choices = CHOICES("hour", "day", "month"),
     .error = "the period must be hour, day or month, not \"{value}\""},
    {"group_by", .choices = dimensions,
     .error = "groupBy must be cluster, service, launchType, spot or zone, not \"{value}\""},
    {.check = check_times},
    {"cluster", .is_name = true},
    {"service", .is_name = true},
    {"advice_after_seconds", .max = INT32_MAX},
    {0},
};

static void check_rate(struct check *check, const char *member, double rate)
{
    if (!(rate >= 0 && rate <= RATE_MAX))
        check_parameter(check, "%s must be from 0 to %.0f", member, RATE_MAX);
}

static void check_spot(struct check *check, const void *message)
{
    const Operator__Price *price = message;

    if (price->spot && price->launch_type && strcmp(price->launch_type, "FARGATE") != 0)
        check_parameter(check, "only tasks of the launch type FARGATE run on Spot");
}

static void check_rates(struct check *check, const void *message)
{
    const Operator__Price *price = message;

    if (!price->has_vcpu_hour && !price->has_gb_hour && !price->has_gpu_hour)
        check_parameter(check, "a price needs one of vcpuHour, gbHour and gpuHour");
    check_rate(check, "vcpuHour", price->vcpu_hour);
    check_rate(check, "gbHour", price->gb_hour);
    check_rate(check, "gpuHour", price->gpu_hour);
}

static const struct field_rule price_rules[] = {
    {"launch_type", .choices = CHOICES("EC2", "FARGATE", "EXTERNAL"),
     .error = "the launch type must be EC2, FARGATE or EXTERNAL, not \"{value}\""},
    {.check = check_spot},
    {"zone", .min = 1, .max = INT64_MAX, .error = "the zone of a price cannot be empty"},
    {"zone", .max = LIMIT_NAME_CHARS},
    {.check = check_rates},
    {0},
};

static bool are_equal(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool have_same_conditions(const Operator__Price *a, const Operator__Price *b)
{
    return are_equal(a->launch_type, b->launch_type) && are_equal(a->zone, b->zone) &&
           a->has_spot == b->has_spot && a->spot == b->spot;
}

static bool is_currency(const char *text)
{
    return strlen(text) == 3 && strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == 3;
}

void validate_put_prices(struct check *check, const void *request)
{
    const Operator__PutPricesRequest *body = request;

    if (body->currency ? !is_currency(body->currency) : body->n_prices > 0)
        check_parameter(check, "prices need a currency of three capital letters, such as EUR");
    check_count(check, "prices", body->n_prices, PRICES_MAX);
    for (size_t i = 0; i < body->n_prices && !check->problem; i++) {
        check_rules(check, NULL, price_rules, &body->prices[i]->base);
        for (size_t n = 0; n < i; n++)
            if (have_same_conditions(body->prices[i], body->prices[n]))
                check_parameter(check, "prices %zu and %zu have the same conditions", n + 1, i + 1);
    }
}
