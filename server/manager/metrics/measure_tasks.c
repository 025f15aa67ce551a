#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/task/quantity.h"
#include "scheduler/view/textmap.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/manager/core/visibility.h"
#include "server/manager/metrics/measure.h"
#include "server/manager/metrics/metrics.h"
#include "server/manager/remote/usage_internal.h"

#define ECS "AWS/ECS"

enum {
    KEY_BYTES = 2 * LIMIT_NAME_CHARS + 16,
    UNITS = 1024, /* Of CPU, in a core. */
};

/* Of a service, a family or a cluster: what its tasks use and reserve. */
struct used {
    struct usages_rate rate;
    double cpu, memory; /* Reserved: units and MiB. */
};

struct cluster {
    char name[LIMIT_NAME_CHARS + 1];
    bool has_insights;
    State__ClusterCount *count;
    struct used used;
    double cpu, memory, gpus; /* Of its workers. */
    double gpus_reserved;
    bool is_known; /* All workers have told what their tasks use. */
};

/* The tasks of a service, or of a family: "service:web", "family:job". */
struct group {
    char key[KEY_BYTES]; /* "CLUSTER service:NAME" */
    struct cluster *cluster;
    const char *name; /* In the key. */
    bool is_service;
    char family[LIMIT_NAME_CHARS + 1];
    uint32_t cpu,
        memory; /* What each task reserves; 0: nothing. While they are replaced: the most. */
    uint32_t desired, running, pending, deployments, task_sets;
    struct used used;
    struct metric_set cpu_used, memory_used; /* Percent, a sample a task. */
};

struct look {
    struct usages_walk walk;
    const struct measure_sources *sources;
    struct measured *measured;
    struct txn *txn;
    struct cluster **clusters;
    size_t cluster_count;
    struct group **groups;
    size_t group_count;
    struct textmap by_key;
    struct cluster *reading;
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
    struct look *look = context;
    struct cluster *cluster = look->reading;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_ON;
    if (!usage->connected || (worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE &&
                              worker->status != STATE__WORKER_STATUS__WORKER_DRAINING))
        return WALK_ON;
    cluster->cpu += worker->cpu;
    cluster->memory += worker->memory;
    cluster->gpus += quantity_of(worker->resources, worker->n_resources, "GPU");
    cluster->gpus_reserved += quantity_of(usage->resources, usage->n_resources, "GPU");
    cluster->used.cpu += usage->cpu;
    cluster->used.memory += usage->memory;
    if (!usages_has(look->sources->usages, worker->id, look->walk.now_ms))
        cluster->is_known = false;
    return WALK_ON;
}

static struct group *add_group(struct look *look, struct cluster *cluster, const char *name)
{
    struct group *group = mem_new(struct group);

    group->cluster = cluster;
    group->is_service = strncmp(name, "service:", strlen("service:")) == 0;
    snprintf(group->key, sizeof group->key, "%s %s", cluster->name, name);
    group->name = strchr(group->key, ':') ? strchr(group->key, ':') + 1 : group->key;
    look->groups = mem_resize(look->groups, look->group_count + 1, sizeof *look->groups);
    look->groups[look->group_count++] = group;
    textmap_add(&look->by_key, group->key, group);
    return group;
}

struct reserving {
    struct txn *txn;
    struct group *group;
};

static int read_deployment(void *context, const State__Deployment *deployment)
{
    struct reserving *reserving = context;
    struct group *group = reserving->group;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r;

    if (deployment->task_set)
        group->task_sets++;
    else
        group->deployments++;
    group->running += deployment->running_count;
    group->pending += deployment->pending_count;
    r = table_task_definition(reserving->txn, deployment->family, deployment->revision,
                              &definition);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_ON;
    snprintf(group->family, sizeof group->family, "%s", deployment->family);
    group->cpu = definition->cpu > group->cpu ? definition->cpu : group->cpu;
    group->memory = definition->memory > group->memory ? definition->memory : group->memory;
    return WALK_ON;
}

static int read_service(void *context, const State__Service *service)
{
    struct look *look = context;
    scope(text_free) char *name = mem_format("service:%s", service->name);
    struct reserving reserving = {look->txn, NULL};

    if (service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return WALK_ON;
    reserving.group = add_group(look, look->reading, name);
    reserving.group->desired = service->desired_count;
    return err_up(table_deployments(look->txn, service->seq, read_deployment, &reserving));
}

static int read_cluster(void *context, const State__Cluster *record)
{
    struct look *look = context;
    struct cluster *cluster;
    int r;

    if (record->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        return WALK_ON;
    cluster = mem_new(struct cluster);
    look->clusters = mem_resize(look->clusters, look->cluster_count + 1, sizeof *look->clusters);
    look->clusters[look->cluster_count++] = cluster;
    snprintf(cluster->name, sizeof cluster->name, "%s", record->name);
    cluster->has_insights = cluster_insights(record) != INSIGHTS_DISABLED;
    cluster->is_known = true;
    look->reading = cluster;
    r = table_cluster_count(look->txn, record->seq, &cluster->count);
    if (r >= 0)
        r = table_workers(look->txn, record->seq, 0, read_worker, look);
    if (r >= 0)
        r = table_services(look->txn, record->seq, 0, read_service, look);
    return r < 0 ? err_up(r) : WALK_ON;
}

/* ---- what tasks use */

static struct cluster *cluster_named(const struct look *look, const char *name)
{
    for (size_t i = 0; i < look->cluster_count; i++)
        if (strcmp(look->clusters[i]->name, name) == 0)
            return look->clusters[i];
    return NULL;
}

/* A family of tasks without a service. Each reserves about what its newest definition says. */
static struct group *add_family(struct look *look, struct cluster *cluster, const char *name)
{
    struct group *group = add_group(look, cluster, name);
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;

    if (table_task_definition_newest(look->txn, group->name, &definition) == 0) {
        group->cpu = definition->cpu;
        group->memory = definition->memory;
    }
    return group;
}

/* Families are found as they come. */
static struct group *group_of(struct look *look, const Worker__Group *told)
{
    char key[KEY_BYTES];
    struct cluster *cluster;
    struct group *group;

    if ((size_t)snprintf(key, sizeof key, "%s %s", told->cluster, told->name) >= sizeof key)
        return NULL;
    group = textmap_get(&look->by_key, key);
    if (group)
        return group;
    cluster = strncmp(told->name, "family:", strlen("family:")) == 0
                  ? cluster_named(look, told->cluster)
                  : NULL;
    return cluster ? add_family(look, cluster, told->name) : NULL;
}

static void add_usage(struct usages_walk *walk, const char *worker, const Worker__Group *told,
                      const Worker__TaskUsage *task, const Worker__ContainerUsage *container,
                      const struct usages_rate *rate)
{
    struct look *look = (struct look *)walk;
    struct group *group;

    (void)worker, (void)task;
    if (container || walk->is_new) /* What a new task uses is known the next time. */
        return;
    group = group_of(look, told);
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

static void note(struct look *look, const struct measured_name *name, double value)
{
    measured_gauge(look->measured, name,
                   &(struct metric_set){.count = 1, .sum = value, .min = value, .max = value});
}

/* Of what Container Insights have for clusters, services and families alike. */
static void note_used(struct look *look, const struct used *used, struct measured_name name)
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
        note(look, &name, rows[i].value);
    }
}

static void note_count(struct look *look, struct measured_name name, const char *metric,
                       double value)
{
    name.space = METRICS_INSIGHTS;
    name.metric = metric;
    name.unit = "Count";
    note(look, &name, value);
}

static void note_percent(struct look *look, struct measured_name name, const char *metric,
                         double part, double whole)
{
    name.space = ECS;
    name.metric = metric;
    name.unit = "Percent";
    if (whole > 0)
        note(look, &name, part / whole * 100);
}

static void note_cluster(struct look *look, const struct cluster *cluster)
{
    const struct measured_name name = {.dimensions = {{"ClusterName", cluster->name}}};
    const struct usages_rate *rate = &cluster->used.rate;

    note_percent(look, name, "CPUReservation", cluster->used.cpu, cluster->cpu);
    note_percent(look, name, "MemoryReservation", cluster->used.memory, cluster->memory);
    note_percent(look, name, "GPUReservation", cluster->gpus_reserved, cluster->gpus);
    if (cluster->is_known) {
        note_percent(look, name, "CPUUtilization", rate->cpu / 1000 * UNITS, cluster->cpu);
        note_percent(look, name, "MemoryUtilization", (double)rate->memory / (1 << 20),
                     cluster->memory);
    }
    if (!cluster->has_insights)
        return;
    if (cluster->is_known)
        note_used(look, &cluster->used, name);
    note_count(look, name, "ContainerInstanceCount", cluster->count ? cluster->count->workers : 0);
    note_count(look, name, "ServiceCount", cluster->count ? cluster->count->active_services : 0);
    note_count(look, name, "TaskCount", cluster->count ? cluster->count->running_tasks : 0);
}

static void note_service(struct look *look, const struct group *group)
{
    struct measured_name name = {
        .space = ECS,
        .unit = "Percent",
        .dimensions = {{"ClusterName", group->cluster->name}, {"ServiceName", group->name}}};

    name.metric = "CPUUtilization";
    measured_gauge(look->measured, &name, &group->cpu_used);
    name.metric = "MemoryUtilization";
    measured_gauge(look->measured, &name, &group->memory_used);
    if (!group->cluster->has_insights)
        return;
    note_used(look, &group->used, name);
    note_count(look, name, "DesiredTaskCount", group->desired);
    note_count(look, name, "RunningTaskCount", group->running);
    note_count(look, name, "PendingTaskCount", group->pending);
    note_count(look, name, "DeploymentCount", group->deployments);
    note_count(look, name, "TaskSetCount", group->task_sets);
}

/* The group of a family, which is there if it has tasks without a service. */
static struct group *family_of(struct look *look, const struct group *service)
{
    scope(text_free) char *name = mem_format("family:%s", service->family);
    scope(text_free) char *key = mem_format("%s %s", service->cluster->name, name);
    struct group *family = textmap_get(&look->by_key, key);

    return family ? family : add_group(look, service->cluster, name);
}

/* Services of one family, and its other tasks, are one. */
static void note_families(struct look *look)
{
    for (size_t i = 0, count = look->group_count; i < count; i++) {
        const struct group *service = look->groups[i];
        struct used *all;

        if (!service->is_service || !service->cluster->has_insights || !*service->family)
            continue;
        all = &family_of(look, service)->used;
        usages_add(&all->rate, &service->used.rate);
        all->cpu += service->used.cpu;
        all->memory += service->used.memory;
    }
    for (size_t i = 0; i < look->group_count; i++) {
        const struct group *family = look->groups[i];

        if (!family->is_service && family->cluster->has_insights)
            note_used(
                look, &family->used,
                (struct measured_name){.dimensions = {{"ClusterName", family->cluster->name},
                                                      {"TaskDefinitionFamily", family->name}}});
    }
}

/* ---- */

static void look_fini(struct look *look)
{
    for (size_t i = 0; i < look->group_count; i++)
        free(look->groups[i]);
    for (size_t i = 0; i < look->cluster_count; i++) {
        cluster_count_record_free(look->clusters[i]->count);
        free(look->clusters[i]);
    }
    free(look->groups);
    free(look->clusters);
    textmap_fini(&look->by_key);
}

int measure_tasks(const struct measure_sources *sources, uint64_t now_ms, struct measured *measured)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct look look = {
        .walk = {.now_ms = now_ms, .each = add_usage}, .sources = sources, .measured = measured};
    int r = read_stale(sources->env, &txn);

    look.txn = txn;
    if (r == 0)
        r = table_clusters(txn, 0, read_cluster, &look);
    if (r == 0)
        usages_walk(sources->usages, &look.walk);
    for (size_t i = 0; r == 0 && i < look.cluster_count; i++)
        note_cluster(&look, look.clusters[i]);
    for (size_t i = 0; r == 0 && i < look.group_count; i++)
        if (look.groups[i]->is_service)
            note_service(&look, look.groups[i]);
    if (r == 0)
        note_families(&look);
    look_fini(&look);
    return err_up(r);
}
