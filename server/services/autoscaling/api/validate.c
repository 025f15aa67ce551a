/* Validation rules for EC2 Auto Scaling requests (autoscaling.proto). */
#include "proto/limits/ecs.h"
#include "server/api/ec2/launch_templates/launch.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/task/provider.h"
#include "server/services/autoscaling/api/api.h"
#include "server/services/autoscaling/api/tables.h"

#define CREATE  "CreateAutoScalingGroup"
#define TAGGING "CreateOrUpdateTags DeleteTags"

enum { LIST_MAX = 50, PAGE_MAX = 100, TEXT_MAX = 2047, DAY_S = 24 * 3600, YEAR_S = 365 * DAY_S };

const char *const asg_processes[] = {"Launch",
                                     "Terminate",
                                     "HealthCheck",
                                     "ReplaceUnhealthy",
                                     "AlarmNotification",
                                     "AddToLoadBalancer",
                                     "AZRebalance",
                                     "InstanceRefresh",
                                     "ScheduledActions",
                                     NULL};

const char *const asg_metrics[] = {"GroupMinSize",
                                   "GroupMaxSize",
                                   "GroupDesiredCapacity",
                                   "GroupInServiceInstances",
                                   "GroupInServiceCapacity",
                                   "GroupPendingInstances",
                                   "GroupPendingCapacity",
                                   "GroupTerminatingInstances",
                                   "GroupTerminatingCapacity",
                                   "GroupTotalInstances",
                                   "GroupTotalCapacity",
                                   "GroupStandbyInstances",
                                   "GroupStandbyCapacity",
                                   "GroupAndWarmPoolDesiredCapacity",
                                   "GroupAndWarmPoolTotalCapacity",
                                   "WarmPoolDesiredCapacity",
                                   "WarmPoolWarmedCapacity",
                                   "WarmPoolPendingCapacity",
                                   "WarmPoolTerminatingCapacity",
                                   "WarmPoolTotalCapacity",
                                   "WarmPoolMinSize",
                                   NULL};

static void check_pool_name(struct check *check, const char *name)
{
    if (name && (!name_is_valid(name) || provider_is_fargate(name)))
        check_parameter(check,
                        "AutoScalingGroupName '" QUOTED
                        "' names a pool of workers: it must have only letters, digits, hyphens and "
                        "underscores, and not be a Fargate provider's name.",
                        name);
}

static void check_zone(struct check *check, const char *zone)
{
    if (!name_is_valid(zone))
        check_parameter(check, "The Availability Zone '" QUOTED "' is not valid.", zone);
}

static void check_filter_name(struct check *check, const char *name)
{
    if (name && !text_starts_with(name, "tag:") &&
        !text_in_list(name, CHOICES("tag-key", "tag-value")))
        check_parameter(check, "The filter '" QUOTED "' must be tag:KEY, tag-key or tag-value.",
                        name);
}

static void check_settings(struct check *check, const void *message)
{
    scope(message_free) ProtobufCMessage *copy =
        message_copy_as(&asg__auto_scaling_group__descriptor, message);
    const Asg__AutoScalingGroup *spec = (const Asg__AutoScalingGroup *)copy;
    int sources = !!spec->launch_configuration_name + !!spec->launch_template +
                  !!spec->mixed_instances_policy;

    if (sources > 1)
        check_parameter(check, "Specify only one of LaunchTemplate, LaunchConfigurationName and "
                               "MixedInstancesPolicy.");
    check_range(check, "MaxInstanceLifetime", spec->max_instance_lifetime != 0,
                spec->max_instance_lifetime, DAY_S, YEAR_S);
}

static void check_one_group(struct check *check, const void *request)
{
    const ProtobufCFieldDescriptor *field = ((const ProtobufCMessage *)request)->descriptor->fields;
    Asg__Tag *const *tags = message_const_member(request, Asg__Tag **, field->offset);

    for (size_t i = 0; i < message_const_member(request, size_t, field->quantifier_offset); i++)
        if (!tags[i]->resource_id || !text_same(tags[i]->resource_id, tags[0]->resource_id))
            check_parameter(check, "All Tags must have the same ResourceId.");
}

static const struct field_rule tag_rules[] = {
    {"key", .required = true, .max = LIMIT_TAG_KEY_CHARS, .text = check_tag_key},
    {"value", .max = LIMIT_TAG_VALUE_CHARS},
    {"resource_type", .choices = CHOICES("auto-scaling-group")},
    {0},
};

static const struct field_rule filter_rules[] = {
    {"name", .required = true, .text = check_filter_name},
    {"values", .max = LIST_MAX},
    {0},
};

const struct field_rule asg_rules[] = {
    {"auto_scaling_group_name", .required = true, .max = LIMIT_NAME_CHARS},
    {"auto_scaling_group_name", .only = CREATE, .text = check_pool_name},
    {"auto_scaling_group_names", .max = PAGE_MAX},
    {"min_size", .only = CREATE, .required = true},
    {"max_size", .only = CREATE, .required = true},
    {"desired_capacity", .only = "SetDesiredCapacity", .required = true},
    {"min_size", .max = ASG_SIZE_MAX},
    {"max_size", .max = ASG_SIZE_MAX},
    {"desired_capacity", .max = ASG_SIZE_MAX},
    {"desired_capacity_type", .choices = CHOICES("units", "")},
    {"availability_zones", .max = LIST_MAX, .text = check_zone},
    {"vpc_zone_identifier", .max = TEXT_MAX},
    {"default_cooldown", .max = INT32_MAX},
    {"health_check_type", .choices = CHOICES("EC2", "ELB")},
    {"health_check_grace_period", .max = INT32_MAX},
    {"termination_policies", .max = LIST_MAX,
     .choices =
         CHOICES("Default", "OldestInstance", "NewestInstance", "OldestLaunchTemplate",
                 "OldestLaunchConfiguration", "AllocationStrategy", "ClosestToNextInstanceHour")},
    {"service_linked_role_arn", .max = TEXT_MAX},
    {"launch_template", .check = check_launch_size},
    {"mixed_instances_policy", .check = check_launch_size},
    {"target_group_arns", .max = ASG_TARGET_GROUPS_MAX},
    {"tags", .max = LIMIT_TAGS, .rules = tag_rules},
    {"tags", .only = TAGGING, .required = true},
    {.only = TAGGING, .check = check_one_group},
    {.only = CREATE " UpdateAutoScalingGroup", .check = check_settings},
    {"scaling_processes", .max = LIST_MAX, .choices = asg_processes},
    {"metrics", .max = LIST_MAX, .choices = asg_metrics},
    {"granularity", .required = true, .choices = CHOICES("1Minute")},
    {"instance_id", .required = true},
    {"instance_ids", .required = true, .max = LIST_MAX},
    {"filters", .max = LIST_MAX, .rules = filter_rules},
    {"max_records", .min = 1, .max = PAGE_MAX},

    {"launch_configuration_name", .only = "CreateLaunchConfiguration DeleteLaunchConfiguration",
     .required = true, .max = LIMIT_NAME_CHARS},
    {"launch_configuration_names", .max = PAGE_MAX},
    {"image_id", .required = true, .text = check_image_id},
    {"instance_type", .required = true, .text = check_instance_type},
    {"user_data", .text = check_user_data},
    {"placement_tenancy", .choices = CHOICES("default")},
    {.only = "CreateLaunchConfiguration", .check = check_launch_size},
    {0},
};
