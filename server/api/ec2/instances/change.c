/* Launches, modifies and terminates instances. */
#include <errno.h>

#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/instances/instance.h"
#include "server/api/ec2/inventory/tombstones.h"
#include "server/api/state/quota.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/services/autoscaling/api/apply.h"

/* ---- RunInstances */

static Ec2__RequestInterface *interface_of(struct inventory *inventory,
                                           const Ec2__RunInstancesRequest *request,
                                           const struct instance_network *network)
{
    const Ec2__RequestInterface *given =
        request->n_network_interface > 0 ? request->network_interface[0] : NULL;
    Ec2__RequestInterface *interface = VIEW(inventory, request_interface);

    interface->subnet_id = network->subnet->id;
    for (size_t i = 0; i < network->group_count; i++)
        APPEND(inventory, interface, security_group_id, network->group_ids[i]);
    SET(interface, associate_public_ip_address,
        given && given->has_associate_public_ip_address
            ? given->associate_public_ip_address
            : network->subnet->map_public_ip || resource_is_default(network->subnet));
    return interface;
}

static Ec2__RequestLaunchTemplateData *settings_of(struct inventory *inventory,
                                                   const Ec2__RunInstancesRequest *request,
                                                   const struct instance_network *network)
{
    Ec2__RequestLaunchTemplateData *data = VIEW(inventory, request_launch_template_data);

    data->image_id = request->image_id;
    data->instance_type = UNCONST(text_or(request->instance_type, "m1.small"));
    data->user_data = request->user_data;
    data->key_name = request->key_name;
    data->iam_instance_profile = request->iam_instance_profile;
    data->monitoring = request->monitoring;
    data->metadata_options = request->metadata_options;
    data->instance_initiated_shutdown_behavior = request->instance_initiated_shutdown_behavior;
    data->block_device_mapping = request->block_device_mapping;
    data->n_block_device_mapping = request->n_block_device_mapping;
    SET(data, ebs_optimized, request->ebs_optimized);
    SET(data, disable_api_termination, request->disable_api_termination);
    SET(data, disable_api_stop, request->disable_api_stop);
    APPEND(inventory, data, network_interface, interface_of(inventory, request, network));
    return data;
}

static int launch(struct ec2_change *c, const Ec2__RunInstancesRequest *request)
{
    struct instance_network network = instance_network_of(c->inventory, &c->check, request);
    Vpc__Resource *instance;
    Fleet__Group *group;
    int r = c->check.problem ? APPLY_REFUSED : quota_check(c->a, &asg_table);

    if (r != 0)
        return out_up(r);
    instance = change_create_resource(c, KIND_INSTANCE, network.subnet->vpc_id);
    instance->subnet_id = network.subnet->id;
    instance->zone = network.subnet->zone;
    instance->created_ms = c->a->now_ms;
    r = asg_new_standalone(c, instance, settings_of(c->inventory, request, &network), &group);
    if (r != 0)
        return out_up(r);
    APPEND(c->inventory, c, groups, group);
    return out_up(reservation_view(c->inventory, c->a->txn, instance, group, c->response));
}

int change_run_instances(struct ec2_change *c, const void *message)
{
    Vpc__Resource *earlier;
    int r = change_find_by_client_token(c, KIND_INSTANCE, &earlier);

    if (r != 0)
        return out_up(r);
    return out_up(earlier ? reservation_view(c->inventory, c->a->txn, earlier, NULL, c->response)
                          : launch(c, message));
}

/* ---- existing instances */

/* Find an instance's group, which is written back if the request succeeds. */
static int edit_group(struct ec2_change *c, const char *id, Fleet__Group **out)
{
    int r = change_find(c, KIND_INSTANCE, id)
                ? instance_group_read(c->inventory, c->a->txn, id, out)
                : APPLY_REFUSED;

    if (r != 0)
        return out_up(r);
    if (!*out)
        return err_new(-EUCLEAN);
    APPEND(c->inventory, c, groups, *out);
    return 0;
}

int change_modify_instance_attribute(struct ec2_change *c, const void *message)
{
    const Ec2__ModifyInstanceAttributeRequest *request = message;
    Fleet__Group *group;
    int r = edit_group(c, request->instance_id, &group);

    if (r != 0)
        return out_up(r);
    if (request->disable_api_termination)
        group->standalone->disable_api_termination = request->disable_api_termination->value;
    else if (request->disable_api_stop)
        group->standalone->disable_api_stop = request->disable_api_stop->value;
    else
        group->standalone->instance_initiated_shutdown_behavior =
            request->instance_initiated_shutdown_behavior->value;
    return 0;
}

static int terminate(struct ec2_change *c, char *id)
{
    Ec2__TerminateInstancesResponse *response = c->response;
    Ec2__InstanceStateChange *change = VIEW(c->inventory, instance_state_change);
    bool is_terminated =
        kind_of(id) == KIND_INSTANCE && tombstone_find(c->inventory, id, c->a->now_ms);
    Fleet__Group *group = NULL;
    int r = is_terminated ? 0 : edit_group(c, id, &group);

    if (r != 0)
        return out_up(r);
    if (group && group->standalone->disable_api_termination)
        return change_refuse(c, "OperationNotPermitted",
                             "The instance '%s' may not be terminated. Modify its "
                             "'disableApiTermination' instance attribute and try again.",
                             id);
    change->instance_id = id;
    change->previous_state = instance_state_view(c->inventory, group);
    if (group)
        asg_mark_deleted(group);
    change->current_state = instance_state_view(c->inventory, group);
    APPEND(c->inventory, response, instances_set, change);
    return 0;
}

int change_terminate_instances(struct ec2_change *c, const void *message)
{
    const Ec2__TerminateInstancesRequest *request = message;
    int r = 0;

    for (size_t i = 0; i < request->n_instance_id && r == 0; i++)
        if (!text_in_array(request->instance_id[i], request->instance_id, i))
            r = terminate(c, request->instance_id[i]);
    return out_up(r);
}

int instances_store(struct ec2_change *c)
{
    int r = 0;

    for (size_t i = 0; i < c->n_groups && r == 0; i++)
        r = asg_store_standalone(c->a, c->groups[i]);
    return err_up(r);
}
