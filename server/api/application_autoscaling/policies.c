/* PutScalingPolicy and DeleteScalingPolicy, including the alarms that track a customized metric. */
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/scaling.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/targets.h"
#include "server/api/application_autoscaling/tracked_group.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/write.h"
#include "server/api/kit/tables_write.h"
#include "server/base/text.h"

enum {
    MINUTE_S = 60,
    SCALE_OUT_PERIODS = 3, /* Evaluation periods of the scale-out and scale-in alarms, as in AWS. */
    SCALE_IN_PERIODS = 15,
};

#define SCALE_IN_FRACTION 0.9 /* Scale-in threshold, as a fraction of the target value. */

static State__ScalingPolicy *policy_named(const State__Scaling *scaling, const char *name)
{
    for (size_t i = 0; i < scaling->n_policies; i++)
        if (strcmp(scaling->policies[i]->name, name) == 0)
            return scaling->policies[i];
    return NULL;
}

static State__ScalingPolicy *policy_new(struct apply *a, State__Scaling *scaling, const char *name)
{
    State__ScalingPolicy *policy = mem_new(State__ScalingPolicy);

    state__scaling_policy__init(policy);
    text_set(&policy->name, name);
    policy->id = apply_uuid(a, scaling->service_seq, 0);
    policy->created_ms = a->now_ms;
    ADD(scaling, policies, policy);
    return policy;
}

/* ---- alarms for a customized metric */

static const Scaling__CustomizedMetricSpecification *customized(const State__ScalingPolicy *policy)
{
    return policy->configuration ? policy->configuration->customized_metric_specification : NULL;
}

/* Point the alarm at the queries in `from` and give them a one-minute period, since a policy's
 * metrics have none. */
static void set_alarm_queries(Cloudwatch__PutMetricAlarmRequest *alarm,
                              Scaling__CustomizedMetricSpecification *from)
{
    alarm->metrics = from->metrics;
    alarm->n_metrics = from->n_metrics;
    for (size_t i = 0; i < alarm->n_metrics; i++) {
        Cloudwatch__MetricStat *stat = alarm->metrics[i]->metric_stat;

        if (stat) {
            stat->has_period = true;
            stat->period = MINUTE_S;
        }
    }
}

/* Put one of the two alarms: above the target for three minutes (`high`), or well below it for
 * fifteen. */
static int put_alarm(struct apply *a, const State__Scaling *scaling,
                     const State__ScalingPolicy *policy, bool high)
{
    scope(message_free) ProtobufCMessage *copy = message_copy(&customized(policy)->base);
    Scaling__CustomizedMetricSpecification *metric = (Scaling__CustomizedMetricSpecification *)copy;
    Cloudwatch__PutMetricAlarmRequest alarm = CLOUDWATCH__PUT_METRIC_ALARM_REQUEST__INIT;
    scope(text_free) char *name = scaling_alarm_name(scaling, policy, high);
    scope(text_free) char *arn = NULL, *description = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    arn = scaling_policy_arn(settings, scaling, policy);
    description =
        mem_format("DO NOT EDIT OR DELETE. For TargetTrackingScaling policy %.900s.", arn);
    alarm.alarm_name = name;
    alarm.alarm_description = description;
    alarm.alarm_actions = &arn;
    alarm.n_alarm_actions = 1;
    alarm.has_evaluation_periods = alarm.has_threshold = true;
    alarm.evaluation_periods = high ? SCALE_OUT_PERIODS : SCALE_IN_PERIODS;
    alarm.threshold = policy->configuration->target_value * (high ? 1 : SCALE_IN_FRACTION);
    alarm.comparison_operator =
        (char *)(uintptr_t)(high ? "GreaterThanThreshold" : "LessThanThreshold");
    if (metric->n_metrics > 0) {
        set_alarm_queries(&alarm, metric);
    } else {
        alarm.metric_name = metric->metric_name;
        alarm.namespace_ = metric->namespace_;
        alarm.statistic = metric->statistic;
        alarm.unit = metric->unit;
        alarm.dimensions = metric->dimensions;
        alarm.n_dimensions = metric->n_dimensions;
        alarm.has_period = true;
        alarm.period = MINUTE_S;
    }
    return out_up(alarm_put(a, &alarm));
}

int policy_drop_alarms(struct apply *a, const State__Scaling *scaling,
                       const State__ScalingPolicy *policy)
{
    scope(text_free) char *high = scaling_alarm_name(scaling, policy, true);
    scope(text_free) char *low = scaling_alarm_name(scaling, policy, false);
    int r = customized(policy) ? alarm_drop(a, high) : 0;

    return r < 0 || !customized(policy) ? err_up(r) : err_up(alarm_drop(a, low));
}

/* Refuse before either alarm is put if a composite alarm has the name of the second. */
static int check_low_name(struct apply *a, const State__Scaling *scaling,
                          const State__ScalingPolicy *policy)
{
    scope(text_free) char *name = scaling_alarm_name(scaling, policy, false);
    scope(alarm_record_free) State__Alarm *alarm = NULL;
    int r = apply_is_before(a, LEVEL_SCALING_ALARMS) ? 0 : table_alarm(a->txn, name, &alarm);

    if (alarm && alarm->composite)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "The alarm %.255s already exists with a different type.", name);
    return r < 0 ? err_up(r) : 0;
}

static int put_alarms(struct apply *a, const State__Scaling *scaling,
                      const State__ScalingPolicy *policy)
{
    int r;

    if (!customized(policy))
        return 0;
    r = check_low_name(a, scaling, policy);
    if (r == 0)
        r = put_alarm(a, scaling, policy, true);
    return out_up(r != 0 ? r : put_alarm(a, scaling, policy, false));
}

/* Refuse unless there is space for the policy's alarms. `policy` is NULL if it is new. An existing
 * one may lack alarms too, since users can delete them. */
static int check_alarm_space(struct apply *a, const State__Scaling *scaling,
                             const State__ScalingPolicy *policy)
{
    size_t missing = 2;
    int r = 0;

    for (int i = 0; i < 2 && r >= 0 && policy && !apply_is_before(a, LEVEL_SCALING_ALARMS); i++) {
        scope(text_free) char *name = scaling_alarm_name(scaling, policy, i == 0);
        State__AlarmState state;

        r = table_alarm_state(a->txn, name, &state);
        missing -= r == 0;
    }
    return out_up(r < 0 ? r : alarm_check_limit(a, missing));
}

/* ---- PutScalingPolicy */

static int respond_put(struct apply *a, const State__Scaling *scaling,
                       const State__ScalingPolicy *policy)
{
    Scaling__PutScalingPolicyResponse response = SCALING__PUT_SCALING_POLICY_RESPONSE__INIT;
    Scaling__Alarm alarms[2] = {SCALING__ALARM__INIT, SCALING__ALARM__INIT};
    Scaling__Alarm *list[] = {&alarms[0], &alarms[1]};
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    response.policy_arn = scaling_policy_arn(settings, scaling, policy);
    response.alarms = list;
    response.n_alarms = customized(policy) ? 2 : 0;
    for (size_t i = 0; i < response.n_alarms; i++) {
        alarms[i].alarm_name = scaling_alarm_name(scaling, policy, i == 0);
        alarms[i].alarm_arn = alarm_arn(settings, alarms[i].alarm_name);
    }
    apply_answer(a, &response.base);
    for (size_t i = 0; i < response.n_alarms; i++) {
        free(alarms[i].alarm_name);
        free(alarms[i].alarm_arn);
    }
    free(response.policy_arn);
    return 0;
}

/* Refuse a ResourceLabel that does not name one of the service's target groups. */
static int check_resource_label(struct apply *a, const State__Scaling *scaling,
                                const Scaling__PredefinedMetricSpecification *metric)
{
    static const char *const problems[] = {
        [TRACKED_NO_BALANCER] = "there is no such application load balancer",
        [TRACKED_NO_GROUP] = "there is no such target group",
        [TRACKED_NOT_FORWARDED] = "the load balancer does not route traffic to the target group",
        [TRACKED_NOT_OF_SERVICE] = "the target group is not attached to the ECS service",
    };
    struct tracked_group group;
    int r;

    if (!metric || !text_equals(metric->predefined_metric_type, SCALING_REQUESTS))
        return 0;
    r = tracked_group_find(a->txn, metric->resource_label, scaling->service_seq, &group);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "The resource label %.300s is not valid: %s.",
                            metric->resource_label ? metric->resource_label : "", problems[r]);
    return err_up(r);
}

/* Replace the policy's configuration with the request's. */
static void set_configuration(State__ScalingPolicy *policy,
                              const Scaling__PutScalingPolicyRequest *request)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *tracking =
        request->target_tracking_scaling_policy_configuration;

    if (policy->configuration)
        scaling__target_tracking_scaling_policy_configuration__free_unpacked(policy->configuration,
                                                                             NULL);
    if (policy->steps)
        scaling__step_scaling_policy_configuration__free_unpacked(policy->steps, NULL);
    scaling__predictive_scaling_policy_configuration__free_unpacked(steal(policy->predictive),
                                                                    NULL);
    policy->configuration = NULL;
    policy->steps = NULL;
    if (tracking)
        policy->configuration =
            (Scaling__TargetTrackingScalingPolicyConfiguration *)message_copy(&tracking->base);
    else if (request->predictive_scaling_policy_configuration)
        policy->predictive = (Scaling__PredictiveScalingPolicyConfiguration *)message_copy(
            &request->predictive_scaling_policy_configuration->base);
    else
        policy->steps = (Scaling__StepScalingPolicyConfiguration *)message_copy(
            &request->step_scaling_policy_configuration->base);
}

int apply_put_scaling_policy(struct apply *a, const Scaling__PutScalingPolicyRequest *request)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *tracking =
        request->target_tracking_scaling_policy_configuration;
    scope(scaling_record_free) State__Scaling *scaling = NULL;
    State__ScalingPolicy *policy;
    int r;

    if (!request->policy_name || (!tracking && !request->step_scaling_policy_configuration &&
                                  !request->predictive_scaling_policy_configuration))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "A scaling policy must have a name and a configuration.");
    r = target_find(a, request->resource_id, &scaling);
    if (r == 0 && tracking)
        r = check_resource_label(a, scaling, tracking->predefined_metric_specification);
    if (r == 0 && tracking && tracking->customized_metric_specification)
        r = check_alarm_space(a, scaling, policy_named(scaling, request->policy_name));
    if (r != 0)
        return out_up(r);
    policy = policy_named(scaling, request->policy_name);
    if (!policy && scaling->n_policies == LIMIT_SCALING_POLICIES)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "A scalable target can have at most %u scaling policies.",
                            LIMIT_SCALING_POLICIES);
    if (!policy)
        policy = policy_new(a, scaling, request->policy_name);
    if (customized(policy) && (!tracking || !tracking->customized_metric_specification))
        r = policy_drop_alarms(a, scaling, policy);
    set_configuration(policy, request);
    if (r == 0)
        r = put_alarms(a, scaling, policy);
    if (r == 0)
        r = respond_put(a, scaling, policy);
    return r != 0 ? out_up(r) : err_up(table_put(a->txn, &scaling_table, scaling));
}

/* ---- DeleteScalingPolicy */

int apply_delete_scaling_policy(struct apply *a, const Scaling__DeleteScalingPolicyRequest *request)
{
    scope(scaling_record_free) State__Scaling *scaling = NULL;
    const char *name = request->policy_name ? request->policy_name : "";
    State__ScalingPolicy *policy;
    size_t kept = 0;
    int r = target_find(a, request->resource_id, &scaling);

    if (r != 0)
        return out_up(r);
    policy = policy_named(scaling, name);
    if (!policy)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_OBJECT_NOT_FOUND,
                            "No scaling policy found for service namespace: ecs, resource ID: "
                            "%.300s, scalable dimension: " SCALING_DIMENSION ", policy name: %.64s",
                            request->resource_id, name);
    r = policy_drop_alarms(a, scaling, policy);
    for (size_t i = 0; i < scaling->n_policies; i++)
        if (scaling->policies[i] != policy)
            scaling->policies[kept++] = scaling->policies[i];
    state__scaling_policy__free_unpacked(policy, NULL);
    scaling->n_policies = kept;
    return r < 0 ? err_up(r) : err_up(table_put(a->txn, &scaling_table, scaling));
}
