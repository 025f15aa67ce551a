/* IAM requirements of changes: the action on the group or launch configuration. The ARN of one that
 * does not exist has a wildcard in place of its id. Naming a launch template or an instance profile
 * also needs iam:PassRole for the profile's role. */
#include "server/api/ec2/launch_templates/launch.h"
#include "server/api/ecs/tables.h"
#include "server/api/iam/profiles/profiles.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/services/autoscaling/api/api.h"
#include "server/services/autoscaling/api/tables.h"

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

static void need_group(struct access *access, const char *action, const Fleet__Group *group)
{
    const char *arn = access_text(access, "%s", group->spec->auto_scaling_group_arn);

    ACCESS_TAGS(access, access_action(access, action, arn), group->spec);
}

struct pool_search {
    const char *pool;
    bool has_worker;
};

static int visit_worker(void *context, struct txn *txn, uint64_t seq)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    struct pool_search *search = context;
    int r = table_worker(txn, seq, &worker);

    if (r < 0)
        return err_up(r);
    search->has_worker = r == 0 && worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE &&
                         text_equals(worker->capacity_provider, search->pool);
    return search->has_worker ? WALK_STOP : WALK_CONTINUE;
}

/* A new group adopts the workers of its pool, and can then terminate them. In AWS, adopting
 * machines is AttachInstances. All clusters count, because the group's cluster can change. */
static int need_missing_group(struct access *access, const char *name)
{
    const char *arn =
        access_arn(access, "autoscaling", "autoScalingGroup:*:autoScalingGroupName/%s", name);
    struct pool_search search = {.pool = name};
    int r = access->request->descriptor == &asg__create_auto_scaling_group_request__descriptor
                ? table_workers_containing(access->txn, name, visit_worker, &search)
                : 0;

    access_need(access, arn);
    if (search.has_worker)
        access_action(access, "autoscaling:AttachInstances", arn);
    return r < 0 ? err_up(r) : 0;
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
        need_group(access, access_own_action(access), group);
    else
        r = need_missing_group(access, text_or(name, "*"));
    return err_up(r < 0 ? r : pass_group_roles(access));
}

/* Managed scaling resizes the group. AWS requires this action, with which it tags the group. */
int access_provider_group(struct access *access, const char *pool)
{
    scope(asg_free) Fleet__Group *group = NULL;
    int r = asg_kind.find(access->txn, pool, &group);

    if (group)
        need_group(access, "autoscaling:CreateOrUpdateTags", group);
    return r < 0 ? err_up(r) : 0;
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
