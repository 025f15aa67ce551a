/* Describes instances, their attributes and their types. */
#include "server/api/ec2/api.h"
#include "server/api/ec2/instances/instance.h"
#include "server/api/text.h"
#include "server/model/task/attributes.h"
#include "server/services/autoscaling/api/tables.h"
#include "storage/record.h"

int instance_group_read(struct inventory *inventory, struct txn *txn, const char *id,
                        Fleet__Group **out)
{
    ProtobufCAllocator memory = arena_allocator(&inventory->arena);
    const struct key key = key_text(id);
    int r = key.len > 0 ? record_get_in(&memory, txn, asg_table.id, &key, asg_table.type, out)
                        : TABLE_ABSENT;

    if (r != 0 || !(*out)->standalone)
        *out = NULL;
    return r < 0 ? err_up(r) : 0;
}

int instance_worker(struct txn *txn, const char *id, State__Worker **out)
{
    scope(asg_free) Fleet__Group *group = NULL;
    int r = table_get(txn, &asg_table, key_text(id), &group);
    const Fleet__Instance *member = group && group->standalone ? asg_first_in_service(group) : NULL;
    struct instance_status status = {0};

    if (member)
        r = asg_instance_status(txn, group, member, &status);
    if (!status.is_registered)
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    return table_worker(txn, member->worker_seq, out);
}

/* ---- instances */

static Ec2__InstanceState *state_of(struct inventory *inventory, int32_t code, const char *name)
{
    Ec2__InstanceState *state = VIEW(inventory, instance_state);

    SET(state, code, code);
    state->name = UNCONST(name);
    return state;
}

Ec2__InstanceState *instance_state_view(struct inventory *inventory, const Fleet__Group *group)
{
    if (!group)
        return state_of(inventory, 48, "terminated");
    if (group->is_deleted)
        return state_of(inventory, 32, "shutting-down");
    return asg_size(group) > 0 ? state_of(inventory, 16, "running")
                               : state_of(inventory, 0, "pending");
}

static void show_reason(struct inventory *inventory, const char *reason, Ec2__Instance *view)
{
    if (!*reason)
        return;
    view->state_reason = VIEW(inventory, state_reason);
    view->state_reason->message = UNCONST(reason);
}

static void show_settings(struct inventory *inventory, const Ec2__RequestLaunchTemplateData *data,
                          Ec2__Instance *view)
{
    const Ec2__InstanceProfileSpecification *profile = data->iam_instance_profile;

    view->image_id = data->image_id;
    view->instance_type = data->instance_type;
    view->key_name = data->key_name;
    view->metadata_options = data->metadata_options;
    view->monitoring = state_view(
        inventory, data->monitoring && data->monitoring->enabled ? "enabled" : "disabled");
    SET(view, ebs_optimized, data->ebs_optimized);
    if (!profile || !(is_given(profile->arn) || is_given(profile->name)))
        return;
    view->iam_instance_profile = VIEW(inventory, instance_profile_specification);
    view->iam_instance_profile->arn =
        is_given(profile->arn) ? profile->arn
                               : inventory_text(inventory, "arn:aws:iam::%s:instance-profile/%s",
                                                inventory->settings->account, profile->name);
}

static void show_network(struct inventory *inventory, const Vpc__Resource *instance,
                         const Ec2__RequestInterface *interface, Ec2__Instance *view)
{
    view->vpc_id = instance->vpc_id;
    view->subnet_id = instance->subnet_id;
    view->placement = VIEW(inventory, placement);
    view->placement->availability_zone = instance->zone;
    view->placement->tenancy = UNCONST("default");
    SET(view, source_dest_check, true);
    for (size_t i = 0; i < interface->n_security_group_id; i++) {
        const Vpc__Resource *record = inventory_find(inventory, interface->security_group_id[i]);
        Ec2__InterfaceGroup *group = VIEW(inventory, interface_group);

        group->group_id = interface->security_group_id[i];
        group->group_name = record ? record->name : NULL;
        APPEND(inventory, view, group_set, group);
    }
}

static int show_worker(struct inventory *inventory, struct txn *txn, const Fleet__Group *group,
                       Ec2__Instance *view)
{
    const Fleet__Instance *member = asg_first_in_service(group);
    scope(worker_record_free) State__Worker *worker = NULL;
    struct instance_status status;
    int r;

    if (!member)
        return 0;
    r = asg_instance_status(txn, group, member, &status);
    if (!status.is_healthy)
        show_reason(inventory, "Its worker is lost or deregistered.", view);
    if (status.is_registered)
        r = table_worker(txn, member->worker_seq, &worker);
    if (!worker)
        return err_up(r);
    if (status.is_healthy && !attribute_find(worker, SECURITY_GROUPS_ATTRIBUTE))
        show_reason(inventory,
                    "Its worker cannot filter traffic, so its security groups are not enforced.",
                    view);
    view->placement->availability_zone = member->zone;
    view->private_ip_address = inventory_text(inventory, "%s", worker->address);
    if (group->standalone->network_interface[0]->associate_public_ip_address)
        view->ip_address = view->private_ip_address;
    return 0;
}

int reservation_view(struct inventory *inventory, struct txn *txn, const Vpc__Resource *instance,
                     Fleet__Group *group, Ec2__RunInstancesResponse *out)
{
    Ec2__Instance *view = VIEW(inventory, instance);
    int r = group ? 0 : instance_group_read(inventory, txn, instance->id, &group);

    out->reservation_id = inventory_text(inventory, "r%s", strchr(instance->id, '-'));
    out->owner_id = inventory->settings->account;
    APPEND(inventory, out, instances_set, view);
    view->instance_id = instance->id;
    view->instance_state = instance_state_view(inventory, group);
    show_reason(inventory, group ? group->failure : instance->description, view);
    if (!group)
        return err_up(r);
    SET_TIME(view, launch_time, instance->created_ms);
    SHOW_TAGS(view, instance);
    show_settings(inventory, group->standalone, view);
    show_network(inventory, instance, group->standalone->network_interface[0], view);
    return err_up(show_worker(inventory, txn, group, view));
}

/* ---- attributes */

static Ec2__Switch *switch_new(bool value)
{
    Ec2__Switch *view = (Ec2__Switch *)message_new(&ec2__switch__descriptor);

    SET(view, value, value);
    return view;
}

static Ec2__AttributeValue *value_new(const char *value)
{
    Ec2__AttributeValue *view =
        (Ec2__AttributeValue *)message_new(&ec2__attribute_value__descriptor);

    view->value = mem_string(value);
    return view;
}

int render_describe_instance_attribute(struct render *render)
{
    const Ec2__DescribeInstanceAttributeRequest *request = render->request;
    Ec2__DescribeInstanceAttributeResponse *response = render->response;
    scope(asg_free) Fleet__Group *group = NULL;
    int r = table_get(render->txn, &asg_table, key_text(request->instance_id), &group);
    const Ec2__RequestLaunchTemplateData *data = group ? group->standalone : NULL;
    struct check check = {0};

    if (r < 0)
        return err_up(r);
    response->instance_id = mem_string(request->instance_id);
    if (!data)
        check_not_found(&check, KIND_INSTANCE, request->instance_id);
    else if (same(request->attribute, "userData"))
        response->user_data = value_new(data->user_data);
    else if (same(request->attribute, "disableApiTermination"))
        response->disable_api_termination = switch_new(data->disable_api_termination);
    else if (same(request->attribute, "disableApiStop"))
        response->disable_api_stop = switch_new(data->disable_api_stop);
    else if (same(request->attribute, "instanceInitiatedShutdownBehavior"))
        response->instance_initiated_shutdown_behavior =
            value_new(text_or(data->instance_initiated_shutdown_behavior, "stop"));
    else
        check_parameter(&check, "The attribute '" QUOTED "' is not supported.", request->attribute);
    return ec2_finish_read(render, &check);
}

/* ---- types. Only the capacity command knows what a name stands for. */

int render_describe_instance_types(struct render *render)
{
    const Ec2__DescribeInstanceTypesRequest *request = render->request;
    Ec2__DescribeInstanceTypesResponse *response = render->response;
    Ec2__InstanceTypeInfo view = EC2__INSTANCE_TYPE_INFO__INIT;
    Ec2__NoDetails none = EC2__NO_DETAILS__INIT;

    view.processor_info = view.v_cpu_info = view.memory_info = &none;
    view.ebs_info = view.network_info = view.placement_group_info = &none;
    for (size_t i = 0; i < request->n_instance_type; i++) {
        view.instance_type = request->instance_type[i];
        ADD(response, instance_type_set, (Ec2__InstanceTypeInfo *)message_copy(&view.base));
    }
    return ec2_finish_read(render, &(struct check){0});
}
