/* Validates Application Auto Scaling requests (application_autoscaling.proto) for ECS services. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "proto/application_autoscaling.pb-c.h"
#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/limits/scaling.h"
#include "server/api/application_autoscaling/api.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/predictive.h"
#include "server/api/application_autoscaling/steps.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/query.h"
#include "server/api/elbv2/names.h"
#include "server/base/text.h"
#include "server/cron/schedule.h"
#include "server/cron/time_zone_file.h"

enum { PAGE_MAX = 50, PREDICTIVE_QUERIES_MAX = 10, BUFFER_MAX_S = 3600 };

#define check_valid(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

/* ---- members shared by several requests */

static void check_resource(struct check *check, const char *resource_id)
{
    struct scaling_resource parts;

    if (!scaling_resource_parse(resource_id, &parts))
        check_valid(check, "ResourceId must be service/CLUSTER/NAME, not '" QUOTED "'.",
                    resource_id ? resource_id : "");
}

/* ---- write operations */

#define CAPACITY .max = LIMIT_DESIRED_COUNT, .error = "{name} must be from 0 to {max}."
#define COOLDOWN .max = LIMIT_SCALING_COOLDOWN_S, .error = "{name} must be from 0 to {max} seconds."

static void check_label(struct check *check, const Scaling__PredefinedMetricSpecification *metric)
{
    struct balancing_label label;

    if (!text_equals(metric->predefined_metric_type, SCALING_REQUESTS)) {
        if (message_has_non_default(&metric->base, "resource_label"))
            check_valid(check, "ResourceLabel is only valid with " SCALING_REQUESTS ".");
    } else if (!balancing_label_parse(metric->resource_label, &label)) {
        check_valid(check,
                    "ResourceLabel must name the target group for " SCALING_REQUESTS
                    " as app/NAME/ID/targetgroup/NAME/ID, not '" QUOTED "'.",
                    metric->resource_label ? metric->resource_label : "");
    }
}

/* Check a specification that names a single CloudWatch metric. */
static void check_single(struct check *check, const Scaling__CustomizedMetricSpecification *metric)
{
    if (!metric->metric_name || !metric->namespace_ || !metric->statistic ||
        !text_in_list(metric->statistic,
                      CHOICES("Average", "Minimum", "Maximum", "SampleCount", "Sum")))
        check_valid(check, "CustomizedMetricSpecification must have a MetricName, a Namespace, and "
                           "a Statistic: Average, Minimum, Maximum, SampleCount or Sum.");
    check_metric_namespace(check, metric->namespace_);
    check_metric_name(check, "", metric->metric_name);
    check_dimensions(check, "", metric->n_dimensions, metric->dimensions);
    check_unit(check, "", metric->unit);
}

/* A policy's metrics have no period of their own; they are read every minute. */
static void check_queries(struct check *check, const Scaling__CustomizedMetricSpecification *metric)
{
    scope(message_free) ProtobufCMessage *copy = message_copy(&metric->base);
    Scaling__CustomizedMetricSpecification *read = (Scaling__CustomizedMetricSpecification *)copy;
    size_t returned = 0;

    for (size_t i = 0; i < read->n_metrics; i++) {
        Cloudwatch__MetricDataQuery *query = read->metrics[i];

        if (query->has_period || (query->metric_stat && query->metric_stat->has_period))
            check_valid(check, "The Metrics of a policy must not have a Period.");
        if (query->metric_stat) {
            query->metric_stat->has_period = true;
            query->metric_stat->period = 60;
        }
        returned += metric_query_is_returned(query);
    }
    if (returned != 1)
        check_valid(check, "Exactly one element of the metrics list should return data.");
    check_metric_queries(check, "Metrics", (struct metric_queries){read->metrics, read->n_metrics});
}

static void check_customized(struct check *check,
                             const Scaling__CustomizedMetricSpecification *metric)
{
    if (metric->n_metrics == 0) {
        check_single(check, metric);
        return;
    }
    if (metric->metric_name || metric->namespace_ || metric->statistic || metric->unit ||
        metric->n_dimensions > 0)
        check_valid(
            check,
            "A CustomizedMetricSpecification with Metrics must not also specify a single metric.");
    check_queries(check, metric);
}

static void check_metric(struct check *check, const void *message)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *configuration = message;
    const Scaling__PredefinedMetricSpecification *metric =
        configuration->predefined_metric_specification;
    const char *type = metric ? metric->predefined_metric_type : NULL;

    if (configuration->customized_metric_specification) {
        if (metric)
            check_valid(check, "Specify either PredefinedMetricSpecification or "
                               "CustomizedMetricSpecification, not both.");
        check_customized(check, configuration->customized_metric_specification);
        return;
    }
    if (!text_equals(type, SCALING_CPU) && !text_equals(type, SCALING_MEMORY) &&
        !text_equals(type, SCALING_REQUESTS))
        check_valid(check,
                    "PredefinedMetricType must be " SCALING_CPU ", " SCALING_MEMORY
                    " or " SCALING_REQUESTS "; '" QUOTED "' is not supported.",
                    type ? type : "");
    else
        check_label(check, metric);
}

/* For a predefined metric, the value is a percentage or requests per minute. */
static void check_target_value(struct check *check, const void *message)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *configuration = message;
    const Scaling__PredefinedMetricSpecification *metric =
        configuration->predefined_metric_specification;
    bool is_request_count = metric && text_equals(metric->predefined_metric_type, SCALING_REQUESTS);
    double max = is_request_count ? LIMIT_SCALING_REQUESTS : LIMIT_SCALING_PERCENT;

    if (configuration->customized_metric_specification) {
        if (!configuration->has_target_value || !isfinite(configuration->target_value) ||
            configuration->target_value <= 0)
            check_valid(check, "TargetValue must be greater than 0.");
        return;
    }
    if (!configuration->has_target_value || !isfinite(configuration->target_value) ||
        configuration->target_value < 1 || configuration->target_value > max)
        check_valid(check, "TargetValue, in %s, must be from 1 to %.0f.",
                    is_request_count ? "requests per minute" : "percent", max);
}

static const struct field_rule tracking_rules[] = {
    {.check = check_metric},
    {.check = check_target_value},
    {"scale_out_cooldown", COOLDOWN},
    {"scale_in_cooldown", COOLDOWN},
    {0},
};

static int compare_lower_bounds(const void *a, const void *b)
{
    const struct step *one = a, *other = b;

    return (one->low > other->low) - (one->low < other->low);
}

/* Intervals must be contiguous, and unbounded on each side where they cover a breach. */
static void check_intervals(struct check *check, struct step *steps, size_t count)
{
    qsort(steps, count, sizeof *steps, compare_lower_bounds);
    for (size_t i = 0; i < count; i++) {
        if (!(steps[i].low < steps[i].high))
            check_valid(
                check,
                "The upper bound of a step adjustment must be greater than its lower bound.");
        if (i > 0 && steps[i].low != steps[i - 1].high)
            check_valid(check, "The intervals of step adjustments must not have gaps or overlaps.");
    }
    if (steps[0].low < 0 && steps[0].low != -INFINITY)
        check_valid(
            check,
            "If a step adjustment has a negative lower bound, one must have no lower bound.");
    if (steps[count - 1].high > 0 && steps[count - 1].high != INFINITY)
        check_valid(
            check,
            "If a step adjustment has a positive upper bound, one must have no upper bound.");
}

static void check_magnitude(struct check *check, const void *message)
{
    const Scaling__StepScalingPolicyConfiguration *configuration = message;

    if (configuration->has_min_adjustment_magnitude &&
        (configuration->min_adjustment_magnitude < 0 ||
         !text_equals(configuration->adjustment_type, "PercentChangeInCapacity")))
        check_valid(check, "MinAdjustmentMagnitude must not be negative, and is only valid with "
                           "PercentChangeInCapacity.");
}

static void check_steps(struct check *check, const void *message)
{
    const Scaling__StepScalingPolicyConfiguration *configuration = message;
    struct step_rules rules = {0};

    step_rules_read(configuration, &rules);
    for (size_t i = 0; i < configuration->n_step_adjustments && !check->problem; i++)
        if (!configuration->step_adjustments[i]->has_scaling_adjustment ||
            (rules.kind == STEP_EXACT &&
             configuration->step_adjustments[i]->scaling_adjustment < 0))
            check_valid(
                check,
                "ScalingAdjustment is required, and must not be negative with ExactCapacity.");
    if (!check->problem)
        check_intervals(check, rules.steps, rules.count);
}

static const struct field_rule step_policy_rules[] = {
    {"adjustment_type", .required = true,
     .choices = CHOICES("ChangeInCapacity", "PercentChangeInCapacity", "ExactCapacity"),
     .error = "AdjustmentType must be ChangeInCapacity, PercentChangeInCapacity or ExactCapacity."},
    {"metric_aggregation_type", .choices = CHOICES("Average", "Minimum", "Maximum"),
     .error = "MetricAggregationType must be Average, Minimum or Maximum."},
    {.check = check_magnitude},
    {"cooldown", COOLDOWN},
    {"step_adjustments", .required = true, .max = LIMIT_STEP_ADJUSTMENTS,
     .error = "StepAdjustments must have 1 to {max} members."},
    {.check = check_steps},
    {0},
};

static void check_predictive_metric(struct check *check, struct predictive_metric metric)
{
    Scaling__CustomizedMetricSpecification queries = SCALING__CUSTOMIZED_METRIC_SPECIFICATION__INIT;
    struct balancing_label label;

    if (metric.count != 1) {
        check_valid(check, "MetricSpecifications must have either a metric pair, or one load "
                           "metric and one scaling metric.");
    } else if (metric.customized) {
        queries.metrics = metric.customized->metric_data_queries;
        queries.n_metrics = metric.customized->n_metric_data_queries;
        check_count(check, "MetricDataQueries", queries.n_metrics, PREDICTIVE_QUERIES_MAX);
        if (!check->problem)
            check_queries(check, &queries);
    } else if (!metric.source) {
        check_valid(check,
                    "PredefinedMetricType must be a CPU, memory or request count metric of ECS "
                    "that fits its specification, such as ECSServiceCPUUtilization for a pair.");
    } else if (metric.source->is_of_balancer &&
               !balancing_label_parse(metric.resource_label, &label)) {
        check_valid(check,
                    "ResourceLabel must name the target group as app/NAME/ID/targetgroup/NAME/ID.");
    }
    check_length(check, "ResourceLabel", metric.resource_label, LIMIT_NAME_CHARS);
}

static void check_predictive(struct check *check, const void *message)
{
    const Scaling__PredictiveMetrics *metrics = message;

    if (!isfinite(metrics->target_value) || metrics->target_value <= 0)
        check_valid(check, "TargetValue must be greater than 0.");
    for (enum predictive_role role = 0; role < PREDICTIVE_ROLES; role++)
        check_predictive_metric(check, predictive_metric_of(metrics, role));
}

#define ONE_METRIC                                                                                 \
    "PredictiveScalingPolicyConfiguration must have one element in MetricSpecifications."

static const struct field_rule predictive_rules[] = {
    {"metric_specifications", .required = true, .max = 1, .error = ONE_METRIC,
     .check = check_predictive},
    {"mode", .choices = CHOICES("ForecastOnly", PREDICTIVE_SCALES),
     .error = "Mode must be ForecastOnly or " PREDICTIVE_SCALES "."},
    {"scheduling_buffer_time", .max = BUFFER_MAX_S},
    {"max_capacity_breach_behavior", .choices = CHOICES("HonorMaxCapacity"),
     .error = "{name} other than HonorMaxCapacity is not supported by Cais."},
    {0},
};

static void check_policy(struct check *check, const void *message)
{
    const Scaling__PutScalingPolicyRequest *request = message;
    const char *type = request->policy_type;
    bool tracks = strcmp(type, SCALING_TRACKING) == 0;
    bool has_steps = strcmp(type, SCALING_STEPS) == 0;
    bool predicts = strcmp(type, SCALING_PREDICTIVE) == 0;

    if ((!tracks && request->target_tracking_scaling_policy_configuration) ||
        (!has_steps && request->step_scaling_policy_configuration) ||
        (!predicts && request->predictive_scaling_policy_configuration))
        check_valid(check,
                    "A policy must have only the configuration that matches its PolicyType.");
    if (tracks && !request->target_tracking_scaling_policy_configuration)
        check_valid(check, "TargetTrackingScalingPolicyConfiguration is missing.");
    if (has_steps && !request->step_scaling_policy_configuration)
        check_valid(check, "StepScalingPolicyConfiguration is missing.");
    if (predicts && !request->predictive_scaling_policy_configuration)
        check_valid(check, ONE_METRIC);
}

static void check_forecast(struct check *check, const void *message)
{
    const Scaling__GetPredictiveScalingForecastRequest *request = message;

    if (!request->has_start_time || request->start_time < 0 ||
        request->start_time >= request->end_time)
        check_valid(check,
                    "StartTime and EndTime are required, and StartTime must be the earlier.");
}

/* As in AWS: no control characters, no leading or trailing space, and none of :/| */
static void check_action_name(struct check *check, const char *name)
{
    size_t len = name ? strlen(name) : 0;
    bool is_valid = len > 0 && len <= LIMIT_SCHEDULE_CHARS && *name != ' ' &&
                    name[len - 1] != ' ' && !strpbrk(name, ":/|");

    for (size_t i = 0; i < len && is_valid; i++)
        is_valid = (unsigned char)name[i] >= ' ' && name[i] != '\x7f';
    if (!is_valid)
        check_valid(check,
                    "ScheduledActionName must have 1 to %u bytes, without :, / or |, and no "
                    "leading or trailing space.",
                    LIMIT_SCHEDULE_CHARS);
}

static void check_zone(struct check *check, const char *zone)
{
    struct time_zone *found = time_zone_open(zone);

    if (!found)
        check_valid(check,
                    "Timezone must be an IANA name such as Europe/Berlin; '" QUOTED
                    "' is not known on this manager's machine (package tzdata).",
                    zone);
    time_zone_free(found);
}

static void check_schedule(struct check *check, const char *expression)
{
    struct schedule schedule;
    const char *error;

    if (expression && !schedule_parse(expression, &schedule, &error))
        check_valid(check, "Schedule '" QUOTED "' is not valid: %s.", expression, error);
}

static void check_bounds(struct check *check, const void *message)
{
    const Scaling__ScalableTargetAction *action = message;

    if (!action->has_min_capacity && !action->has_max_capacity)
        check_valid(check, "ScalableTargetAction must have a MinCapacity, a MaxCapacity, or both.");
    if (action->has_min_capacity && action->has_max_capacity &&
        action->min_capacity > action->max_capacity)
        check_valid(check, "Maximum capacity cannot be less than minimum capacity.");
}

static void check_action_times(struct check *check, const void *message)
{
    const Scaling__PutScheduledActionRequest *request = message;

    if ((request->has_start_time && request->start_time < 0) ||
        (request->has_end_time && request->end_time < 0))
        check_valid(check, "StartTime and EndTime must not be before 1970.");
    else if (request->has_start_time && request->has_end_time &&
             request->start_time >= request->end_time)
        check_valid(check, "StartTime must be before EndTime.");
}

/* ---- all requests. An unknown ARN is refused later, as not found. */

#define LISTINGS                                                                                   \
    "DescribeScalableTargets DescribeScalingPolicies DescribeScalingActivities "                   \
    "DescribeScheduledActions"
#define DIMENSION                                                                                  \
    .choices = CHOICES(SCALING_DIMENSION),                                                         \
    .error = "ScalableDimension must be " SCALING_DIMENSION "."

const struct field_rule scaling_rules[] = {
    {"policy_name", .required = true, .max = LIMIT_NAME_CHARS,
     .error = "PolicyName must have 1 to {max} bytes."},
    {"scheduled_action_name", .text = check_action_name},
    {"service_namespace", .required = true, .choices = CHOICES(SCALING_NAMESPACE),
     .error = "ServiceNamespace must be ecs: only ECS services can be scaled."},

    {"scalable_dimension", .except = LISTINGS, .required = true, DIMENSION},
    {"resource_id", .except = LISTINGS, .text = check_resource},
    {"min_capacity", CAPACITY},
    {"max_capacity", CAPACITY},
    {"role_arn", .max = LIMIT_REASON_CHARS},

    {"policy_type", .required = true,
     .choices = CHOICES(SCALING_TRACKING, SCALING_STEPS, SCALING_PREDICTIVE),
     .error = "PolicyType must be " SCALING_TRACKING ", " SCALING_STEPS " or " SCALING_PREDICTIVE
              "; '{value}' is not supported."},
    {.only = "PutScalingPolicy", .check = check_policy},
    {"target_tracking_scaling_policy_configuration", .rules = tracking_rules},
    {"step_scaling_policy_configuration", .rules = step_policy_rules},
    {"predictive_scaling_policy_configuration", .rules = predictive_rules},

    {"timezone", .text = check_zone},
    {"schedule", .max = LIMIT_SCHEDULE_CHARS, .error = "Schedule must have at most {max} bytes.",
     .text = check_schedule},
    {"scalable_target_action", .check = check_bounds,
     .rules = RULES({"min_capacity", CAPACITY}, {"max_capacity", CAPACITY})},
    {.only = "PutScheduledAction", .check = check_action_times},
    {.only = "GetPredictiveScalingForecast", .check = check_forecast},
    {"tags", .tags = true},
    {"tag_keys", .max = LIMIT_TAGS},

    {"resource_id", .only = LISTINGS, .optional = true, .text = check_resource},
    {"scalable_dimension", .only = LISTINGS, DIMENSION},
    {"max_results", .min = 1, .max = PAGE_MAX, .error = "MaxResults must be from 1 to {max}."},
    {"resource_ids", .max = PAGE_MAX},
    {"policy_names", .max = PAGE_MAX},
    {"scheduled_action_names", .max = PAGE_MAX},
    {0},
};
