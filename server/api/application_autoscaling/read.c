/* Handles Application Auto Scaling's read operations. Apply builds the responses of the others. */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/application_autoscaling/api.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/kit/paging.h"
#include "server/api/kit/tag_list.h"
#include "server/base/endian.h"
#include "server/base/text.h"

enum { PAGE = 50 }; /* Default and maximum page size. */

/* Fill a page of a listing in which a scalable target has `count_of` entries, or one if that is
 * NULL. `add` adds entry `at` if it matches the request, and returns whether it did. A position is
 * the service's sequence number and the count of its entries that were visited. */
static int fill_page(struct render *render,
                     size_t (*count_of)(const void *request, const State__Scaling *scaling),
                     bool (*add)(struct render *render, const State__Scaling *scaling, size_t at),
                     const char *token, size_t size, char **out_token)
{
    static const struct page_format format = {PAGE_POSITION_LEN(16)};
    scope(page_fini) struct page page =
        page_begin_as(render, &format, scan_all(render->txn, &scaling_table), token, size);
    uint64_t first = page_after_number(&page);
    const State__Scaling *scaling;
    size_t listed = 0;

    page.scan.key = key_number(first > 0 ? first - 1 : 0);
    while (!page.more && scan_next(&page.scan, &scaling)) {
        size_t count = count_of ? count_of(render->request, scaling) : 1;
        size_t at = scaling->service_seq == first ? be64_get(page.after.at + 8) : 0;

        for (; at < count && page_visit(&page, key_numbers(scaling->service_seq, at + 1), listed);
             at++)
            listed += add(render, scaling, at);
    }
    return page_end(&page, out_token);
}

static bool matches_name_filter(const char *text, char *const *texts, size_t count)
{
    return count == 0 || text_in_array(text, texts, count);
}

static bool matches_resource(const char *resource_id, const State__Scaling *scaling)
{
    return !resource_id || strcmp(resource_id, scaling->resource_id) == 0;
}

/* ---- DescribeScalableTargets */

static Scaling__SuspendedState *suspended_state(const State__Scaling *scaling)
{
    const Scaling__SuspendedState *set = scaling->suspended;
    Scaling__SuspendedState *state = mem_new(Scaling__SuspendedState);

    scaling__suspended_state__init(state);
    SET(state, dynamic_scaling_in_suspended, set && set->dynamic_scaling_in_suspended);
    SET(state, dynamic_scaling_out_suspended, set && set->dynamic_scaling_out_suspended);
    SET(state, scheduled_scaling_suspended, set && set->scheduled_scaling_suspended);
    return state;
}

static bool add_target(struct render *render, const State__Scaling *scaling, size_t at)
{
    const Scaling__DescribeScalableTargetsRequest *request = render->request;
    Scaling__DescribeScalableTargetsResponse *response = render->response;
    Scaling__ScalableTarget *target;

    (void)at;
    if (!matches_name_filter(scaling->resource_id, request->resource_ids, request->n_resource_ids))
        return false;
    target = mem_new(Scaling__ScalableTarget);
    scaling__scalable_target__init(target);
    target->service_namespace = mem_string(SCALING_NAMESPACE);
    target->resource_id = mem_string(scaling->resource_id);
    target->scalable_dimension = mem_string(SCALING_DIMENSION);
    SET(target, min_capacity, as_count(scaling->min_capacity));
    SET(target, max_capacity, as_count(scaling->max_capacity));
    target->role_arn = mem_string(scaling->role_arn);
    SET_TIME(target, creation_time, scaling->created_ms);
    target->suspended_state = suspended_state(scaling);
    target->scalable_target_arn = scaling_target_arn(render->settings, scaling);
    ADD(response, scalable_targets, target);
    return true;
}

int render_describe_scalable_targets(struct render *render)
{
    const Scaling__DescribeScalableTargetsRequest *request = render->request;
    Scaling__DescribeScalableTargetsResponse *response = render->response;

    return render_up(fill_page(render, NULL, add_target, request->next_token,
                               PAGE_SIZE_OR(request, PAGE), &response->next_token));
}

/* ---- DescribeScalingPolicies */

static size_t policies_of(const void *message, const State__Scaling *scaling)
{
    const Scaling__DescribeScalingPoliciesRequest *request = message;

    return matches_resource(request->resource_id, scaling) ? scaling->n_policies : 0;
}

static bool add_policy(struct render *render, const State__Scaling *scaling, size_t at)
{
    const Scaling__DescribeScalingPoliciesRequest *request = render->request;
    Scaling__DescribeScalingPoliciesResponse *response = render->response;
    const State__ScalingPolicy *record = scaling->policies[at];
    Scaling__ScalingPolicy *policy;

    if (!matches_name_filter(record->name, request->policy_names, request->n_policy_names))
        return false;
    policy = mem_new(Scaling__ScalingPolicy);
    scaling__scaling_policy__init(policy);
    policy->policy_arn = scaling_policy_arn(render->settings, scaling, record);
    policy->policy_name = mem_string(record->name);
    policy->service_namespace = mem_string(SCALING_NAMESPACE);
    policy->resource_id = mem_string(scaling->resource_id);
    policy->scalable_dimension = mem_string(SCALING_DIMENSION);
    policy->policy_type = mem_string(record->steps        ? SCALING_STEPS
                                     : record->predictive ? SCALING_PREDICTIVE
                                                          : SCALING_TRACKING);
    if (record->predictive)
        policy->predictive_scaling_policy_configuration =
            (Scaling__PredictiveScalingPolicyConfiguration *)message_copy(
                &record->predictive->base);
    if (record->steps)
        policy->step_scaling_policy_configuration =
            (Scaling__StepScalingPolicyConfiguration *)message_copy(&record->steps->base);
    if (record->configuration)
        policy->target_tracking_scaling_policy_configuration =
            (Scaling__TargetTrackingScalingPolicyConfiguration *)message_copy(
                &record->configuration->base);
    SET_TIME(policy, creation_time, record->created_ms);
    ADD(response, scaling_policies, policy);
    return true;
}

/* Add the alarm to the policy on this page whose ARN is `action`. */
static void add_alarm_of(const struct render *render, const State__Alarm *alarm, const char *action)
{
    Scaling__DescribeScalingPoliciesResponse *response = render->response;

    for (size_t i = 0; i < response->n_scaling_policies; i++) {
        Scaling__Alarm *shown;

        if (strcmp(response->scaling_policies[i]->policy_arn, action) != 0)
            continue;
        shown = mem_new(Scaling__Alarm);
        scaling__alarm__init(shown);
        shown->alarm_name = mem_string(alarm->name);
        shown->alarm_arn = alarm_arn(render->settings, alarm->name);
        ADD(response->scaling_policies[i], alarms, shown);
    }
}

static int add_alarms(struct render *render)
{
    scope(scan_fini) struct scan scan = scan_alarms(render->txn, false, "");
    const State__Alarm *alarm;

    while (scan_next(&scan, &alarm)) {
        for (int state = STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA;
             state <= STATE__ALARM_STATE__ALARM_ALARM; state++) {
            struct alarm_actions actions = alarm_actions_of(alarm, (State__AlarmState)state);

            for (size_t i = 0; i < actions.count; i++)
                if (alarm_action_is_policy(actions.arns[i]))
                    add_alarm_of(render, alarm, actions.arns[i]);
        }
    }
    return err_up(scan.error);
}

int render_describe_scaling_policies(struct render *render)
{
    const Scaling__DescribeScalingPoliciesRequest *request = render->request;
    Scaling__DescribeScalingPoliciesResponse *response = render->response;
    int r = fill_page(render, policies_of, add_policy, request->next_token,
                      PAGE_SIZE_OR(request, PAGE), &response->next_token);

    return r != 0 || response->n_scaling_policies == 0 ? render_up(r) : err_up(add_alarms(render));
}

/* ---- DescribeScheduledActions */

static size_t scheduled_of(const void *message, const State__Scaling *scaling)
{
    const Scaling__DescribeScheduledActionsRequest *request = message;

    return matches_resource(request->resource_id, scaling) ? scaling->n_scheduled_actions : 0;
}

static bool add_scheduled(struct render *render, const State__Scaling *scaling, size_t at)
{
    const Scaling__DescribeScheduledActionsRequest *request = render->request;
    Scaling__DescribeScheduledActionsResponse *response = render->response;
    const State__ScheduledAction *record = scaling->scheduled_actions[at];
    Scaling__ScheduledAction *action;

    if (!matches_name_filter(record->name, request->scheduled_action_names,
                             request->n_scheduled_action_names))
        return false;
    action = mem_new(Scaling__ScheduledAction);
    scaling__scheduled_action__init(action);
    action->scheduled_action_name = mem_string(record->name);
    action->scheduled_action_arn = scheduled_action_arn(render->settings, scaling, record);
    action->service_namespace = mem_string(SCALING_NAMESPACE);
    action->schedule = mem_string(record->schedule);
    if (*record->timezone)
        action->timezone = mem_string(record->timezone);
    action->resource_id = mem_string(scaling->resource_id);
    action->scalable_dimension = mem_string(SCALING_DIMENSION);
    SET_TIME(action, start_time, record->start_ms);
    SET_TIME(action, end_time, record->end_ms);
    if (record->bounds)
        action->scalable_target_action =
            (Scaling__ScalableTargetAction *)message_copy(&record->bounds->base);
    SET_TIME(action, creation_time, record->created_ms);
    ADD(response, scheduled_actions, action);
    return true;
}

int render_describe_scheduled_actions(struct render *render)
{
    const Scaling__DescribeScheduledActionsRequest *request = render->request;
    Scaling__DescribeScheduledActionsResponse *response = render->response;

    return render_up(fill_page(render, scheduled_of, add_scheduled, request->next_token,
                               PAGE_SIZE_OR(request, PAGE), &response->next_token));
}

/* ---- DescribeScalingActivities */

static size_t activities_of(const void *message, const State__Scaling *scaling)
{
    const Scaling__DescribeScalingActivitiesRequest *request = message;

    return matches_resource(request->resource_id, scaling) ? scaling->n_activities : 0;
}

/* Newest first. */
static bool add_activity(struct render *render, const State__Scaling *scaling, size_t at)
{
    Scaling__DescribeScalingActivitiesResponse *response = render->response;
    const State__ScalingActivity *record = scaling->activities[scaling->n_activities - 1 - at];
    Scaling__ScalingActivity *activity = mem_new(Scaling__ScalingActivity);

    scaling__scaling_activity__init(activity);
    activity->activity_id = mem_string(record->id);
    activity->service_namespace = mem_string(SCALING_NAMESPACE);
    activity->resource_id = mem_string(scaling->resource_id);
    activity->scalable_dimension = mem_string(SCALING_DIMENSION);
    activity->description = mem_format("Setting desired count to %u.", record->desired_count);
    activity->cause = mem_string(record->cause);
    SET_TIME(activity, start_time, record->at_ms);
    SET_TIME(activity, end_time, record->at_ms);
    activity->status_code = mem_string("Successful");
    activity->status_message = mem_format("Successfully set desired count to %u. Change "
                                          "successfully fulfilled by ecs.",
                                          record->desired_count);
    ADD(response, scaling_activities, activity);
    return true;
}

int render_describe_scaling_activities(struct render *render)
{
    const Scaling__DescribeScalingActivitiesRequest *request = render->request;
    Scaling__DescribeScalingActivitiesResponse *response = render->response;

    return render_up(fill_page(render, activities_of, add_activity, request->next_token,
                               PAGE_SIZE_OR(request, PAGE), &response->next_token));
}

/* ---- ListTagsForResource */

int render_list_tags_of_target(struct render *render)
{
    const Scaling__ListTagsForResourceRequest *request = render->request;
    scope(scaling_record_free) State__Scaling *scaling = NULL;
    int r = scaling_find_tagged(render->txn, request->resource_arn, &scaling, &render->problem);

    if (r != 0)
        return r > 0 ? RENDER_PROBLEM : err_up(r);
    tags_move(render->response, scaling);
    return 0;
}

/* ---- GetPredictiveScalingForecast */

/* Each manager forecasts from its own metrics, and the fullest forecast is used. One that does not
 * know the policy sends an empty response. */
int render_get_predictive_scaling_forecast(struct render *render)
{
    const Scaling__GetPredictiveScalingForecastRequest *request = render->request;
    Scaling__GetPredictiveScalingForecastResponse *response = render->response;
    const Scaling__GetPredictiveScalingForecastResponse *best = NULL;
    int r = check_manager_responses(render);

    if (r != 0)
        return render_up(r);
    for (size_t i = 0; i < render->part_count; i++) {
        const Scaling__GetPredictiveScalingForecastResponse *part =
            (const void *)render->parts[i].response;

        if (part && part->capacity_forecast && part->n_load_forecast == 1 &&
            (!best || part->capacity_forecast->n_values > best->capacity_forecast->n_values))
            best = part;
    }
    if (!best)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                             "%.300s has no predictive scaling policy %.255s.",
                             request->resource_id, request->policy_name);
    ADD(response, load_forecast,
        (Scaling__LoadForecast *)message_copy(&best->load_forecast[0]->base));
    response->capacity_forecast =
        (Scaling__CapacityForecast *)message_copy(&best->capacity_forecast->base);
    SET(response, update_time, best->update_time);
    return 0;
}
