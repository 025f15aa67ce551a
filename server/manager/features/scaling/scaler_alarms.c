#include "server/manager/features/scaling/scaler_alarms.h"

#include <jansson.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "scheduler/view/textmap.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/steps.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/features/alarms/alarm_points.h"

enum {
    COOLDOWN_S = 300,  /* Application Auto Scaling's default for ECS services. */
    REPEAT_MS = 60000, /* Interval at which an alarm invokes a policy. */
};

/* A list of the alarms that invoke one policy. */
struct call {
    struct call *next;
    State__Alarm *alarm;
    char policy[SCALING_ID_CHARS + 1];
};

struct alarm_calls {
    struct textmap by_policy;
    struct call **items;
    size_t count;
};

/* ---- which alarms invoke which policies */

static void add_call(struct alarm_calls *calls, const char *policy, const State__Alarm *alarm)
{
    struct call *call = mem_new(struct call);

    memcpy(call->policy, policy, SCALING_ID_CHARS);
    call->alarm = (State__Alarm *)message_copy(&alarm->base);
    call->next = textmap_get(&calls->by_policy, call->policy);
    if (call->next)
        textmap_remove(&calls->by_policy, call->policy);
    textmap_add(&calls->by_policy, call->policy, call);
    calls->items = mem_resize(calls->items, calls->count + 1, sizeof *calls->items);
    calls->items[calls->count++] = call;
}

static void add_calls(struct alarm_calls *calls, const State__Alarm *alarm)
{
    struct alarm_actions actions = alarm_actions_of(alarm, alarm->state);

    for (size_t i = 0; i < actions.count && alarm_actions_enabled(alarm); i++) {
        const char *policy = scaling_policy_id(actions.arns[i]);

        if (policy)
            add_call(calls, policy, alarm);
    }
}

int alarm_calls_read(struct txn *txn, struct alarm_calls **out)
{
    scope(alarm_calls_free) struct alarm_calls *calls = mem_new(struct alarm_calls);
    scope(scan_fini) struct scan scan = scan_alarms(txn, false, "");
    const State__Alarm *alarm;

    while (scan_next(&scan, &alarm))
        add_calls(calls, alarm);
    if (scan.error < 0)
        return err_up(scan.error);
    *out = steal(calls);
    return 0;
}

void alarm_calls_free(struct alarm_calls *calls)
{
    if (!calls)
        return;
    for (size_t i = 0; i < calls->count; i++) {
        state__alarm__free_unpacked(calls->items[i]->alarm, NULL);
        free(calls->items[i]);
    }
    free(calls->items);
    textmap_fini(&calls->by_policy);
    free(calls);
}

/* ---- the metric's value */

/* Aggregates several values as a policy specifies. */
struct aggregate {
    const char *statistic; /* "Minimum" or "Maximum"; anything else means the average. */
    double sum, min, max;
    size_t count;
};

static void aggregate_add(struct aggregate *aggregate, double value)
{
    aggregate->sum += value;
    aggregate->min = aggregate->count == 0 || value < aggregate->min ? value : aggregate->min;
    aggregate->max = aggregate->count == 0 || value > aggregate->max ? value : aggregate->max;
    aggregate->count++;
}

static double aggregate_value(const struct aggregate *aggregate)
{
    if (aggregate->statistic && strcmp(aggregate->statistic, "Minimum") == 0)
        return aggregate->min;
    if (aggregate->statistic && strcmp(aggregate->statistic, "Maximum") == 0)
        return aggregate->max;
    return aggregate->sum / (double)aggregate->count;
}

/* Add the data points from the alarm's state reason, which a caller of SetAlarmState may also
 * supply. */
static void add_reason_points(const State__Alarm *alarm, struct aggregate *aggregate)
{
    json_t *data = json_loads(alarm->reason_data, 0, NULL);
    json_t *points = json_object_get(data, "recentDatapoints");

    for (size_t i = 0; i < json_array_size(points); i++)
        if (json_is_number(json_array_get(points, i)))
            aggregate_add(aggregate, json_number_value(json_array_get(points, i)));
    json_decref(data);
}

static void add_metric_points(struct metrics *metrics, const State__Alarm *alarm,
                              const struct alarm_plan *plan, uint64_t wall_ms,
                              struct aggregate *aggregate)
{
    struct alarm_point *points = NULL;

    if (!metrics || alarm_points_read(metrics, alarm->metric, plan, wall_ms - wall_ms % REPEAT_MS,
                                      &points) != 0)
        return; /* The next evaluation retries. */
    for (size_t i = 0; i < plan->range && aggregate->count < plan->terms.periods; i++)
        if (points[i].is_present)
            aggregate_add(aggregate, points[i].value);
    free(points);
}

/* Get the metric's value for this invocation. Returns false if it is unknown. */
static bool value_of(struct metrics *metrics, const State__Alarm *alarm,
                     const struct alarm_plan *plan, const char *statistic, uint64_t wall_ms,
                     double *out)
{
    struct aggregate aggregate = {.statistic = statistic};

    if (wall_ms < alarm->state_ms + REPEAT_MS)
        add_reason_points(alarm, &aggregate);
    if (aggregate.count == 0)
        add_metric_points(metrics, alarm, plan, wall_ms, &aggregate);
    if (aggregate.count == 0)
        return false;
    *out = aggregate_value(&aggregate);
    return true;
}

/* ---- the resulting count */

/* Round up, but ignore a millionth, which rounding errors may add. */
static uint32_t round_up_tasks(double tasks)
{
    return tasks < INT32_MAX ? (uint32_t)ceil(tasks - 1e-6 > 0 ? tasks - 1e-6 : 0) : INT32_MAX;
}

/* Return the count that a policy wants instead of `count`. */
static uint32_t wanted_of(const State__ScalingPolicy *policy, const struct alarm_plan *plan,
                          double value, uint32_t count)
{
    bool above = plan->terms.comparison <= ALARM_AT_LEAST;
    struct step_rules rules;

    if (policy->steps)
        return step_rules_read(policy->steps, &rules)
                   ? step_desired_count(&rules, above, value - plan->terms.threshold, count)
                   : count;
    if (above && count == 0) /* Treat the value as the load of one task. */
        count = 1;
    return round_up_tasks(count * value / policy->configuration->target_value);
}

static uint64_t cooldown_ms(const State__ScalingPolicy *policy, bool is_scale_out)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *tracking = policy->configuration;
    int32_t s = COOLDOWN_S;

    if (policy->steps)
        s = policy->steps->has_cooldown ? policy->steps->cooldown : s;
    else if (is_scale_out)
        s = tracking->has_scale_out_cooldown ? tracking->scale_out_cooldown : s;
    else
        s = tracking->has_scale_in_cooldown ? tracking->scale_in_cooldown : s;
    return (uint64_t)s * 1000;
}

static void evaluate_call(struct metrics *metrics, const State__Scaling *scaling,
                          const State__ScalingPolicy *policy, const State__Alarm *alarm,
                          uint32_t desired, uint64_t wall_ms, struct alarm_scale_request *out)
{
    uint64_t last_ms = scaling->out_ms > scaling->in_ms ? scaling->out_ms : scaling->in_ms;
    bool in_cooldown = scaling->out_ms && wall_ms < scaling->out_ms + cooldown_ms(policy, true);
    struct alarm_plan plan;
    uint32_t wanted;
    double value;

    if (alarm->state_ms < last_ms && wall_ms < last_ms + REPEAT_MS)
        return; /* This invocation was already handled. */
    if (!alarm->metric || !alarm_plan_read(alarm->metric, &plan) ||
        !value_of(metrics, alarm, &plan,
                  policy->steps ? policy->steps->metric_aggregation_type : NULL, wall_ms, &value))
        return;
    wanted = wanted_of(policy, &plan, value, desired);
    if (wanted > desired && in_cooldown)
        wanted = wanted_of(policy, &plan, value, scaling->out_from);
    if (wanted == desired ||
        (wanted < desired && (in_cooldown || wall_ms < last_ms + cooldown_ms(policy, false))))
        return;
    if (!out->alarm || wanted > out->wanted)
        *out = (struct alarm_scale_request){alarm, wanted, wanted > desired && in_cooldown};
}

void alarm_calls_evaluate(const struct alarm_calls *calls, struct metrics *metrics,
                          const State__Scaling *scaling, const State__ScalingPolicy *policy,
                          uint32_t desired, uint64_t wall_ms, struct alarm_scale_request *out)
{
    const struct call *call = textmap_get(&calls->by_policy, policy->id);

    *out = (struct alarm_scale_request){0};
    for (; call; call = call->next)
        evaluate_call(metrics, scaling, policy, call->alarm, desired, wall_ms, out);
}
