#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "scheduler/view/textmap.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/metrics/measure.h"
#include "server/manager/features/metrics/metrics.h"
#include "server/manager/remote/usage_internal.h"
#include "server/model/task/quantity.h"

#define ECS "AWS/ECS"

enum {
    KEY_BYTES = 2 * LIMIT_NAME_CHARS + 16,
    UNITS = 1024, /* CPU units per core. */
};

/* What the tasks of a service, family or cluster use and reserve. */
struct used {
    struct usages_rate rate;
    double cpu, memory; /* Reserved CPU units and MiB. */
};

struct cluster {
    char name[LIMIT_NAME_CHARS + 1];
    bool has_insights;
    State__ClusterCount *count;
    struct used used;
    double cpu, memory, gpus; /* Total capacity of its workers. */
    double gpus_reserved;
    bool is_complete; /* All workers have reported their tasks' usage. */
};

/* The tasks of a service or a family: "service:web", "family:job". */
struct group {
    char key[KEY_BYTES]; /* "CLUSTER service:NAME" */
    struct cluster *cluster;
    const char *name; /* Points into `key`. */
    bool is_service;
    char family[LIMIT_NAME_CHARS + 1];
    uint32_t cpu, memory; /* Reservation per task, or 0. During a deployment, the largest. */
    uint32_t desired, running, pending, deployments, task_sets;
    struct used used;
    struct metric_set cpu_used, memory_used; /* Percent, one sample per task. */
};

struct sampling {
    struct usages_walk walk;
    const struct measure_sources *sources;
    struct measured *measured;
    struct txn *txn;
    struct cluster **clusters;
    size_t cluster_count;
    struct group **groups;
    size_t group_count;
    struct textmap by_key;
    struct cluster *current_cluster;
};

/* ---- the tables */

enum insights cluster_insights(const State__Cluster *record)
{
    for (size_t i = 0; record->spec && i < record->spec->n_settings; i++) {
        const char *value = record->spec->settings[i]->value;

        if (value && strcmp(value, "enabled") == 0)
            return INSIGHTS_ENABLED;
        if (value && strcmp(value, "enhanced") == 0)
            return INSIGHTS_ENHANCED;
    }
    return INSIGHTS_DISABLED;
}

static int read_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct sampling *sampling = context;
    struct cluster *cluster = sampling->current_cluster;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    if (!usage->connected || (worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE &&
                              worker->status != STATE__WORKER_STATUS__WORKER_DRAINING))
        return WALK_CONTINUE;
    cluster->cpu += worker->cpu;
    cluster->memory += worker->memory;
    cluster->gpus += quantity_of(worker->resources, worker->n_resources, "GPU");
    cluster->gpus_reserved += quantity_of(usage->resources, usage->n_resources, "GPU");
    cluster->used.cpu += usage->cpu;
    cluster->used.memory += usage->memory;
    if (!usages_has(sampling->sources->usages, worker->id, sampling->walk.now_ms))
        cluster->is_complete = false;
    return WALK_CONTINUE;
}

static struct group *add_group(struct sampling *sampling, struct cluster *cluster, const char *name)
{
    struct group *group = mem_new(struct group);

    group->cluster = cluster;
    group->is_service = text_starts_with(name, "service:");
    snprintf(group->key, sizeof group->key, "%s %s", cluster->name, name);
    group->name = strchr(group->key, ':') ? strchr(group->key, ':') + 1 : group->key;
    sampling->groups =
        mem_resize(sampling->groups, sampling->group_count + 1, sizeof *sampling->groups);
    sampling->groups[sampling->group_count++] = group;
    textmap_add(&sampling->by_key, group->key, group);
    return group;
}

struct deployment_walk {
    struct txn *txn;
    struct group *group;
};

static int read_deployment(void *context, const State__Deployment *deployment)
{
    struct deployment_walk *deployment_walk = context;
    struct group *group = deployment_walk->group;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r;

    if (deployment->task_set)
        group->task_sets++;
    else
        group->deployments++;
    group->running += deployment->running_count;
    group->pending += deployment->pending_count;
    r = table_task_definition(deployment_walk->txn, deployment->family, deployment->revision,
                              &definition);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    snprintf(group->family, sizeof group->family, "%s", deployment->family);
    group->cpu = definition->cpu > group->cpu ? definition->cpu : group->cpu;
    group->memory = definition->memory > group->memory ? definition->memory : group->memory;
    return WALK_CONTINUE;
}

static int read_service(void *context, const State__Service *service)
{
    struct sampling *sampling = context;
    scope(text_free) char *name = mem_format("service:%s", service->name);
    struct deployment_walk deployment_walk = {sampling->txn, NULL};

    if (service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return WALK_CONTINUE;
    deployment_walk.group = add_group(sampling, sampling->current_cluster, name);
    deployment_walk.group->desired = service->desired_count;
    return err_up(
        table_deployments(sampling->txn, service->seq, read_deployment, &deployment_walk));
}

static int read_cluster(void *context, const State__Cluster *record)
{
    struct sampling *sampling = context;
    struct cluster *cluster;
    int r;

    if (record->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        return WALK_CONTINUE;
    cluster = mem_new(struct cluster);
    sampling->clusters =
        mem_resize(sampling->clusters, sampling->cluster_count + 1, sizeof *sampling->clusters);
    sampling->clusters[sampling->cluster_count++] = cluster;
    snprintf(cluster->name, sizeof cluster->name, "%s", record->name);
    cluster->has_insights = cluster_insights(record) != INSIGHTS_DISABLED;
    cluster->is_complete = true;
    sampling->current_cluster = cluster;
    r = table_cluster_count(sampling->txn, record->seq, &cluster->count);
    if (r >= 0)
        r = table_workers(sampling->txn, record->seq, 0, read_worker, sampling);
    if (r >= 0)
        r = table_services(sampling->txn, record->seq, 0, read_service, sampling);
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

/* ---- task usage */

static struct cluster *cluster_named(const struct sampling *sampling, const char *name)
{
    for (size_t i = 0; i < sampling->cluster_count; i++)
        if (strcmp(sampling->clusters[i]->name, name) == 0)
            return sampling->clusters[i];
    return NULL;
}

/* Add a family of tasks without a service. Each is assumed to reserve what the newest definition
 * says. */
static struct group *add_family(struct sampling *sampling, struct cluster *cluster,
                                const char *name)
{
    struct group *group = add_group(sampling, cluster, name);
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;

    if (table_task_definition_newest(sampling->txn, group->name, &definition) == 0) {
        group->cpu = definition->cpu;
        group->memory = definition->memory;
    }
    return group;
}

/* Families are added as they are first reported. */
static struct group *group_of(struct sampling *sampling, const Worker__Group *reported)
{
    char key[KEY_BYTES];
    struct cluster *cluster;
    struct group *group;

    if ((size_t)snprintf(key, sizeof key, "%s %s", reported->cluster, reported->name) >= sizeof key)
        return NULL;
    group = textmap_get(&sampling->by_key, key);
    if (group)
        return group;
    cluster = text_starts_with(reported->name, "family:")
                  ? cluster_named(sampling, reported->cluster)
                  : NULL;
    return cluster ? add_family(sampling, cluster, reported->name) : NULL;
}

static void add_usage(struct usages_walk *walk, const char *worker, const Worker__Group *reported,
                      const Worker__TaskUsage *task, const Worker__ContainerUsage *container,
                      const struct usages_rate *rate)
{
    struct sampling *sampling = (struct sampling *)walk;
    struct group *group;

    (void)worker, (void)task;
    if (container || walk->is_new) /* A new task's usage is only known at the next reading. */
        return;
    group = group_of(sampling, reported);
    if (!group)
        return;
    usages_add(&group->used.rate, rate);
    usages_add(&group->cluster->used.rate, rate);
    group->used.cpu += group->cpu;
    group->used.memory += group->memory;
    if (group->cpu > 0)
        metric_set_add_sample(&group->cpu_used, rate->cpu / 1000 * UNITS / group->cpu * 100);
    if (group->memory > 0)
        metric_set_add_sample(&group->memory_used,
                              (double)rate->memory / (1 << 20) / group->memory * 100);
}

/* ---- metrics */

static void add_gauge(struct sampling *sampling, const struct measured_name *name, double value)
{
    measured_gauge(sampling->measured, name,
                   &(struct metric_set){.count = 1, .sum = value, .min = value, .max = value});
}

/* Add the Container Insights metrics that clusters, services and families have in common. */
static void add_usage_metrics(struct sampling *sampling, const struct used *used,
                              struct measured_name name)
{
    const struct {
        const char *metric, *unit;
        double value;
    } rows[] = {
        {"CpuUtilized", "None", used->rate.cpu / 1000 * UNITS},
        {"CpuReserved", "None", used->cpu},
        {"MemoryUtilized", "Megabytes", (double)used->rate.memory / (1 << 20)},
        {"MemoryReserved", "Megabytes", used->memory},
        {"NetworkRxBytes", "Bytes/Second", used->rate.received},
        {"NetworkTxBytes", "Bytes/Second", used->rate.sent},
        {"StorageReadBytes", "Bytes/Second", used->rate.read},
        {"StorageWriteBytes", "Bytes/Second", used->rate.written},
    };

    name.space = METRICS_INSIGHTS;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        name.metric = rows[i].metric;
        name.unit = rows[i].unit;
        add_gauge(sampling, &name, rows[i].value);
    }
}

static void add_count(struct sampling *sampling, struct measured_name name, const char *metric,
                      double value)
{
    name.space = METRICS_INSIGHTS;
    name.metric = metric;
    name.unit = "Count";
    add_gauge(sampling, &name, value);
}

static void add_percent(struct sampling *sampling, struct measured_name name, const char *metric,
                        double part, double whole)
{
    name.space = ECS;
    name.metric = metric;
    name.unit = "Percent";
    if (whole > 0)
        add_gauge(sampling, &name, part / whole * 100);
}

static void add_cluster_metrics(struct sampling *sampling, const struct cluster *cluster)
{
    const struct measured_name name = {.dimensions = {{"ClusterName", cluster->name}}};
    const struct usages_rate *rate = &cluster->used.rate;

    add_percent(sampling, name, "CPUReservation", cluster->used.cpu, cluster->cpu);
    add_percent(sampling, name, "MemoryReservation", cluster->used.memory, cluster->memory);
    add_percent(sampling, name, "GPUReservation", cluster->gpus_reserved, cluster->gpus);
    if (cluster->is_complete) {
        add_percent(sampling, name, "CPUUtilization", rate->cpu / 1000 * UNITS, cluster->cpu);
        add_percent(sampling, name, "MemoryUtilization", (double)rate->memory / (1 << 20),
                    cluster->memory);
    }
    if (!cluster->has_insights)
        return;
    if (cluster->is_complete)
        add_usage_metrics(sampling, &cluster->used, name);
    add_count(sampling, name, "ContainerInstanceCount",
              cluster->count ? cluster->count->workers : 0);
    add_count(sampling, name, "ServiceCount", cluster->count ? cluster->count->active_services : 0);
    add_count(sampling, name, "TaskCount", cluster->count ? cluster->count->running_tasks : 0);
}

static void add_service_metrics(struct sampling *sampling, const struct group *group)
{
    struct measured_name name = {
        .space = ECS,
        .unit = "Percent",
        .dimensions = {{"ClusterName", group->cluster->name}, {"ServiceName", group->name}}};

    name.metric = "CPUUtilization";
    measured_gauge(sampling->measured, &name, &group->cpu_used);
    name.metric = "MemoryUtilization";
    measured_gauge(sampling->measured, &name, &group->memory_used);
    if (!group->cluster->has_insights)
        return;
    add_usage_metrics(sampling, &group->used, name);
    add_count(sampling, name, "DesiredTaskCount", group->desired);
    add_count(sampling, name, "RunningTaskCount", group->running);
    add_count(sampling, name, "PendingTaskCount", group->pending);
    add_count(sampling, name, "DeploymentCount", group->deployments);
    add_count(sampling, name, "TaskSetCount", group->task_sets);
}

/* Return a family's group. It already exists if the family has tasks without a service. */
static struct group *family_of(struct sampling *sampling, const struct group *service)
{
    scope(text_free) char *name = mem_format("family:%s", service->family);
    scope(text_free) char *key = mem_format("%s %s", service->cluster->name, name);
    struct group *family = textmap_get(&sampling->by_key, key);

    return family ? family : add_group(sampling, service->cluster, name);
}

/* A family's metrics combine its services and its standalone tasks. */
static void add_family_metrics(struct sampling *sampling)
{
    for (size_t i = 0, count = sampling->group_count; i < count; i++) {
        const struct group *service = sampling->groups[i];
        struct used *all;

        if (!service->is_service || !service->cluster->has_insights || !*service->family)
            continue;
        all = &family_of(sampling, service)->used;
        usages_add(&all->rate, &service->used.rate);
        all->cpu += service->used.cpu;
        all->memory += service->used.memory;
    }
    for (size_t i = 0; i < sampling->group_count; i++) {
        const struct group *family = sampling->groups[i];

        if (!family->is_service && family->cluster->has_insights)
            add_usage_metrics(
                sampling, &family->used,
                (struct measured_name){.dimensions = {{"ClusterName", family->cluster->name},
                                                      {"TaskDefinitionFamily", family->name}}});
    }
}

/* ---- entry point */

static void sampling_fini(struct sampling *sampling)
{
    for (size_t i = 0; i < sampling->group_count; i++)
        free(sampling->groups[i]);
    for (size_t i = 0; i < sampling->cluster_count; i++) {
        cluster_count_record_free(sampling->clusters[i]->count);
        free(sampling->clusters[i]);
    }
    free(sampling->groups);
    free(sampling->clusters);
    textmap_fini(&sampling->by_key);
}

int measure_tasks(const struct measure_sources *sources, uint64_t now_ms, struct measured *measured)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct sampling sampling = {
        .walk = {.now_ms = now_ms, .each = add_usage}, .sources = sources, .measured = measured};
    int r = read_stale(sources->env, &txn);

    sampling.txn = txn;
    if (r == 0)
        r = table_clusters(txn, 0, read_cluster, &sampling);
    if (r == 0)
        usages_walk(sources->usages, &sampling.walk);
    for (size_t i = 0; r == 0 && i < sampling.cluster_count; i++)
        add_cluster_metrics(&sampling, sampling.clusters[i]);
    for (size_t i = 0; r == 0 && i < sampling.group_count; i++)
        if (sampling.groups[i]->is_service)
            add_service_metrics(&sampling, sampling.groups[i]);
    if (r == 0)
        add_family_metrics(&sampling);
    sampling_fini(&sampling);
    return err_up(r);
}
