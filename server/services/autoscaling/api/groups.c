/* Creates and deletes groups, and changes their settings, tags and target groups. */
#include "proto/limits/ecs.h"
#include "server/api/ec2/inventory/inventory.h"
#include "server/api/ecs/apply_shared.h"
#include "server/api/elbv2/tables.h"
#include "server/api/kit/tags.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/services/autoscaling/api/apply.h"
#include "server/services/autoscaling/api/launch.h"

enum { DEFAULT_COOLDOWN_S = 300 };

/* ---- tags */

int asg_put_tags(struct apply *a, Fleet__Group *group, const void *request)
{
    bool fits = tags_edit(group->spec, request, TAGS_APPEND);

    for (size_t i = 0; i < group->spec->n_tags; i++) {
        Asg__Tag *tag = group->spec->tags[i];

        message_set_text(&tag->value, mem_string(text_or(tag->value, "")));
        message_set_text(&tag->resource_id, mem_string(group->name));
        message_set_text(&tag->resource_type, mem_string("auto-scaling-group"));
        tag->has_propagate_at_launch = true;
    }
    if (!fits)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "A group can have at most %u tags.", LIMIT_TAGS);
    return 0;
}

int asg_delete_tags(struct apply *a, Fleet__Group *group, const void *message)
{
    const Asg__DeleteTagsRequest *request = message;

    (void)a;
    for (size_t i = 0; i < request->n_tags; i++)
        tags_drop(group->spec, request->tags[i]->key);
    return 0;
}

/* ---- target groups */

static int add_target_groups(struct apply *a, Asg__AutoScalingGroup *spec, char *const *arns,
                             size_t count)
{
    for (size_t i = 0; i < count; i++) {
        scope(target_group_record_free) State__TargetGroup *record = NULL;
        int r = table_target_group_by_arn(a->txn, arns[i], &record);

        if (r < 0)
            return err_up(r);
        if (r > 0 || !text_equals(record->spec->target_type, "instance"))
            return asg_refuse(
                a, "The target group %.255s must exist and have the target type instance.",
                arns[i]);
        asg_set_member(&spec->target_group_arns, &spec->n_target_group_arns, arns[i], true);
    }
    if (spec->n_target_group_arns > ASG_TARGET_GROUPS_MAX)
        return asg_refuse(a, "A group can have at most %d target groups.", ASG_TARGET_GROUPS_MAX);
    return 0;
}

int asg_attach(struct apply *a, Fleet__Group *group, const void *message)
{
    const Asg__AttachLoadBalancerTargetGroupsRequest *request = message;
    int r =
        add_target_groups(a, group->spec, request->target_group_arns, request->n_target_group_arns);

    for (size_t i = 0; i < request->n_target_group_arns && r == 0; i++)
        r = asg_set_targets(a, request->target_group_arns[i], group->instances, group->n_instances,
                            true);
    return out_up(r);
}

int asg_detach(struct apply *a, Fleet__Group *group, const void *message)
{
    const Asg__DetachLoadBalancerTargetGroupsRequest *request = message;
    Asg__AutoScalingGroup *spec = group->spec;
    int r = 0;

    for (size_t i = 0; i < request->n_target_group_arns && r == 0; i++) {
        const char *arn = request->target_group_arns[i];

        if (text_in_array(arn, spec->target_group_arns, spec->n_target_group_arns))
            r = asg_set_targets(a, arn, group->instances, group->n_instances, false);
        asg_set_member(&spec->target_group_arns, &spec->n_target_group_arns, arn, false);
    }
    return err_up(r);
}

/* ---- settings */

static int set_desired(struct apply *a, Fleet__Group *group, int32_t desired)
{
    Asg__AutoScalingGroup *spec = group->spec;

    if (desired < spec->min_size || desired > spec->max_size)
        return asg_refuse(
            a, "Desired capacity:%d must be between the specified min size:%d and max size:%d",
            desired, spec->min_size, spec->max_size);
    SET(spec, desired_capacity, desired);
    group->resized_ms = a->now_ms;
    return 0;
}

int asg_set_desired(struct apply *a, Fleet__Group *group, const void *message)
{
    const Asg__SetDesiredCapacityRequest *request = message;

    return out_up(set_desired(a, group, request->desired_capacity));
}

/* Replace the zones with those of the subnets, and drop empty items from their list: Terraform's
 * provider 2 sends some, and expects none back. */
static int derive_zones(struct apply *a, Asg__AutoScalingGroup *spec)
{
    scope(text_free) char *list = mem_string(spec->vpc_zone_identifier);
    scope(buffer_fini) struct buffer ids = {0};
    scope(inventory_fini) struct inventory inventory = {0};
    const State__Settings *settings;
    char *rest;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = inventory_read(&inventory, a->txn, settings);
    if (r == 0)
        r = inventory_add_zones(&inventory, a->txn);
    if (r < 0)
        return err_up(r);
    while (spec->n_availability_zones > 0)
        free(spec->availability_zones[--spec->n_availability_zones]);
    for (char *id = strtok_r(list, ", ", &rest); id; id = strtok_r(NULL, ", ", &rest)) {
        const Vpc__Resource *subnet = inventory_find(&inventory, id);

        if (!subnet || kind_of(id) != KIND_SUBNET)
            return asg_refuse(a, "The subnet ID '" QUOTED "' does not exist", id);
        asg_set_member(&spec->availability_zones, &spec->n_availability_zones, subnet->zone, true);
        buffer_append_format(&ids, "%s%s", ids.len ? "," : "", id);
    }
    message_set_text(&spec->vpc_zone_identifier, mem_string(buffer_text(&ids)));
    return 0;
}

static int resolve_launch(struct apply *a, Fleet__Group *group)
{
    struct check check = {0};
    int r = asg_resolve_launch(a->txn, group, &check);

    a->result->problem = check.problem;
    return r == 0 && check.problem ? APPLY_REFUSED : err_up(r);
}

/* Only what the request changes is checked, so that a group can be emptied after its template or a
 * subnet was deleted. */
int asg_update(struct apply *a, Fleet__Group *group, const void *message)
{
    const Asg__UpdateAutoScalingGroupRequest *request = message;
    Asg__AutoScalingGroup *spec = group->spec;
    bool has_source = request->launch_configuration_name || request->launch_template ||
                      request->mixed_instances_policy;
    int r = 0;

    if (has_source) {
        free(steal(spec->launch_configuration_name));
        message_free((ProtobufCMessage *)steal(spec->launch_template));
        message_free((ProtobufCMessage *)steal(spec->mixed_instances_policy));
    }
    message_overlay(&spec->base, &request->base);
    if (has_source || !group->launch)
        r = resolve_launch(a, group);
    if (r == 0 && is_given(spec->vpc_zone_identifier) &&
        (request->vpc_zone_identifier || request->n_availability_zones > 0))
        r = derive_zones(a, spec);
    if (r != 0)
        return out_up(r);
    if (spec->n_availability_zones == 0)
        return asg_refuse(a, "At least one Availability Zone or VPC Subnet is required.");
    if (!request->has_desired_capacity && spec->desired_capacity < spec->min_size)
        spec->desired_capacity = spec->min_size;
    if (!request->has_desired_capacity && spec->desired_capacity > spec->max_size)
        spec->desired_capacity = spec->max_size;
    return out_up(set_desired(a, group, spec->desired_capacity));
}

/* ---- creation and deletion */

static Asg__AutoScalingGroup *default_spec(uint64_t now_ms)
{
    Asg__AutoScalingGroup *spec = (void *)message_new(&asg__auto_scaling_group__descriptor);

    SET_TIME(spec, created_time, now_ms);
    SET(spec, default_cooldown, DEFAULT_COOLDOWN_S);
    SET(spec, health_check_grace_period, 0);
    SET(spec, new_instances_protected_from_scale_in, false);
    spec->health_check_type = mem_string("EC2");
    ADD(spec, termination_policies, mem_string("Default"));
    return spec;
}

int asg_create(struct apply *a, Fleet__Group *group, const void *message)
{
    const Asg__CreateAutoScalingGroupRequest *request = message;
    scope(message_free) ProtobufCMessage *settings =
        message_copy_as(&asg__update_auto_scaling_group_request__descriptor, &request->base);
    int r;

    text_set(&group->name, request->auto_scaling_group_name);
    group->spec = default_spec(a->now_ms);
    r = asg_new_arn(a, "autoScalingGroup", group->name, &group->spec->auto_scaling_group_arn);
    if (r == 0)
        r = asg_update(a, group, settings);
    if (r == 0)
        r = asg_put_tags(a, group, request);
    if (r == 0)
        r = add_target_groups(a, group->spec, request->target_group_arns,
                              request->n_target_group_arns);
    if (r == 0)
        r = cluster_create_implicit(a, group->launch->cluster);
    return out_up(r != 0 ? r : asg_adopt_workers(a, group));
}

int asg_delete(struct apply *a, Fleet__Group *group, const void *message)
{
    const Asg__DeleteAutoScalingGroupRequest *request = message;

    if (!request->force_delete && asg_size(group) > 0)
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
            "You cannot delete an AutoScalingGroup while there are instances still in the group.");
    if (!request->force_delete && (group->n_instances > 0 || a->now_ms < group->launch_deadline_ms))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "You cannot delete an AutoScalingGroup while there are scaling "
                            "activities in progress for that group.");
    asg_mark_deleted(group);
    return 0;
}
