/* IAM requirements of changes: the action on the group or launch configuration. The ARN of one that
 * does not exist has a wildcard in place of its id. */
#include "server/api/asg/api.h"
#include "server/api/asg/tables.h"
#include "server/api/text.h"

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
    return 0;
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
    return 0;
}
