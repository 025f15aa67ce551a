#include <stdlib.h>
#include <string.h>

#include "proto/limits/api.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/model/arn/arn.h"
#include "server/model/task/provider.h"

/* Members that DescribeClusters returns only if they are in `include`. */
struct included {
    bool tags;
    bool settings;
    bool configuration;
    bool statistics;
};

static void add_statistic(Ecs__Cluster *cluster, const char *name, uint32_t value)
{
    Ecs__KeyValuePair *pair = mem_new(Ecs__KeyValuePair);

    ecs__key_value_pair__init(pair);
    pair->name = mem_string(name);
    pair->value = mem_format("%u", value);
    ADD(cluster, statistics, pair);
}

/* A cluster's task and service counts on Fargate. */
struct fargate_counts {
    uint32_t running;
    uint32_t pending;
    uint32_t services;
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct fargate_counts *sum = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0 && provider_is_fargate(worker->capacity_provider))
        r = table_worker_usage(txn, seq, &usage);
    if (r == 0 && usage) {
        sum->running += usage->running_tasks;
        sum->pending += usage->pending_tasks;
    }
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

static int each_service(void *context, const State__Service *service)
{
    struct fargate_counts *sum = context;

    sum->services += service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE &&
                     service_is_fargate(service->spec);
    return WALK_CONTINUE;
}

static int add_statistics(struct render *render, uint64_t cluster_seq, Ecs__Cluster *cluster,
                          const State__ClusterCount *count)
{
    struct fargate_counts fargate = {0};
    int r = 0;

    if (count->fargate_workers > 0)
        r = table_workers(render->txn, cluster_seq, 0, each_worker, &fargate);
    if (r == 0 && count->active_services > 0)
        r = table_services(render->txn, cluster_seq, 0, each_service, &fargate);
    if (r < 0)
        return err_up(r);
    add_statistic(cluster, "runningEC2TasksCount", count->running_tasks - fargate.running);
    add_statistic(cluster, "runningFargateTasksCount", fargate.running);
    add_statistic(cluster, "pendingEC2TasksCount", count->pending_tasks - fargate.pending);
    add_statistic(cluster, "pendingFargateTasksCount", fargate.pending);
    add_statistic(cluster, "activeEC2ServiceCount", count->active_services - fargate.services);
    add_statistic(cluster, "activeFargateServiceCount", fargate.services);
    return 0;
}

static void add_counts(Ecs__Cluster *cluster, const State__ClusterCount *count)
{
    SET(cluster, registered_container_instances_count, as_count(count->workers));
    SET(cluster, running_tasks_count, as_count(count->running_tasks));
    SET(cluster, pending_tasks_count, as_count(count->pending_tasks));
    SET(cluster, active_services_count, as_count(count->active_services));
}

/* Move members of the stored request into the response. */
static void add_spec(Ecs__Cluster *cluster, Ecs__CreateClusterRequest *spec,
                     struct included included)
{
    if (spec->service_connect_defaults) {
        cluster->service_connect_defaults = mem_new(Ecs__ClusterServiceConnectDefaults);
        ecs__cluster_service_connect_defaults__init(cluster->service_connect_defaults);
        cluster->service_connect_defaults->namespace_ =
            mem_string(spec->service_connect_defaults->namespace_);
    }
    if (included.tags)
        MOVE_LIST(cluster, tags, spec, tags);
    if (included.settings)
        MOVE_LIST(cluster, settings, spec, settings);
    if (included.configuration)
        cluster->configuration = steal(spec->configuration);
}

/* Moves members out of `record`. */
static int cluster_message(struct render *render, State__Cluster *record, struct included included,
                           Ecs__Cluster **out)
{
    State__ClusterCount none = STATE__CLUSTER_COUNT__INIT;
    scope(cluster_count_record_free) State__ClusterCount *count = NULL;
    Ecs__Cluster *cluster;
    int r = table_cluster_count(render->txn, record->seq, &count);

    if (r < 0)
        return err_up(r);
    cluster = mem_new(Ecs__Cluster);
    ecs__cluster__init(cluster);
    cluster->cluster_arn = arn_cluster(render->settings, record->name);
    cluster->cluster_name = mem_string(record->name);
    cluster->status =
        mem_string(record->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE ? "ACTIVE" : "INACTIVE");
    add_counts(cluster, count ? count : &none);
    if (included.statistics)
        r = add_statistics(render, record->seq, cluster, count ? count : &none);
    MOVE_LIST(cluster, capacity_providers, record, capacity_providers);
    MOVE_LIST(cluster, default_capacity_provider_strategy, record, default_strategy);
    if (record->spec)
        add_spec(cluster, record->spec, included);
    *out = cluster;
    return r < 0 ? err_up(r) : 0;
}

/* Render the cluster that a write operation changed. */
static int cluster_of_result(struct render *render, Ecs__Cluster **out)
{
    const struct included included = {.tags = true, .settings = true, .configuration = true};
    scope(cluster_record_free) State__Cluster *record = NULL;
    int r = table_cluster(render->txn, render->result->seq, &record);

    if (r == TABLE_ABSENT)
        return render_gone(render);
    if (r < 0)
        return err_up(r);
    r = cluster_message(render, record, included, out);
    return err_up(r);
}

int render_create_cluster(struct render *render)
{
    Ecs__CreateClusterResponse *response = render->response;

    return cluster_of_result(render, &response->cluster);
}

int render_put_cluster_capacity_providers(struct render *render)
{
    Ecs__PutClusterCapacityProvidersResponse *response = render->response;

    return cluster_of_result(render, &response->cluster);
}

int render_delete_cluster(struct render *render)
{
    Ecs__DeleteClusterResponse *response = render->response;

    return cluster_of_result(render, &response->cluster);
}

int render_update_cluster(struct render *render)
{
    Ecs__UpdateClusterResponse *response = render->response;

    return cluster_of_result(render, &response->cluster);
}

int render_update_cluster_settings(struct render *render)
{
    Ecs__UpdateClusterSettingsResponse *response = render->response;

    return cluster_of_result(render, &response->cluster);
}

/* ---- ECS DescribeClusters */

static struct included included_by(const Ecs__DescribeClustersRequest *request)
{
    struct included included = {0};

    for (size_t i = 0; i < request->n_include; i++) {
        included.tags |= request->include[i] == ECS__CLUSTER_FIELD__VALUE__TAGS;
        included.settings |= request->include[i] == ECS__CLUSTER_FIELD__VALUE__SETTINGS;
        included.configuration |= request->include[i] == ECS__CLUSTER_FIELD__VALUE__CONFIGURATIONS;
        included.statistics |= request->include[i] == ECS__CLUSTER_FIELD__VALUE__STATISTICS;
    }
    return included;
}

static int describe_cluster(struct render *render, const char *name_or_arn,
                            struct included included)
{
    Ecs__DescribeClustersResponse *response = render->response;
    scope(cluster_record_free) State__Cluster *record = NULL;
    Ecs__Cluster *cluster = NULL;
    char *name = NULL;
    int r;

    if (arn_parse_cluster(name_or_arn, &name) == ARN_MALFORMED)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid cluster: '%s'.", name_or_arn);
    r = table_cluster_by_name(render->txn, name, &record);
    if (r == 0)
        r = cluster_message(render, record, included, &cluster);
    else if (r == TABLE_ABSENT) {
        ADD(response, failures, render_failure(arn_cluster(render->settings, name), "MISSING"));
        r = 0;
    }
    if (cluster)
        ADD(response, clusters, cluster);
    free(name);
    return err_up(r);
}

int render_describe_clusters(struct render *render)
{
    const Ecs__DescribeClustersRequest *request = render->request;
    struct included included = included_by(request);
    int r = 0;

    if (request->n_clusters == 0)
        r = describe_cluster(render, NULL, included);
    for (size_t i = 0; i < request->n_clusters && r == 0; i++)
        r = describe_cluster(render, request->clusters[i], included);
    return render_up(r);
}

/* ---- ECS ListClusters */

int render_list_clusters(struct render *render)
{
    const Ecs__ListClustersRequest *request = render->request;
    Ecs__ListClustersResponse *response = render->response;
    scope(scan_fini) struct scan scan = scan_all(render->txn, &cluster_table);
    State__Cluster *cluster;
    struct page page;

    if (ecs_page_open(&page, render, "ListClusters", 0, request->next_token,
                      PAGE_SIZE_OR(request, LIMIT_PAGE)) != 0)
        return RENDER_PROBLEM;
    scan.key = page.after;
    while (scan_next(&scan, &cluster) && page_visit(&page, scan.key, response->n_cluster_arns))
        if (cluster->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
            ADD(response, cluster_arns, arn_cluster(render->settings, cluster->name));
    return scan.error < 0 ? err_up(scan.error) : page_end(&page, &response->next_token);
}
