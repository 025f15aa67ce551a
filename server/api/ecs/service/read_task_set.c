/* ECS CreateTaskSet, UpdateTaskSet, DeleteTaskSet, UpdateServicePrimaryTaskSet, DescribeTaskSets.
 */
#include <stdlib.h>
#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/service/service.h"
#include "server/api/render.h"
#include "server/model/arn/arn.h"

/* ---- one task set */

static const char *status_of(const State__Service *service, const State__Deployment *record)
{
    if (record->draining || service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return "DRAINING";
    return record->seq == service->primary_deployment_seq ? "PRIMARY" : "ACTIVE";
}

static void add_counts(Ecs__TaskSet *set, const State__Service *service,
                       const State__Deployment *record, uint64_t now_ms)
{
    uint32_t desired = task_set_desired(service->desired_count, record->scale_permyriad);
    bool steady = task_set_is_stable(service, record, desired);

    SET(set, computed_desired_count, as_count(desired));
    SET(set, running_count, as_count(deployment_running_count(service, record, desired)));
    SET(set, pending_count, as_count(record->pending_count));
    SET(set, stability_status,
        steady ? ECS__STABILITY_STATUS__VALUE__STEADY_STATE
               : ECS__STABILITY_STATUS__VALUE__STABILIZING);
    SET(set, stability_status_at, (int64_t)now_ms);
    set->scale = mem_new(Ecs__Scale);
    ecs__scale__init(set->scale);
    SET(set->scale, value,
        record->scale_percent > 0 ? record->scale_percent : record->scale_permyriad / 100.0);
    SET(set->scale, unit, ECS__SCALE_UNIT__VALUE__PERCENT);
}

/* Move members out of `request` into the task set. */
static void add_request(Ecs__TaskSet *set, Ecs__CreateTaskSetRequest *request, bool tags)
{
    set->external_id = steal(request->external_id);
    set->platform_version = steal(request->platform_version);
    set->network_configuration = steal(request->network_configuration);
    MOVE_LIST(set, load_balancers, request, load_balancers);
    if (tags)
        MOVE_LIST(set, tags, request, tags);
}

static Ecs__TaskSet *named_set_new(const struct render *render, const char *cluster_name,
                                   const State__Service *service, const char *id,
                                   const char *status)
{
    const State__Settings *settings = render->settings;
    Ecs__TaskSet *set = mem_new(Ecs__TaskSet);

    ecs__task_set__init(set);
    set->id = mem_string(id);
    set->task_set_arn = arn_task_set(settings, cluster_name, service->name, id);
    set->service_arn = arn_service(settings, cluster_name, service->name);
    set->cluster_arn = arn_cluster(settings, cluster_name);
    set->status = mem_string(status);
    return set;
}

static Ecs__TaskSet *set_new(const struct render *render, const char *cluster_name,
                             const State__Service *service, const State__Deployment *record)
{
    Ecs__TaskSet *set =
        named_set_new(render, cluster_name, service, record->id, status_of(service, record));

    set->task_definition = arn_task_definition(render->settings, record->family, record->revision);
    SET(set, launch_type, ECS__LAUNCH_TYPE__VALUE__EC2);
    SET_TIME(set, created_at, record->created_ms);
    SET_TIME(set, updated_at, record->updated_ms);
    add_counts(set, service, record, render->now_ms);
    return set;
}

int render_task_set(struct render *render, const char *cluster_name, const State__Service *service,
                    const State__Deployment *record, bool tags, Ecs__TaskSet **out)
{
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    int r = table_service_revision(render->txn, service->seq, record->seq, &revision);

    if (r < 0)
        return err_up(r);
    *out = set_new(render, cluster_name, service, record);
    if (revision && revision->task_set)
        add_request(*out, revision->task_set, tags);
    if (!service_is_code_deploy(service->spec))
        return 0;
    return err_up(render_code_deploy_set(render, service, record, revision, *out));
}

/* ---- the task sets of a service */

struct sets {
    struct render *render;
    const char *cluster_name;
    const State__Service *service;
    const char *id; /* The only task set to add, or NULL for all. */
    bool tags;
    Ecs__TaskSet **task_sets;
    size_t n_task_sets;
};

static int add_set(void *context, const State__Deployment *record)
{
    struct sets *sets = context;
    Ecs__TaskSet *set;
    int r;

    if (sets->id && strcmp(sets->id, record->id) != 0)
        return WALK_CONTINUE;
    r = render_task_set(sets->render, sets->cluster_name, sets->service, record, sets->tags, &set);
    if (r < 0)
        return err_up(r);
    ADD(sets, task_sets, set);
    return sets->id ? WALK_STOP : WALK_CONTINUE;
}

/* ---- write operations: respond with the task set's current state */

static int set_of_result(struct render *render, Ecs__TaskSet **out)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    struct sets sets = {.render = render, .id = render->result->name, .tags = true};
    int r = table_service(render->txn, render->result->seq, &service);

    if (r == 0)
        r = table_cluster(render->txn, service->cluster_seq, &cluster);
    if (r != 0)
        return r < 0 ? err_up(r) : render_gone(render);
    sets.service = service;
    sets.cluster_name = cluster->name;
    r = table_deployments(render->txn, service->seq, add_set, &sets);
    if (r < 0)
        return err_up(r);
    /* A deleted set without tasks ends at once, which may be before a follower responds. */
    *out = sets.n_task_sets > 0
               ? sets.task_sets[0]
               : named_set_new(render, cluster->name, service, sets.id, "DRAINING");
    free(sets.task_sets);
    return 0;
}

int render_create_task_set(struct render *render)
{
    Ecs__CreateTaskSetResponse *response = render->response;

    return set_of_result(render, &response->task_set);
}

int render_update_task_set(struct render *render)
{
    Ecs__UpdateTaskSetResponse *response = render->response;

    return set_of_result(render, &response->task_set);
}

int render_delete_task_set(struct render *render)
{
    Ecs__DeleteTaskSetResponse *response = render->response;

    return set_of_result(render, &response->task_set);
}

int render_update_service_primary_task_set(struct render *render)
{
    Ecs__UpdateServicePrimaryTaskSetResponse *response = render->response;

    return set_of_result(render, &response->task_set);
}

/* ---- ECS DescribeTaskSets */

static int find_service(struct render *render, uint64_t cluster_seq, const char *name_or_arn,
                        State__Service **out)
{
    char *name = NULL;
    int r;

    if (arn_parse_member(name_or_arn, "service", &name) == ARN_MALFORMED)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid service: '%s'.", name_or_arn);
    r = table_service_by_name(render->txn, cluster_seq, name, out);
    free(name);
    if (r == TABLE_ABSENT)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND,
                             "Service not found.");
    if (r < 0)
        return err_up(r);
    if ((*out)->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE,
                             "Service was not ACTIVE.");
    return 0;
}

static int describe_named(struct sets *sets, const char *name_or_arn)
{
    Ecs__DescribeTaskSetsResponse *response = sets->render->response;
    size_t before = sets->n_task_sets;
    char *id = NULL;
    int r;

    if (arn_parse_task_set(name_or_arn, &id) == ARN_MALFORMED)
        return render_refuse(sets->render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid task set: '%s'.", name_or_arn);
    sets->id = id;
    r = table_deployments(sets->render->txn, sets->service->seq, add_set, sets);
    if (r == 0 && sets->n_task_sets == before)
        ADD(response, failures,
            render_failure(
                arn_task_set(sets->render->settings, sets->cluster_name, sets->service->name, id),
                "MISSING"));
    free(id);
    return err_up(r);
}

static bool includes_tags(const Ecs__DescribeTaskSetsRequest *request)
{
    for (size_t i = 0; i < request->n_include; i++)
        if (request->include[i] == ECS__TASK_SET_FIELD__VALUE__TAGS)
            return true;
    return false;
}

int render_describe_task_sets(struct render *render)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(service_record_free) State__Service *service = NULL;
    const Ecs__DescribeTaskSetsRequest *request = render->request;
    Ecs__DescribeTaskSetsResponse *response = render->response;
    struct sets sets = {.render = render, .tags = includes_tags(request)};
    int r = render_cluster(render, request->cluster, &cluster);

    if (r == 0)
        r = find_service(render, cluster->seq, request->service, &service);
    if (r != 0)
        return render_up(r);
    sets.cluster_name = cluster->name;
    sets.service = service;
    if (!service_is_external(service->spec) && !service_is_code_deploy(service->spec))
        return 0;
    for (size_t i = 0; r == 0 && i < request->n_task_sets; i++)
        r = describe_named(&sets, request->task_sets[i]);
    if (r == 0 && request->n_task_sets == 0)
        r = table_deployments(render->txn, service->seq, add_set, &sets);
    MOVE_LIST(response, task_sets, &sets, task_sets);
    return render_up(r);
}
