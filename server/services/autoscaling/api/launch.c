#include "server/services/autoscaling/api/launch.h"

#include "server/api/ec2/instances/user_data.h"
#include "server/api/ec2/launch_templates/launch.h"
#include "server/api/ec2/lookup.h"
#include "server/api/text.h"
#include "server/model/network/worker_groups.h"
#include "server/services/autoscaling/api/tables.h"

/* The members that templates and configurations have in common. All are borrowed. */
struct source {
    const char *user_data, *image_id, *instance_type;
    char *const *groups;
    size_t group_count;
    bool encrypted;
};

static int set_security_groups(struct txn *txn, const struct source *source, struct check *check,
                               Fleet__Launch *launch)
{
    scope(buffer_fini) struct buffer list = {0};

    check_count(check, "SecurityGroups", source->group_count, LIMIT_SECURITY_GROUPS);
    for (size_t i = 0; i < source->group_count && !check->problem; i++) {
        const char *id = source->groups[i];
        struct worker_groups parsed;
        struct vpc_group group;
        int r = worker_groups_parse(id, &parsed) && same(id, parsed.ids[0])
                    ? vpc_group_read(txn, id, &group)
                    : TABLE_ABSENT;

        if (r < 0)
            return err_up(r);
        if (r > 0)
            check_parameter(check, "The security group '" QUOTED "' does not exist", id);
        buffer_append_format(&list, "%s%s", i ? " " : "", id);
    }
    launch->security_groups = mem_string(buffer_text(&list));
    return 0;
}

static int set_launch(struct txn *txn, const struct source *source, struct check *check,
                      Fleet__Group *group)
{
    char *cluster = user_data_cluster(source->user_data, "default");

    if (!cluster) {
        check_parameter(check, "Cais does not run UserData, and cannot read the cluster's name "
                               "from it. It must contain ECS_CLUSTER=NAME.");
        return 0;
    }
    fleet__launch__free_unpacked(group->launch, NULL);
    group->launch = (Fleet__Launch *)message_new(&fleet__launch__descriptor);
    group->launch->cluster = cluster;
    group->launch->image_id = mem_string(text_or(source->image_id, ""));
    group->launch->instance_type = mem_string(text_or(source->instance_type, ""));
    group->launch->encrypted = source->encrypted;
    return err_up(set_security_groups(txn, source, check, group->launch));
}

static int resolve_configuration(struct txn *txn, Fleet__Group *group, struct check *check)
{
    scope(message_free) ProtobufCMessage *record = NULL;
    const Asg__LaunchConfiguration *data;
    struct source source;
    int r = resource_find(txn, &launch_configuration_kind, group->spec->launch_configuration_name,
                          &record, &check->problem);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    data = (const Asg__LaunchConfiguration *)record;
    source = (struct source){data->user_data,       data->image_id,          data->instance_type,
                             data->security_groups, data->n_security_groups, false};
    for (size_t i = 0; i < data->n_block_device_mappings; i++) {
        const Asg__Ebs *device = data->block_device_mappings[i]->ebs;

        source.encrypted |= device && device->encrypted;
    }
    return err_up(set_launch(txn, &source, check, group));
}

static struct source source_of_version(const Ec2__RequestLaunchTemplateData *data,
                                       struct check *check)
{
    struct source source = {data->user_data,           data->image_id,
                            data->instance_type,       data->security_group_id,
                            data->n_security_group_id, false};

    if (data->n_network_interface > 0 && data->network_interface[0]->n_security_group_id > 0) {
        if (source.group_count > 0)
            check_parameter(check, "A launch template must have security groups either for the "
                                   "instance or for its network interface.");
        source.groups = data->network_interface[0]->security_group_id;
        source.group_count = data->network_interface[0]->n_security_group_id;
    }
    for (size_t i = 0; i < data->n_block_device_mapping; i++) {
        const Ec2__BlockDevice *device = data->block_device_mapping[i]->ebs;

        source.encrypted |= device && device->encrypted;
    }
    return source;
}

static int resolve_template(struct txn *txn, Fleet__Group *group,
                            Asg__LaunchTemplateSpecification *reference, struct check *check)
{
    scope(inventory_fini) struct inventory inventory = {0};
    const Vpc__Resource *template;
    Fleet__TemplateVersion *version;
    struct source source;
    uint32_t number;
    int r = inventory_read_records(&inventory, txn, NULL);

    if (r < 0)
        return err_up(r);
    template = template_find(&inventory, check, reference->launch_template_id,
                             reference->launch_template_name);
    number = template ? template_version_number(template, check, reference->version) : 0;
    if (number == 0) {
        message_set_text(&check->problem->name, mem_string("")); /* Drop EC2's name for it. */
        return 0;
    }
    r = template_version_read(&inventory, txn, template, number, &version);
    if (r < 0)
        return err_up(r);
    message_set_text(&reference->launch_template_id, mem_string(template->id));
    message_set_text(&reference->launch_template_name, mem_string(template->name));
    source = source_of_version(version->data, check);
    return err_up(set_launch(txn, &source, check, group));
}

int asg_resolve_launch(struct txn *txn, Fleet__Group *group, struct check *check)
{
    const Asg__MixedInstancesPolicy *mixed = group->spec->mixed_instances_policy;
    Asg__LaunchTemplateSpecification *reference =
        mixed && mixed->launch_template ? mixed->launch_template->launch_template_specification
                                        : group->spec->launch_template;

    if (group->standalone) {
        struct source source = source_of_version(group->standalone, check);

        return err_up(set_launch(txn, &source, check, group));
    }
    if (reference)
        return err_up(resolve_template(txn, group, reference, check));
    if (group->spec->launch_configuration_name)
        return err_up(resolve_configuration(txn, group, check));
    check_parameter(check, "A group must have a LaunchTemplate, a LaunchConfigurationName, or a "
                           "MixedInstancesPolicy with a launch template.");
    return 0;
}
