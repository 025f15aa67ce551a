/* Validates GetCost and PutPrices. */
#include <string.h>

#include "server/api/operator/cost/api.h"
#include "server/api/operator/cost/prices.h"
#include "server/api/operator/cost/range.h"

#define RATE_MAX 1e9 /* Keeps sums finite. */

unsigned cost_dimension_named(const char *name)
{
    static const char *const names[] = {"cluster", "service", "launchType", "spot", "zone"};

    for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(names[i], name) == 0)
            return 1u << i;
    return 0;
}

void validate_get_cost(struct check *check, const void *request)
{
    const Operator__GetCostRequest *body = request;

    if (body->period && cost_period_named(body->period) == COST_WHOLE)
        check_parameter(check, "the period must be hour, day or month, not \"" QUOTED "\"",
                        body->period);
    for (size_t i = 0; i < body->n_group_by; i++)
        if (!cost_dimension_named(body->group_by[i]))
            check_parameter(
                check,
                "groupBy must be cluster, service, launchType, spot or zone, not \"" QUOTED "\"",
                body->group_by[i]);
    if (body->since < 0 || body->until < 0)
        check_parameter(check, "since and until cannot be before 1970");
    if (body->has_since && body->has_until && body->since >= body->until)
        check_parameter(check, "since must be before until");
    check_name(check, "cluster", body->cluster);
    check_name(check, "service", body->service);
    check_range(check, "adviceAfterSeconds", body->has_advice_after_seconds,
                body->advice_after_seconds, 0, INT32_MAX);
}

static void check_rate(struct check *check, const char *member, double rate)
{
    if (!(rate >= 0 && rate <= RATE_MAX))
        check_parameter(check, "%s must be from 0 to %.0f", member, RATE_MAX);
}

static void check_price(struct check *check, const Operator__Price *price)
{
    const char *type = price->launch_type;
    bool may_be_spot = !type || strcmp(type, "FARGATE") == 0;

    if (!may_be_spot && strcmp(type, "EC2") != 0 && strcmp(type, "EXTERNAL") != 0)
        check_parameter(
            check, "the launch type must be EC2, FARGATE or EXTERNAL, not \"" QUOTED "\"", type);
    if (!may_be_spot && price->has_spot && price->spot)
        check_parameter(check, "only tasks of the launch type FARGATE run on Spot");
    if (price->zone && !*price->zone)
        check_parameter(check, "the zone of a price cannot be empty");
    check_length(check, "zone", price->zone, LIMIT_NAME_CHARS);
    if (!price->has_vcpu_hour && !price->has_gb_hour && !price->has_gpu_hour)
        check_parameter(check, "a price needs one of vcpuHour, gbHour and gpuHour");
    check_rate(check, "vcpuHour", price->vcpu_hour);
    check_rate(check, "gbHour", price->gb_hour);
    check_rate(check, "gpuHour", price->gpu_hour);
}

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
        check_price(check, body->prices[i]);
        for (size_t n = 0; n < i; n++)
            if (have_same_conditions(body->prices[i], body->prices[n]))
                check_parameter(check, "prices %zu and %zu have the same conditions", n + 1, i + 1);
    }
}
