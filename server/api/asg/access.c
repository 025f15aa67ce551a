/* IAM requirements of changes: the action on the group or launch configuration. The ARN of one that
 * does not exist has a wildcard in place of its id. Naming a launch template or an instance profile
 * also needs iam:PassRole for the profile's role. */
#include "proto/base/text.h"
#include "server/api/asg/api.h"
#include "server/api/asg/tables.h"
#include "server/api/ec2/launch/launch.h"
#include "server/api/iam/profiles/profiles.h"
#include "server/api/text.h"

/* Return a member of the request's message at `path`, or NULL. */
static const char *member_at(struct access *access, const char *path, const char *name)
{
    const char *const *values;

    access_values(access, access_text(access, "%s.%s", path, name), &values);
    return *values;
}

/* A version that does not exist needs no permission, because the request is refused anyway. */
static int pass_template_role(struct access *access, const char *path)
{
    const char *id = member_at(access, path, "launch_template_id");
    const char *name = member_at(access, path, "launch_template_name");
    scope(inventory_fini) struct inventory inventory = {0};
    const Vpc__Resource *template;
    Fleet__TemplateVersion *version;
    struct check check = {0};
    uint32_t number = 0;
    int r;

    if (!id && !name)
        return 0;
    r = inventory_read_records(&inventory, access->txn, NULL);
    if (r < 0)
        return err_up(r);
    template = template_find(&inventory, &check, id, name);
    if (template)
        number = template_version_number(template, &check, member_at(access, path, "version"));
    command__problem__free_unpacked(check.problem, NULL);
    if (number == 0)
        return 0;
    r = template_version_read(&inventory, access->txn, template, number, &version);
    return err_up(r < 0 ? r : access_pass_ec2_profile(access, version->data->iam_instance_profile));
}

/* As in AWS, the default service-linked role needs no permission. */
static int pass_group_roles(struct access *access)
{
    const char *role = access_member(access, "service_linked_role_arn");
    int r = pass_template_role(access, "launch_template");

    if (r == 0)
        r = pass_template_role(
            access, "mixed_instances_policy.launch_template.launch_template_specification");
    if (r == 0 && role && !text_ends_with(role, "/AWSServiceRoleForAutoScaling"))
        r = access_pass_role(access, role, "autoscaling.amazonaws.com");
    return err_up(r);
}

int access_asg(struct access *access)
{
    const char *name = access_member(access, "auto_scaling_group_name");
    const char *instance = access_member(access, "instance_id");
    scope(asg_free) Fleet__Group *group = NULL;
    const char *const *tagged;
    int r;

    if (!name && access_values(access, "tags.resource_id", &tagged) > 0)
        name = tagged[0];
    r = instance ? asg_of_instance_kind.find(access->txn, instance, &group)
                 : asg_kind.find(access->txn, name, &group);
    if (r < 0)
        return err_up(r);
    if (group)
        ACCESS_TAGS(
            access,
            access_need(access, access_text(access, "%s", group->spec->auto_scaling_group_arn)),
            group->spec);
    else
        access_need(access,
                    access_arn(access, "autoscaling", "autoScalingGroup:*:autoScalingGroupName/%s",
                               text_or(name, "*")));
    return err_up(pass_group_roles(access));
}

int access_launch_configuration(struct access *access)
{
    const char *name = access_member(access, "launch_configuration_name");
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = table_get(access->txn, &launch_configuration_table, key_text(name), &record);

    if (r < 0)
        return err_up(r);
    access_need(access,
                record
                    ? access_text(access, "%s", access_text_in(record, "launch_configuration_arn"))
                    : access_arn(access, "autoscaling",
                                 "launchConfiguration:*:launchConfigurationName/%s", name));
    return err_up(access_pass_profile(access, access_member(access, "iam_instance_profile")));
}
