#include "server/services/autoscaling/api/tables.h"

#include "server/base/text.h"

const struct record_table asg_table = {
    TABLE_SCALING_GROUP, &fleet__group__descriptor, .key = {"name"},
    .quota = {200, "Auto Scaling groups and EC2 instances", "LimitExceeded"}};
const struct record_table launch_configuration_table = {
    TABLE_LAUNCH_CONFIGURATION, &asg__launch_configuration__descriptor,
    .key = {"launch_configuration_name"}, .quota = {200, "launch configurations", "LimitExceeded"}};

static int find_any_group(struct txn *txn, const char *name, void *out)
{
    return table_get(txn, &asg_table, key_text(name), out);
}

static int find_group(struct txn *txn, const char *name, void *out)
{
    scope(asg_free) Fleet__Group *group = NULL;
    int r = find_any_group(txn, name, &group);

    if (r != 0 || group->standalone)
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *(Fleet__Group **)out = steal(group);
    return 0;
}

static int find_configuration(struct txn *txn, const char *name, void *out)
{
    return table_get(txn, &launch_configuration_table, key_text(name), out);
}

static int find_group_of_instance(struct txn *txn, const char *id, void *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &asg_table);
    const Fleet__Group *group;

    while (scan_next(&scan, &group)) {
        if (!group->standalone && asg_instance_named(group, id)) {
            *(Fleet__Group **)out = scan_take(&scan);
            return 0;
        }
    }
    return scan.error < 0 ? err_up(scan.error) : TABLE_ABSENT;
}

/* Terraform matches "not found". */
const struct api_resource asg_kind = {&asg_table, find_group, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                                      .not_found_text = "AutoScalingGroup name not found - {id}"};
const struct api_resource asg_any_kind = {
    &asg_table, find_any_group, COMMAND__ERROR_CODE__ERROR_VALIDATION,
    .not_found_text = "AutoScalingGroup name not found - {id}"};
const struct api_resource asg_of_instance_kind = {&asg_table, find_group_of_instance,
                                                  COMMAND__ERROR_CODE__ERROR_VALIDATION,
                                                  .not_found_text = "Instance Id not found - {id}"};
const struct api_resource launch_configuration_kind = {
    &launch_configuration_table, find_configuration, COMMAND__ERROR_CODE__ERROR_VALIDATION,
    .not_found_text = "Launch configuration name not found - {id}"};

Fleet__Instance *asg_instance_named(const Fleet__Group *group, const char *name)
{
    for (size_t i = group->n_instances; i-- > 0;)
        if (text_equals(name, group->instances[i]->name))
            return group->instances[i];
    return NULL;
}

const Fleet__Instance *asg_first_in_service(const Fleet__Group *group)
{
    for (size_t i = 0; i < group->n_instances; i++)
        if (!group->instances[i]->terminating_ms)
            return group->instances[i];
    return NULL;
}

size_t asg_size(const Fleet__Group *group)
{
    size_t count = 0;

    for (size_t i = 0; i < group->n_instances; i++)
        count += !group->instances[i]->terminating_ms;
    return count;
}

bool asg_is_suspended(const Fleet__Group *group, const char *process)
{
    return text_in_array(process, group->suspended, group->n_suspended);
}

void asg_mark_deleted(Fleet__Group *group)
{
    group->is_deleted = true;
    group->spec->min_size = group->spec->max_size = group->spec->desired_capacity = 0;
}

bool asg_deletion_is_complete(const Fleet__Group *group, uint64_t now_ms)
{
    return group->is_deleted && group->n_instances == 0 && now_ms >= group->launch_deadline_ms;
}

int asg_instance_status(struct txn *txn, const Fleet__Group *group, const Fleet__Instance *instance,
                        struct instance_status *out)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, instance->worker_seq, &worker);

    *out = (struct instance_status){0};
    if (r == 0)
        r = table_worker_usage(txn, instance->worker_seq, &usage);
    if (r != 0) /* A deregistered worker's record expires. */
        return r < 0 ? err_up(r) : 0;
    out->has_moved = !text_equals(worker->capacity_provider, group->name);
    out->is_registered = !out->has_moved && worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE;
    out->is_healthy = out->is_registered && usage->connected;
    out->has_tasks = usage->running_tasks + usage->pending_tasks > 0;
    out->silent_ms = worker->silent_ms;
    return 0;
}
