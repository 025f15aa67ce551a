/* Handles Application Auto Scaling's read operations. Apply builds the responses of the others. */
#include <stdlib.h>
#include <string.h>

#include "proto/base/endian.h"
#include "proto/codec/message.h"
#include "server/api/autoscaling/api.h"
#include "server/api/autoscaling/names.h"
#include "server/api/autoscaling/tables.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/page.h"
#include "server/api/render.h"

enum { PAGE = 50 }; /* Default and maximum page size. */

/*
 * One page of a list operation. A scalable target may contribute several entries, numbered from 1.
 */
struct page {
    struct render *render;
    const char *name; /* Name of the list operation. */
    size_t max, count;
    uint64_t service_seq, number; /* Position of the last entry listed. */
    char **next_token;
    /* Return the number of entries that this target has. */
    size_t (*count_of)(const struct page *page, const State__Scaling *scaling);
    /* Add entry `at` (from 0) if it matches the request, and return whether it did. */
    bool (*add)(struct page *page, const State__Scaling *scaling, size_t at);
};

enum { POSITION_BYTES = 16 };

static void set_token(struct page *page)
{
    uint8_t position[POSITION_BYTES];

    be64_put(position, page->service_seq);
    be64_put(position + 8, page->number);
    *page->next_token = page_token(page->name, (struct bytes){position, sizeof position});
}

static int each_scaling(void *context, const State__Scaling *scaling)
{
    struct page *page = context;
    size_t count = page->count_of(page, scaling);
    size_t at = scaling->service_seq == page->service_seq ? page->number : 0;

    for (; at < count; at++) {
        if (page->count == page->max) {
            set_token(page);
            return WALK_STOP;
        }
        page->count += page->add(page, scaling, at);
        page->service_seq = scaling->service_seq;
        page->number = at + 1;
    }
    return WALK_CONTINUE;
}

static int fill_page(struct page *page, const char *token, bool has_max, int32_t max)
{
    uint8_t position[PAGE_POSITION_MAX];
    size_t len;

    page->max = has_max ? (size_t)max : (size_t)PAGE;
    if (token) {
        if (page_position(page->name, token, position, &len) == PAGE_BAD_TOKEN ||
            len != POSITION_BYTES)
            return render_refuse(page->render, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                                 "Invalid token.");
        page->service_seq = be64_get(position);
        page->number = be64_get(position + 8);
    }
    return err_up(table_scalings(page->render->txn, page->service_seq ? page->service_seq - 1 : 0,
                                 each_scaling, page));
}

static bool matches_name_filter(const char *text, char *const *texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(texts[i], text) == 0)
            return true;
    return count == 0;
}

static bool matches_resource(const char *resource_id, const State__Scaling *scaling)
{
    return !resource_id || strcmp(resource_id, scaling->resource_id) == 0;
}

/* ---- DescribeScalableTargets */

static size_t count_one(const struct page *page, const State__Scaling *scaling)
{
    (void)page, (void)scaling;
    return 1;
}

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

static bool add_target(struct page *page, const State__Scaling *scaling, size_t at)
{
    const Scaling__DescribeScalableTargetsRequest *request = page->render->request;
    Scaling__DescribeScalableTargetsResponse *response = page->render->response;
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
    target->scalable_target_arn = scaling_target_arn(page->render->settings, scaling);
    ADD(response, scalable_targets, target);
    return true;
}

int render_describe_scalable_targets(struct render *render)
{
    const Scaling__DescribeScalableTargetsRequest *request = render->request;
    Scaling__DescribeScalableTargetsResponse *response = render->response;
    struct page page = {
        .render = render,
        .name = "DescribeScalableTargets",
        .next_token = &response->next_token,
        .count_of = count_one,
        .add = add_target,
    };
    int r = fill_page(&page, request->next_token, request->has_max_results, request->max_results);

    return render_up(r);
}

/* ---- DescribeScalingPolicies */

static size_t policies_of(const struct page *page, const State__Scaling *scaling)
{
    const Scaling__DescribeScalingPoliciesRequest *request = page->render->request;

    return matches_resource(request->resource_id, scaling) ? scaling->n_policies : 0;
}

static bool add_policy(struct page *page, const State__Scaling *scaling, size_t at)
{
    const Scaling__DescribeScalingPoliciesRequest *request = page->render->request;
    Scaling__DescribeScalingPoliciesResponse *response = page->render->response;
    const State__ScalingPolicy *record = scaling->policies[at];
    Scaling__ScalingPolicy *policy;

    if (!matches_name_filter(record->name, request->policy_names, request->n_policy_names))
        return false;
    policy = mem_new(Scaling__ScalingPolicy);
    scaling__scaling_policy__init(policy);
    policy->policy_arn = scaling_policy_arn(page->render->settings, scaling, record);
    policy->policy_name = mem_string(record->name);
    policy->service_namespace = mem_string(SCALING_NAMESPACE);
    policy->resource_id = mem_string(scaling->resource_id);
    policy->scalable_dimension = mem_string(SCALING_DIMENSION);
    policy->policy_type = mem_string(record->steps ? SCALING_STEPS : SCALING_TRACKING);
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
    struct page page = {
        .render = render,
        .name = "DescribeScalingPolicies",
        .next_token = &response->next_token,
        .count_of = policies_of,
        .add = add_policy,
    };
    int r = fill_page(&page, request->next_token, request->has_max_results, request->max_results);

    return r != 0 || response->n_scaling_policies == 0 ? render_up(r) : err_up(add_alarms(render));
}

/* ---- DescribeScheduledActions */

static size_t scheduled_of(const struct page *page, const State__Scaling *scaling)
{
    const Scaling__DescribeScheduledActionsRequest *request = page->render->request;

    return matches_resource(request->resource_id, scaling) ? scaling->n_scheduled_actions : 0;
}

static bool add_scheduled(struct page *page, const State__Scaling *scaling, size_t at)
{
    const Scaling__DescribeScheduledActionsRequest *request = page->render->request;
    Scaling__DescribeScheduledActionsResponse *response = page->render->response;
    const State__ScheduledAction *record = scaling->scheduled_actions[at];
    Scaling__ScheduledAction *action;

    if (!matches_name_filter(record->name, request->scheduled_action_names,
                             request->n_scheduled_action_names))
        return false;
    action = mem_new(Scaling__ScheduledAction);
    scaling__scheduled_action__init(action);
    action->scheduled_action_name = mem_string(record->name);
    action->scheduled_action_arn = scheduled_action_arn(page->render->settings, scaling, record);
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
    struct page page = {
        .render = render,
        .name = "DescribeScheduledActions",
        .next_token = &response->next_token,
        .count_of = scheduled_of,
        .add = add_scheduled,
    };
    int r = fill_page(&page, request->next_token, request->has_max_results, request->max_results);

    return render_up(r);
}

/* ---- DescribeScalingActivities */

static size_t activities_of(const struct page *page, const State__Scaling *scaling)
{
    const Scaling__DescribeScalingActivitiesRequest *request = page->render->request;

    return matches_resource(request->resource_id, scaling) ? scaling->n_activities : 0;
}

/* Newest first. */
static bool add_activity(struct page *page, const State__Scaling *scaling, size_t at)
{
    Scaling__DescribeScalingActivitiesResponse *response = page->render->response;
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
    struct page page = {
        .render = render,
        .name = "DescribeScalingActivities",
        .next_token = &response->next_token,
        .count_of = activities_of,
        .add = add_activity,
    };
    int r = fill_page(&page, request->next_token, request->has_max_results, request->max_results);

    return render_up(r);
}

/* ---- ListTagsForResource */

struct search {
    const char *id;
    Scaling__ListTagsForResourceResponse *response;
    bool found;
};

static int copy_tags_if_match(void *context, const State__Scaling *scaling)
{
    struct search *search = context;

    if (strcmp(scaling->id, search->id) != 0)
        return WALK_CONTINUE;
    search->found = true;
    for (size_t i = 0; i < scaling->n_tags; i++) {
        Ecs__MapEntry *entry = mem_new(Ecs__MapEntry);

        ecs__map_entry__init(entry);
        entry->key = mem_string(scaling->tags[i]->key);
        entry->value = mem_string(scaling->tags[i]->value ? scaling->tags[i]->value : "");
        ADD(search->response, tags, entry);
    }
    return WALK_STOP;
}

int render_list_tags_of_target(struct render *render)
{
    const Scaling__ListTagsForResourceRequest *request = render->request;
    struct search search = {scaling_target_id(request->resource_arn), render->response, false};
    int r = search.id ? table_scalings(render->txn, 0, copy_tags_if_match, &search) : 0;

    if (r < 0)
        return err_up(r);
    return search.found ? 0
                        : render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                                        "There is no scalable target %.300s.",
                                        request->resource_arn ? request->resource_arn : "");
}
