/* StartTask: starts tasks on the container instances that the user names, without the scheduler. */
#include <stdlib.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/api/ec2/interfaces/task_attachment.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/capacity_strategy.h"
#include "server/api/ecs/service/ebs.h"
#include "server/api/ecs/service/writers.h"
#include "server/api/ecs/task/apply.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/attributes.h"
#include "server/model/task/secret_file.h"

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

/* Such a worker would silently run the task without its log router's configuration. */
static bool lacks_firelens(const State__Worker *worker, const State__TaskDefinition *definition)
{
    const Ecs__ContainerDefinition *router =
        definition->spec ? firelens_router(definition->spec) : NULL;

    for (size_t i = 0; router && i < worker->n_attributes; i++)
        if (worker->attributes[i]->name &&
            strcmp(worker->attributes[i]->name, firelens_attribute(router)) == 0)
            return false;
    return router != NULL;
}

/* Such a worker would give the task an empty directory instead of the file system. */
static bool lacks_file_systems(const State__Worker *worker, const State__TaskDefinition *definition)
{
    struct efs_attributes needs;

    if (!definition->spec || attribute_find(worker, EFS_ANY_ATTRIBUTE))
        return false;
    efs_attributes_of(definition->spec, &needs);
    for (size_t i = 0; i < needs.count; i++)
        if (!attribute_find(worker, needs.names[i]))
            return true;
    return false;
}

/* Such a worker would set variables instead of mounting files. */
static bool lacks_secret_files(struct apply *a, const State__Worker *worker,
                               const State__TaskDefinition *definition)
{
    if (apply_is_before(a, LEVEL_SECRET_FILES) || !definition->spec ||
        attribute_find(worker, SECRET_FILES_ATTRIBUTE))
        return false;
    return apply_is_before(a, LEVEL_SECRET_FILE_PATHS)
               ? secret_prefix_is_used(definition->spec, SECRET_FILE_PREFIX)
               : secret_files_are_used(definition->spec);
}

/* Find the worker for `instance`. Set *out_refusal to ECS's failure reason if the task cannot start
 * there, or to NULL. */
static int resolve_instance(struct apply *a, const struct placing *placing, const char *instance,
                            uint64_t *out_worker_seq, const char **out_refusal)
{
    struct loaded *worker;
    int r = find_instance(a, placing->cluster_seq, instance, &worker);

    if (r < 0)
        return err_up(r);
    *out_refusal = NULL;
    if (r == TABLE_ABSENT || provider_is_fargate(worker->worker->capacity_provider))
        *out_refusal = "MISSING";
    else if (worker->worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE)
        *out_refusal = "INACTIVE";
    else if (!attaching_has_zone(placing->attaching, worker->worker->zone))
        *out_refusal = "LOCATION";
    else if (lacks_firelens(worker->worker, placing->definition) ||
             lacks_file_systems(worker->worker, placing->definition) ||
             lacks_secret_files(a, worker->worker, placing->definition))
        *out_refusal = "ATTRIBUTE";
    else
        *out_worker_seq = worker->seq;
    return 0;
}

static int add_placement_failure(struct apply *a, const State__Cluster *cluster,
                                 const char *instance, const char *reason)
{
    const State__Settings *settings;
    int r = apply_settings(a, &settings);
    char *arn;

    if (r < 0)
        return err_up(r);
    arn = arn_container_instance(settings, cluster->name, instance);
    apply_result_failure(a, arn, reason, NULL);
    free(arn);
    return 0;
}

static int start_on(struct apply *a, const State__Cluster *cluster, const struct placing *placing,
                    const char *instance, char *task_id)
{
    scope(text_free) char *id = NULL;
    Command__Placement placement = COMMAND__PLACEMENT__INIT;
    const char *refusal;
    int r;

    (void)arn_parse_member(instance, "container-instance", &id);
    placement.task_id = task_id;
    r = resolve_instance(a, placing, instance, &placement.worker_seq, &refusal);
    if (r == 0 && !refusal)
        r = place_task(a, placing, &placement, &refusal);
    if (r == 0 && refusal)
        r = add_placement_failure(a, cluster, id ? id : instance, refusal);
    return err_up(r);
}

static int start(struct apply *a, const State__Cluster *cluster,
                 const State__TaskDefinition *definition, const Command__StartTask *body)
{
    const Ecs__StartTaskRequest *request = body->request;
    bool has_group = request->group && *request->group;
    scope(text_free) char *group =
        has_group ? mem_string(request->group) : mem_format("family:%s", definition->family);
    scope(attaching_fini) struct attaching attaching = {0};
    struct placing placing = {
        .cluster_seq = cluster->seq,
        .definition = definition,
        .group = group,
        .started_by = request->started_by ? request->started_by : "",
        .overrides = request->overrides,
        .enable_execute_command = request->enable_execute_command,
        .attaching = &attaching,
    };
    scope(task_tags_fini) struct task_tags tags = {0};
    int r = placing_choose_tags(a, cluster, definition, REQUESTED_TAGS(request), &tags);

    if (r == 0)
        r = attaching_init(a, request->network_configuration, &attaching);
    placing.tags = tags.items;
    placing.tag_count = tags.count;
    if (r == 0)
        r = writers_check_standalone(a, &placing, body->n_task_ids);
    for (size_t i = 0; i < body->n_task_ids && r == 0; i++)
        r = start_on(a, cluster, &placing, request->container_instances[i], body->task_ids[i]);
    return out_up(r);
}

static int check(struct apply *a, const Command__StartTask *body)
{
    const Ecs__StartTaskRequest *request = body->request;

    if (!request)
        return invalid(a, "The request is missing.");
    if (request->n_container_instances != body->n_task_ids)
        return invalid(a, "There must be one task id for each container instance.");
    if (body->n_task_ids > LIMIT_RUN_TASK_COUNT)
        return invalid(a, "containerInstances cannot have more than 10 elements.");
    return 0;
}

int apply_start_task(struct apply *a, const void *message)
{
    const Command__StartTask *body = message;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = check(a, body);

    if (r == 0)
        r = find_cluster(a, body->request->cluster, &cluster);
    if (r == 0)
        r = find_definition(a, body->request->task_definition, &definition);
    if (r == 0)
        r = placing_override(a, body->request->overrides, definition);
    if (r == 0)
        r = network_check_definition(a, body->request->network_configuration, definition);
    if (r == 0)
        r = ebs_check_definition(a, NULL, definition);
    if (r == 0)
        r = start(a, cluster, definition, body);
    return out_up(r);
}
