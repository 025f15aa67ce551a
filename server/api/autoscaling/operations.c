#include "proto/scaling.pb-c.h"
#include "server/api/autoscaling/api.h"
#include "server/api/operation.h"

#define OPERATION(Name, name)                                                                      \
    &scaling_api, "AnyScaleFrontendService." #Name, &scaling__##name##_request__descriptor,        \
        &scaling__##name##_response__descriptor

static const struct operation operations[] = {
    {OPERATION(RegisterScalableTarget, register_scalable_target), validate_register_scalable_target,
     render_managed, .kind = OPERATION_CHANGES, .grows = true, .access = access_scaling_service},
    {OPERATION(DeregisterScalableTarget, deregister_scalable_target),
     validate_deregister_scalable_target, render_managed, .kind = OPERATION_CHANGES},
    {OPERATION(PutScalingPolicy, put_scaling_policy), validate_put_scaling_policy, render_managed,
     .kind = OPERATION_CHANGES, .grows = true, .access = access_scaling_service},
    {OPERATION(DeleteScalingPolicy, delete_scaling_policy), validate_delete_scaling_policy,
     render_managed, .kind = OPERATION_CHANGES},
    {OPERATION(PutScheduledAction, put_scheduled_action), validate_put_scheduled_action,
     render_managed, .kind = OPERATION_CHANGES, .grows = true, .access = access_scaling_service},
    {OPERATION(DeleteScheduledAction, delete_scheduled_action), validate_delete_scheduled_action,
     render_managed, .kind = OPERATION_CHANGES},
    {OPERATION(TagResource, tag_resource), validate_tag_target, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(UntagResource, untag_resource), validate_untag_target, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(DescribeScalableTargets, describe_scalable_targets),
     validate_describe_scalable_targets, render_describe_scalable_targets, .kind = OPERATION_READS},
    {OPERATION(DescribeScalingPolicies, describe_scaling_policies),
     validate_describe_scaling_policies, render_describe_scaling_policies, .kind = OPERATION_READS},
    {OPERATION(DescribeScalingActivities, describe_scaling_activities),
     validate_describe_scaling_activities, render_describe_scaling_activities,
     .kind = OPERATION_READS},
    {OPERATION(DescribeScheduledActions, describe_scheduled_actions),
     validate_describe_scheduled_actions, render_describe_scheduled_actions,
     .kind = OPERATION_READS},
    {OPERATION(ListTagsForResource, list_tags_for_resource), validate_list_tags_of_target,
     render_list_tags_of_target, .kind = OPERATION_READS},
};

static const struct error_row errors[] = {
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "InternalServiceException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "ValidationException"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_SCALING, apply_change_scaling},
    {COMMAND__COMMAND__BODY_SCALE_SERVICE, apply_scale_service},
};

static const struct record_row records[] = {
    {TABLE_SCALING, &state__scaling__descriptor},
};

const struct api_definition scaling_api = {
    .service = "application-autoscaling",
    .target = "AnyScaleFrontendService.",
    .prefix = "AnyScaleFrontendService.",
    .access = access_scaling,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_ROWS(records, record_count),
};
