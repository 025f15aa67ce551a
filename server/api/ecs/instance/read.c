#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/api.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/model/arn/arn.h"
#include "server/model/task/attributes.h"
#include "server/model/task/provider.h"
#include "server/model/task/quantity.h"

const char *render_worker_status(State__WorkerStatus status)
{
    switch (status) {
    case STATE__WORKER_STATUS__WORKER_DRAINING:
        return "DRAINING";
    case STATE__WORKER_STATUS__WORKER_INACTIVE:
        return "INACTIVE";
    default:
        return "ACTIVE";
    }
}

/* ---- resources. ECS sets all numeric members, whatever the type. */

static Ecs__Resource *resource_new(const char *name, const char *type, int32_t value)
{
    Ecs__Resource *resource = mem_new(Ecs__Resource);

    ecs__resource__init(resource);
    resource->name = mem_string(name);
    resource->type = mem_string(type);
    SET(resource, double_value, 0);
    SET(resource, long_value, 0);
    SET(resource, integer_value, value);
    return resource;
}

/* Create the resource that lists the host ports in use. */
static Ecs__Resource *ports_new(const char *name, const State__WorkerUsage *usage, bool udp)
{
    Ecs__Resource *resource = resource_new(name, "STRINGSET", 0);

    for (size_t i = 0; usage && i < usage->n_ports; i++) {
        if (usage->ports[i]->udp == udp)
            ADD(resource, string_set_value, mem_format("%u", usage->ports[i]->number));
    }
    return resource;
}

static uint32_t remaining_count(uint32_t total, uint32_t taken)
{
    return taken < total ? total - taken : 0;
}

/* Add the registered and remaining counts of countable resources such as GPUs. ECS does not show
 * network interfaces. */
static void add_quantities(Ecs__ContainerInstance *instance, const State__Worker *worker,
                           const State__WorkerUsage *usage)
{
    for (size_t i = 0; i < worker->n_resources; i++) {
        const State__Quantity *total = worker->resources[i];
        uint32_t used = quantity_of(usage->resources, usage->n_resources, total->name);

        if (strcmp(total->name, QUANTITY_ENI) == 0)
            continue;
        ADD(instance, registered_resources,
            resource_new(total->name, "INTEGER", as_count(total->count)));
        ADD(instance, remaining_resources,
            resource_new(total->name, "INTEGER", as_count(remaining_count(total->count, used))));
    }
}

static void add_resources(Ecs__ContainerInstance *instance, const State__Worker *worker,
                          const State__WorkerUsage *usage)
{
    ADD(instance, registered_resources, resource_new("CPU", "INTEGER", as_count(worker->cpu)));
    ADD(instance, registered_resources,
        resource_new("MEMORY", "INTEGER", as_count(worker->memory)));
    ADD(instance, registered_resources, ports_new("PORTS", NULL, false));
    ADD(instance, registered_resources, ports_new("PORTS_UDP", NULL, true));

    ADD(instance, remaining_resources,
        resource_new("CPU", "INTEGER", as_count(remaining_count(worker->cpu, usage->cpu))));
    ADD(instance, remaining_resources,
        resource_new("MEMORY", "INTEGER",
                     as_count(remaining_count(worker->memory, usage->memory))));
    ADD(instance, remaining_resources, ports_new("PORTS", usage, false));
    ADD(instance, remaining_resources, ports_new("PORTS_UDP", usage, true));
    add_quantities(instance, worker, usage);
}

/* ---- other members */

static void add_attributes(Ecs__ContainerInstance *instance, const State__Worker *worker)
{
    size_t count;
    struct query_attribute *attributes = attributes_of(worker, &count);

    for (size_t i = 0; i < count; i++) {
        Ecs__Attribute *attribute = mem_new(Ecs__Attribute);

        ecs__attribute__init(attribute);
        attribute->name = mem_string(attributes[i].name);
        attribute->value = mem_string(attributes[i].value);
        ADD(instance, attributes, attribute);
    }
    free(attributes);
}

static Ecs__VersionInfo *version_info_new(const char *version)
{
    Ecs__VersionInfo *info = mem_new(Ecs__VersionInfo);

    ecs__version_info__init(info);
    info->agent_version = version[0] ? mem_string(version) : NULL;
    return info;
}

static Ecs__ContainerInstance *instance_message(struct render *render, const char *cluster_name,
                                                State__Worker *worker,
                                                const State__WorkerUsage *usage)
{
    Ecs__ContainerInstance *instance = mem_new(Ecs__ContainerInstance);

    ecs__container_instance__init(instance);
    instance->container_instance_arn =
        arn_container_instance(render->settings, cluster_name, worker->id);
    instance->ec2_instance_id = mem_string(worker->name);
    instance->status = mem_string(render_worker_status(worker->status));
    instance->version_info = version_info_new(worker->version);
    SET(instance, version, (int64_t)usage->changed_index);
    SET(instance, agent_connected, usage->connected);
    SET(instance, running_tasks_count, as_count(usage->running_tasks));
    SET(instance, pending_tasks_count, as_count(usage->pending_tasks));
    SET_TIME(instance, registered_at, worker->registered_ms);
    add_resources(instance, worker, usage);
    add_attributes(instance, worker);
    MOVE_LIST(instance, tags, worker, tags);
    return instance;
}

/* ---- ECS DescribeContainerInstances */

/* Set the capacity provider: the cluster's provider that uses this worker's pool, if any. */
static int set_provider(struct render *render, const State__Cluster *cluster,
                        const State__Worker *worker, Ecs__ContainerInstance *instance)
{
    for (size_t i = 0; *worker->capacity_provider && i < cluster->n_capacity_providers; i++) {
        char *pool = NULL;
        int r = table_provider_pool(render->txn, cluster->capacity_providers[i], &pool);

        if (r < 0)
            return err_up(r);
        if (pool && strcmp(pool, worker->capacity_provider) == 0 &&
            !instance->capacity_provider_name)
            instance->capacity_provider_name = mem_string(cluster->capacity_providers[i]);
        free(pool);
    }
    return 0;
}

int render_instance_as(struct render *render, const State__Cluster *cluster, State__Worker *worker,
                       const State__WorkerUsage *usage, Ecs__ContainerInstance **out)
{
    Ecs__ContainerInstance *instance = instance_message(render, cluster->name, worker, usage);
    int r = set_provider(render, cluster, worker, instance);

    if (r < 0)
        ecs__container_instance__free_unpacked(instance, NULL);
    else
        *out = instance;
    return err_up(r);
}

/* Render the instance with this id if it is in this cluster; otherwise *out stays NULL. Fargate
 * machines are not container instances, and are included only with `all`. */
static int instance_by_id(struct render *render, const State__Cluster *cluster, const char *id,
                          bool all, Ecs__ContainerInstance **out)
{
    State__WorkerUsage none = STATE__WORKER_USAGE__INIT;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t seq = 0;
    int r = TABLE_ABSENT;

    if (id_is_valid(id))
        r = table_worker_seq(render->txn, id, &seq);
    if (r == 0)
        r = table_worker(render->txn, seq, &worker);
    if (r == 0 && worker->cluster_seq == cluster->seq &&
        (all || !provider_is_fargate(worker->capacity_provider))) {
        r = table_worker_usage(render->txn, seq, &usage);
        if (r >= 0)
            r = render_instance_as(render, cluster, worker, usage ? usage : &none, out);
    }
    return r < 0 ? err_up(r) : 0;
}

static int describe_instance(struct render *render, const State__Cluster *cluster,
                             const char *id_or_arn,
                             Ecs__DescribeContainerInstancesResponse *response)
{
    Ecs__ContainerInstance *instance = NULL;
    char *id = NULL;
    int r;

    if (arn_parse_member(id_or_arn, "container-instance", &id) == ARN_MALFORMED)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid container instance: '%s'.", id_or_arn);
    r = instance_by_id(render, cluster, id, false, &instance);
    if (instance)
        ADD(response, container_instances, instance);
    else if (r == 0)
        ADD(response, failures,
            render_failure(arn_container_instance(render->settings, cluster->name, id), "MISSING"));
    free(id);
    return err_up(r);
}

static bool includes(const Ecs__DescribeContainerInstancesRequest *request,
                     Ecs__ContainerInstanceField__Value field)
{
    for (size_t i = 0; i < request->n_include; i++)
        if (request->include[i] == field)
            return true;
    return false;
}

static void hide_tags(Ecs__ContainerInstance *instance)
{
    while (instance->n_tags > 0)
        ecs__tag__free_unpacked(instance->tags[--instance->n_tags], NULL);
}

static Ecs__InstanceHealthCheckState__Value health_of(const State__Worker *worker,
                                                      const State__WorkerUsage *usage)
{
    if (worker->health_ms == 0 || !usage->connected)
        return ECS__INSTANCE_HEALTH_CHECK_STATE__VALUE__INSUFFICIENT_DATA;
    return *worker->impairment ? ECS__INSTANCE_HEALTH_CHECK_STATE__VALUE__IMPAIRED
                               : ECS__INSTANCE_HEALTH_CHECK_STATE__VALUE__OK;
}

static Ecs__ContainerInstanceHealthStatus *health_new(const State__Worker *worker,
                                                      const State__WorkerUsage *usage)
{
    uint64_t since_ms = usage->connected ? worker->health_ms : worker->silent_ms;
    Ecs__ContainerInstanceHealthStatus *health = mem_new(Ecs__ContainerInstanceHealthStatus);
    Ecs__InstanceHealthCheckResult *runtime = mem_new(Ecs__InstanceHealthCheckResult);

    ecs__instance_health_check_result__init(runtime);
    SET(runtime, type, ECS__INSTANCE_HEALTH_CHECK_TYPE__VALUE__CONTAINER_RUNTIME);
    SET(runtime, status, health_of(worker, usage));
    SET_TIME(runtime, last_updated, since_ms);
    SET_TIME(runtime, last_status_change, since_ms);
    if (runtime->status == ECS__INSTANCE_HEALTH_CHECK_STATE__VALUE__IMPAIRED)
        runtime->status_reason = mem_string(worker->impairment);
    ecs__container_instance_health_status__init(health);
    SET(health, overall_status, runtime->status);
    ADD(health, details, runtime);
    return health;
}

static int add_health(struct render *render, Ecs__ContainerInstance *instance)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t seq;
    int r = table_worker_seq(render->txn, strrchr(instance->container_instance_arn, '/') + 1, &seq);

    if (r == 0)
        r = table_worker(render->txn, seq, &worker);
    if (r == 0)
        r = table_worker_usage(render->txn, seq, &usage);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    instance->health_status = health_new(worker, usage);
    return 0;
}

/* Show tags and health only if the request includes them. */
static int show_included(struct render *render, Ecs__ContainerInstance *instance)
{
    const Ecs__DescribeContainerInstancesRequest *request = render->request;

    if (!includes(request, ECS__CONTAINER_INSTANCE_FIELD__VALUE__TAGS))
        hide_tags(instance);
    if (!includes(request, ECS__CONTAINER_INSTANCE_FIELD__VALUE__CONTAINER_INSTANCE_HEALTH))
        return 0;
    return err_up(add_health(render, instance));
}

int render_describe_container_instances(struct render *render)
{
    const Ecs__DescribeContainerInstancesRequest *request = render->request;
    Ecs__DescribeContainerInstancesResponse *response = render->response;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = render_cluster(render, request->cluster, &cluster);

    for (size_t i = 0; r == 0 && i < request->n_container_instances; i++)
        r = describe_instance(render, cluster, request->container_instances[i], response);
    for (size_t i = 0; r == 0 && i < response->n_container_instances; i++)
        r = show_included(render, response->container_instances[i]);
    return render_up(r);
}

/* ---- ECS UpdateContainerInstancesState, DeregisterContainerInstance */

static bool is_inactive(const Ecs__ContainerInstance *instance)
{
    return strcmp(instance->status, render_worker_status(STATE__WORKER_STATUS__WORKER_INACTIVE)) ==
           0;
}

/* Respond with the instances' current state, or with failures. A deregistered instance cannot be
 * changed and is a failure. */
int render_update_container_instances_state(struct render *render)
{
    const Ecs__UpdateContainerInstancesStateRequest *request = render->request;
    Ecs__UpdateContainerInstancesStateResponse *response = render->response;
    Ecs__DescribeContainerInstancesResponse found =
        ECS__DESCRIBE_CONTAINER_INSTANCES_RESPONSE__INIT;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = render_cluster(render, request->cluster, &cluster);

    for (size_t i = 0; r == 0 && i < request->n_container_instances; i++)
        r = describe_instance(render, cluster, request->container_instances[i], &found);
    MOVE_LIST(response, failures, &found, failures);
    for (size_t i = 0; i < found.n_container_instances; i++) {
        Ecs__ContainerInstance *instance = found.container_instances[i];

        if (!is_inactive(instance)) {
            ADD(response, container_instances, instance);
            continue;
        }
        ADD(response, failures,
            render_failure(steal(instance->container_instance_arn), "INACTIVE"));
        ecs__container_instance__free_unpacked(instance, NULL);
    }
    free(found.container_instances);
    return render_up(r);
}

int render_deregister_container_instance(struct render *render)
{
    const Ecs__DeregisterContainerInstanceRequest *request = render->request;
    Ecs__DeregisterContainerInstanceResponse *response = render->response;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    char *id = NULL;
    int r = render_cluster(render, request->cluster, &cluster);

    if (r == 0 && arn_parse_member(request->container_instance, "container-instance", &id) == 0)
        r = instance_by_id(render, cluster, id, true, &response->container_instance);
    free(id);
    if (r == 0 && !response->container_instance)
        return render_gone(render);
    return render_up(r);
}

/* ---- ECS ListContainerInstances */

struct instances {
    struct page page;
    Ecs__ListContainerInstancesResponse *response;
    const Ecs__ListContainerInstancesRequest *request;
    const State__Cluster *cluster;
    const struct query *filter; /* NULL if there is no filter. */
};

/* Without a status filter, list the registered instances: ACTIVE and DRAINING. */
static bool status_matches(const Ecs__ListContainerInstancesRequest *request,
                           State__WorkerStatus status)
{
    if (status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return false;
    if (!request->has_status)
        return true;
    return request->status == (status == STATE__WORKER_STATUS__WORKER_DRAINING
                                   ? ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING
                                   : ECS__CONTAINER_INSTANCE_STATUS__VALUE__ACTIVE);
}

static int list_instance(void *context, struct txn *txn, uint64_t seq)
{
    struct instances *list = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    bool matches = false;
    int r;

    if (!page_visit(&list->page, key_number(seq), list->response->n_container_instance_arns))
        return WALK_STOP;
    r = table_worker(txn, seq, &worker);
    if (r == 0)
        matches = status_matches(list->request, worker->status) &&
                  !provider_is_fargate(worker->capacity_provider);
    if (matches && list->filter)
        r = render_filter(txn, list->filter, worker, &matches);
    if (r < 0)
        return err_up(r);
    if (matches)
        ADD(list->response, container_instance_arns,
            arn_container_instance(list->page.render->settings, list->cluster->name, worker->id));
    return WALK_CONTINUE;
}

static int list_instances(struct render *render, const State__Cluster *cluster,
                          const struct query *filter)
{
    const Ecs__ListContainerInstancesRequest *request = render->request;
    Ecs__ListContainerInstancesResponse *response = render->response;
    struct instances list = {
        .response = response, .request = request, .cluster = cluster, .filter = filter};
    int r = ecs_page_open(&list.page, render, "ListContainerInstances", cluster->seq,
                          request->next_token, PAGE_SIZE_OR(request, LIMIT_PAGE));

    if (r != 0)
        return render_up(r);
    r = table_workers(render->txn, cluster->seq, page_after_number(&list.page), list_instance,
                      &list);
    return r != 0 ? render_up(r) : page_end(&list.page, &response->next_token);
}

/* Parse a filter. *out stays NULL if `text` is NULL or empty. */
static int parse_filter(struct render *render, const char *text, struct query **out)
{
    char *problem = NULL;
    int r = text && *text ? query_parse(text, out, &problem) : 0;

    if (r == QUERY_INVALID)
        r = render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                          "Invalid filter: %s.", problem);
    free(problem);
    return r;
}

int render_list_container_instances(struct render *render)
{
    const Ecs__ListContainerInstancesRequest *request = render->request;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(query_free) struct query *filter = NULL;
    int r = parse_filter(render, request->filter, &filter);

    if (r == 0)
        r = render_cluster(render, request->cluster, &cluster);
    if (r == 0)
        r = list_instances(render, cluster, filter);
    return render_up(r);
}
