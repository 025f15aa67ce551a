/* ChangeScalingGroup: finds the subject of a request, passes it to its handler, and stores it. */
#include "server/services/autoscaling/api/apply.h"

#include "server/api/ec2/apply/change.h"
#include "server/api/ecs/apply_shared.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "server/api/state/quota.h"
#include "server/base/text.h"
#include "server/model/task/provider.h"
#include "server/services/autoscaling/api/api.h"

int asg_new_arn(struct apply *a, const char *type, const char *name, char **out)
{
    scope(text_free) char *id = apply_uuid(a, 0, 0);
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0)
        *out = mem_format("arn:aws:autoscaling:%s:%s:%s:%s:%sName/%s", settings->region,
                          settings->account, type, id, type, name);
    return err_up(r);
}

static int check_new(struct apply *a, const struct record_table *table, const char *name)
{
    int r = table_has(a->txn, table, key_text(name));

    if (r == 0)
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS, "%s by this name already exists - %s",
            table == &asg_table ? "AutoScalingGroup" : "Launch Configuration", name);
    return out_up(r < 0 ? r : quota_check(a, table));
}

/* ---- launch configurations */

static int create_configuration(struct apply *a, const ProtobufCMessage *request)
{
    scope(message_free) ProtobufCMessage *copy =
        message_copy_as(&asg__launch_configuration__descriptor, request);
    Asg__LaunchConfiguration *record = (Asg__LaunchConfiguration *)copy;
    int r = check_new(a, &launch_configuration_table, record->launch_configuration_name);

    if (r == 0)
        r = asg_new_arn(a, "launchConfiguration", record->launch_configuration_name,
                        &record->launch_configuration_arn);
    SET_TIME(record, created_time, a->now_ms);
    return out_up(r != 0 ? r : table_put(a->txn, &launch_configuration_table, record));
}

static int delete_configuration(struct apply *a, const char *name)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &asg_table);
    scope(message_free) ProtobufCMessage *record = NULL;
    const Fleet__Group *group;
    int r = apply_find(a, &launch_configuration_kind, name, &record);

    if (r != 0)
        return out_up(r);
    while (scan_next(&scan, &group))
        if (text_equals(group->spec->launch_configuration_name, name))
            return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
                                "Cannot delete launch configuration %s because it is attached to "
                                "AutoScalingGroup %s",
                                name, group->name);
    return err_up(scan.error < 0 ? scan.error
                                 : table_del(a->txn, &launch_configuration_table, record));
}

/* ---- processes and metrics */

void asg_set_member(char ***items, size_t *count, const char *text, bool is_member)
{
    size_t at = 0;

    while (at < *count && !text_equals((*items)[at], text))
        at++;
    if (at == *count && is_member) {
        *items = mem_resize(*items, ++*count, sizeof **items);
        (*items)[at] = mem_string(text);
    } else if (at < *count && !is_member) {
        free((*items)[at]);
        (*items)[at] = (*items)[--*count];
    }
}

/* Return whether the request's list has this name. An empty list means all names. */
static bool is_listed(const ProtobufCMessage *request, const char *list, const char *name)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, list);
    size_t count = message_const_member(request, size_t, field->quantifier_offset);

    return count == 0 ||
           text_in_array(name, message_const_member(request, char **, field->offset), count);
}

static int set_processes(struct apply *a, Fleet__Group *group, const void *message)
{
    const ProtobufCMessage *request = message;

    (void)a;
    for (const char *const *name = asg_processes; *name; name++)
        if (is_listed(request, "scaling_processes", *name))
            asg_set_member(&group->suspended, &group->n_suspended, *name,
                           request->descriptor == &asg__suspend_processes_request__descriptor);
    return 0;
}

static int set_metrics(struct apply *a, Fleet__Group *group, const void *message)
{
    const ProtobufCMessage *request = message;

    (void)a;
    for (const char *const *name = asg_metrics; *name; name++)
        if (is_listed(request, "metrics", *name))
            asg_set_member(&group->metrics, &group->n_metrics, *name,
                           request->descriptor ==
                               &asg__enable_metrics_collection_request__descriptor);
    return 0;
}

/* ---- the command */

#define CASE(NAME) COMMAND__CHANGE_SCALING_GROUP__REQUEST_##NAME

static asg_change *const changes[] = {
    [CASE(STEP)] = asg_step,
    [CASE(CREATE_AUTO_SCALING_GROUP)] = asg_create,
    [CASE(UPDATE_AUTO_SCALING_GROUP)] = asg_update,
    [CASE(DELETE_AUTO_SCALING_GROUP)] = asg_delete,
    [CASE(SET_DESIRED_CAPACITY)] = asg_set_desired,
    [CASE(SUSPEND_PROCESSES)] = set_processes,
    [CASE(RESUME_PROCESSES)] = set_processes,
    [CASE(ENABLE_METRICS_COLLECTION)] = set_metrics,
    [CASE(DISABLE_METRICS_COLLECTION)] = set_metrics,
    [CASE(CREATE_OR_UPDATE_TAGS)] = asg_put_tags,
    [CASE(DELETE_TAGS)] = asg_delete_tags,
    [CASE(SET_INSTANCE_PROTECTION)] = asg_protect,
    [CASE(TERMINATE_INSTANCE_IN_AUTO_SCALING_GROUP)] = asg_terminate_requested,
    [CASE(ATTACH_LOAD_BALANCER_TARGET_GROUPS)] = asg_attach,
    [CASE(DETACH_LOAD_BALANCER_TARGET_GROUPS)] = asg_detach,
};

/* The caller frees *out, even after a refusal. */
static int find_subject(struct apply *a, const Command__ChangeScalingGroup *body,
                        const ProtobufCMessage *request, Fleet__Group **out)
{
    const char *name = access_text_in(request, "auto_scaling_group_name");

    if (body->request_case == CASE(CREATE_AUTO_SCALING_GROUP)) {
        *out = (Fleet__Group *)message_new(&fleet__group__descriptor);
        return out_up(check_new(a, &asg_table, name));
    }
    if (body->request_case == CASE(TERMINATE_INSTANCE_IN_AUTO_SCALING_GROUP))
        return out_up(
            apply_find(a, &asg_of_instance_kind, field_text(request, "instance_id"), out));
    if (body->request_case == CASE(STEP))
        return out_up(apply_find(a, &asg_any_kind, body->step->group, out));
    if (body->request_case == CASE(CREATE_OR_UPDATE_TAGS))
        name = body->create_or_update_tags->tags[0]->resource_id;
    else if (body->request_case == CASE(DELETE_TAGS))
        name = body->delete_tags->tags[0]->resource_id;
    return out_up(apply_find(a, &asg_kind, name, out));
}

static int mark_provider(struct txn *txn, const char *pool)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &capacity_provider_table);
    State__CapacityProvider *provider;

    while (scan_next(&scan, &provider)) {
        if (provider->active && text_equals(provider_pool(provider->spec), pool)) {
            provider->had_group = true;
            return err_up(table_put(txn, &capacity_provider_table, provider));
        }
    }
    return err_up(scan.error);
}

/* A cluster that groups created is deleted with the last of them. */
static int remove_group(struct apply *a, const Fleet__Group *group)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &asg_table);
    const Fleet__Group *other;
    int r = table_del(a->txn, &asg_table, group);

    if (r == 0)
        r = mark_provider(a->txn, group->name);
    if (r == 0 && group->standalone)
        r = instance_remove(a, group->name, group->failure);
    if (r < 0)
        return err_up(r);
    while (scan_next(&scan, &other))
        if (text_equals(other->launch->cluster, group->launch->cluster))
            return 0;
    return err_up(scan.error < 0 ? scan.error : cluster_delete_implicit(a, group->launch->cluster));
}

int asg_store(struct apply *a, Fleet__Group *group)
{
    if (asg_deletion_is_complete(group, a->now_ms))
        return err_up(remove_group(a, group));
    group->revision = a->index;
    return err_up(table_put(a->txn, &asg_table, group));
}

int apply_change_scaling_group(struct apply *a, const void *message)
{
    const Command__ChangeScalingGroup *body = message;
    const ProtobufCMessage *request =
        (const ProtobufCMessage *)body->step; /* They share a union. */
    scope(asg_free) Fleet__Group *group = NULL;
    asg_change *change = changes[body->request_case];
    int r;

    if (body->request_case == CASE(_NOT_SET))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command has no request.");
    /* The handlers assume a well-formed request, whatever is in the log. */
    if (change != asg_step && validate_request(request, &a->result->problem) != 0)
        return APPLY_REFUSED;
    if (body->request_case == CASE(CREATE_LAUNCH_CONFIGURATION))
        return out_up(create_configuration(a, request));
    if (body->request_case == CASE(DELETE_LAUNCH_CONFIGURATION))
        return out_up(delete_configuration(a, field_text(request, "launch_configuration_name")));
    r = find_subject(a, body, request, &group);
    if (r == 0 && group->is_deleted && change != asg_step && change != asg_delete)
        return asg_refuse(a, "AutoScalingGroup %s is pending delete.", group->name);
    if (r == 0)
        r = change(a, group, request);
    return out_up(r != 0 ? r : asg_store(a, group));
}
