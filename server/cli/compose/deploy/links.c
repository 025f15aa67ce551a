#include "server/cli/compose/deploy/links.h"

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/task_network.h"
#include "server/system/clock.h"

#define TARGET "Egress.0.Groups.0.GroupId"

static bool is_of_a_project(struct deploy *deploy, const char *group_id)
{
    foreach_member (group, deploy->found[KIND_SECURITY_GROUP])
        if (text_equals(text_at(group.value, "id"), group_id) &&
            tag_value(value_at(group.value, "TagSet"), PROJECT_TAG))
            return true;
    return false;
}

/* Return the group that is to get the rule, or NULL. The default group has the most other members,
 * and `up` revokes foreign rules in a project's group. */
static const char *choose_group(struct deploy *deploy, const json_t *instance)
{
    json_t *groups = value_at(instance, "VpcSecurityGroups");
    const char *chosen = json_array_size(groups) == 0 ? DEFAULT_GROUP_ID : NULL;

    foreach_item (group, groups) {
        const char *id = text_at(group, "VpcSecurityGroupId");

        if (id && !is_of_a_project(deploy, id) &&
            (!chosen || text_equals(chosen, DEFAULT_GROUP_ID)))
            chosen = id;
    }
    return chosen;
}

static json_t *link_rule(struct project *project, json_t *port, const char *group_id)
{
    return pool_pack(project, "{s:s, s:O, s:O, s:[{s:s}]}", "IpProtocol", "tcp", "FromPort", port,
                     "ToPort", port, "Groups", "GroupId", group_id);
}

/* An alias cannot be registered before the instance has its name. */
static const json_t *await_instance(struct deploy *deploy, const char *name)
{
    const char *awaited = pool_format(deploy->project, "the DB instance %s to be created", name);

    for (const uint64_t start_ms = clock_steady_ms();;) {
        json_auto_t *response = call_send(deploy, RDS "DescribeDBInstances", "*NotFound*",
                                          json_pack("{s:s}", "DBInstanceIdentifier", name));

        if (!text_equals(text_at(response, "DBInstances.0.DBInstanceStatus"), "creating") ||
            deploy->options.is_dry_run || !deploy_pause(deploy, start_ms, awaited))
            return value_at(pool_keep(deploy->project, steal(response)), "DBInstances.0");
    }
}

static void check_link(struct deploy *deploy, json_t *planned, const char *name)
{
    struct project *project = deploy->project;
    const json_t *instance = await_instance(deploy, name);
    const char *origin = project_origin(project, planned, NULL),
               *vpc_id = text_at(instance, "DBSubnetGroup.VpcId"),
               *group_id = choose_group(deploy, instance);
    json_t *port = value_at(instance, "Endpoint.Port");

    if (project_failed(project))
        return;
    if (!port)
        project_error(project, origin, "the DB instance %s does not exist", name);
    else if (vpc_id && *vpc_id && strcmp(vpc_id, VPC_ID) != 0)
        project_error(project, origin, "%s is in %s, but projects run in the default VPC", name,
                      vpc_id);
    else if (!group_id)
        project_error(project, origin,
                      "%s is in a project's network: join that network instead of linking to it",
                      name);
    else
        json_object_set_new(planned, "Egress",
                            json_pack("[O]", link_rule(project, port, group_id)));
    if (!project_failed(project) && text_equals(group_id, DEFAULT_GROUP_ID))
        project_warn(
            project, origin,
            "%s has only the default security group, so the service may reach port %lld of "
            "all members of that group",
            name, json_integer_value(port));
}

void links_check(struct deploy *deploy)
{
    foreach_member (group, deploy->plan->resources[KIND_SECURITY_GROUP])
        if (text_at(group.value, "instance"))
            check_link(deploy, group.value, text_at(group.value, "instance"));
}

bool link_admit(struct deploy *deploy, const json_t *record, const json_t *wanted)
{
    return value_at(wanted, "instance") && text_at(wanted, TARGET) &&
           call_unless(deploy, "*InvalidPermission.Duplicate", EC2 "AuthorizeSecurityGroupIngress",
                       "{s:s, s:[O]}", "GroupId", text_at(wanted, TARGET), "IpPermissions",
                       link_rule(deploy->project, value_at(wanted, "Egress.0.FromPort"),
                                 text_at(record, "id")));
}

bool link_trim(struct deploy *deploy, const json_t *record, const json_t *wanted)
{
    const char *id = text_at(record, "id");
    bool is_changed = false;

    if (!text_starts_with(text_at(record, "GroupName"), LINK_GROUP_PREFIX))
        return false;
    foreach_item (group, call_list(deploy, EC2 "DescribeSecurityGroups", "SecurityGroupInfo",
                                   "{s:[{s:s, s:[s]}]}", "Filter", "Name", "ip-permission.group-id",
                                   "Value", id))
        foreach_item (rule, value_at(group, "IpPermissions")) {
            json_t *port = value_at(rule, "FromPort");

            if (!array_find(value_at(rule, "Groups"), "GroupId", id) ||
                !text_equals(text_at(rule, "IpProtocol"), "tcp") ||
                !json_equal(port, value_at(rule, "ToPort")) ||
                (json_equal(value_at(group, "GroupId"), value_at(wanted, TARGET)) &&
                 json_equal(port, value_at(wanted, "Egress.0.FromPort"))))
                continue;
            is_changed |= call(deploy, EC2 "RevokeSecurityGroupIngress", "{s:s, s:[O]}", "GroupId",
                               text_at(group, "GroupId"), "IpPermissions",
                               link_rule(deploy->project, port, id)) != NULL;
        }
    return is_changed;
}
