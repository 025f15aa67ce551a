#include "server/services/fis/api/plan/candidates.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/access.h"
#include "server/api/ec2/inventory/inventory.h"
#include "server/api/render.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/task/fault_injection.h"
#include "server/model/task/provider.h"
#include "server/services/fis/api/names.h"
#include "server/services/rds/api/parts.h"

struct search {
    struct txn *txn;
    const State__Settings *settings;
    const Fis__Target *target;
    const struct resource_type *type;
    const State__Cluster *cluster; /* The cluster whose tasks are being scanned. */
    struct candidates *found;
};

/* A resource as a target sees it. All fields are borrowed. */
struct resource {
    const char *arn;
    const char *values[FILTER_PATHS]; /* One value for each filter path of its type. */
    const void *tags;                 /* An array of messages with a key and a value. */
    size_t tag_count;
    bool has_power_tag;
};

/* ---- the list */

void candidates_add(struct candidates *candidates, char *arn, const char *zone, const char *name,
                    uint64_t seq)
{
    candidates->items = mem_grow(candidates->items, candidates->count, sizeof *candidates->items);
    candidates->items[candidates->count++] =
        (struct candidate){arn, mem_string(zone), mem_string(name), seq};
}

void candidates_truncate(struct candidates *candidates, size_t count)
{
    while (candidates->count > count) {
        struct candidate *last = &candidates->items[--candidates->count];

        free(last->arn);
        free(last->zone);
        free(last->name);
    }
}

void candidates_fini(struct candidates *candidates)
{
    candidates_truncate(candidates, 0);
    free(candidates->items);
}

/* ---- matching resources */

/* The region and account are ignored. */
static bool matches_arns(const struct search *search, const char *arn)
{
    const char *service = search->type->service;

    for (size_t i = 0; i < search->target->n_resource_arns; i++)
        if (text_same(arn_resource_part(search->target->resource_arns[i], service),
                      arn_resource_part(arn, service)))
            return true;
    return search->target->n_resource_arns == 0;
}

static bool has_tag(const struct resource *resource, const Ecs__MapEntry *wanted)
{
    const ProtobufCMessage *const *tags = resource->tags;

    for (size_t i = 0; i < resource->tag_count; i++)
        if (text_same(access_text_in(tags[i], "key"), wanted->key))
            return text_same(access_text_in(tags[i], "value"), wanted->value);
    return resource->has_power_tag && text_same(wanted->key, POWER_TAG) &&
           text_same(wanted->value, POWER_VALUE);
}

static bool passes_filter(const Fis__Filter *filter, const char *value)
{
    for (size_t i = 0; i < filter->n_values; i++)
        if (text_same(filter->values[i], value))
            return true;
    return false;
}

static bool matches(const struct search *search, const struct resource *resource)
{
    const Fis__Target *target = search->target;

    for (size_t i = 0; i < target->n_resource_tags; i++)
        if (!has_tag(resource, target->resource_tags[i]))
            return false;
    for (size_t i = 0; i < target->n_filters; i++) {
        int path = resource_type_path(search->type, target->filters[i]->path);

        if (path < 0 || !passes_filter(target->filters[i], resource->values[path]))
            return false;
    }
    return matches_arns(search, resource->arn);
}

/* Match a target parameter against a resource's name, which is NULL if it has none. An absent
 * parameter matches everything. The parameter may be the ARN of a resource of that kind, and a
 * service's ARN may include its cluster. */
static bool matches_parameter(const struct search *search, const char *parameter, const char *name)
{
    const char *requested =
        map_value(search->target->parameters, search->target->n_parameters, parameter);
    const char *resource = requested ? arn_resource_part(requested, search->type->service) : NULL;
    scope(text_free) char *plain = NULL, *in_cluster = NULL;

    if (!resource || !name)
        return !requested || (name && text_same(requested, name));
    plain = mem_format("%s/%s", parameter, name);
    if (search->cluster)
        in_cluster = mem_format("%s/%s/%s", parameter, search->cluster->name, name);
    return text_same(resource, plain) || (in_cluster && text_same(resource, in_cluster));
}

/* ---- tasks and clusters */

static int read_running(struct txn *txn, uint64_t seq, State__Task **out_task,
                        State__Worker **out_worker)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    int r = table_task_status(txn, seq, &status);

    if (r == 0 && status->state != STATE__TASK_STATE__TASK_RUNNING)
        return TABLE_ABSENT;
    if (r == 0)
        r = table_task(txn, seq, out_task);
    if (r == 0)
        r = table_worker(txn, (*out_task)->worker_seq, out_worker);
    return render_up(r);
}

static int visit_task(void *context, struct txn *txn, uint64_t seq)
{
    static const char service_prefix[] = "service:";
    struct search *search = context;
    scope(task_record_free) State__Task *task = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(text_free) char *arn = NULL, *definition = NULL;
    int r = read_running(txn, seq, &task, &worker);

    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    if (!matches_parameter(search, "service",
                           task->service_seq &&
                                   strncmp(task->group, service_prefix, strlen(service_prefix)) == 0
                               ? task->group + strlen(service_prefix)
                               : NULL))
        return WALK_CONTINUE;
    arn = arn_task(search->settings, search->cluster->name, task->id);
    definition = arn_task_definition(search->settings, task->family, task->revision);
    if (matches(search, &(struct resource){arn,
                                           {worker->zone, "RUNNING", task->group, task->started_by,
                                            definition, task->capacity_provider},
                                           task->tags,
                                           .tag_count = task->n_tags}))
        candidates_add(search->found, steal(arn), worker->zone, worker->name, seq);
    return WALK_CONTINUE;
}

static int scan_cluster_tasks(void *context, const State__Cluster *cluster)
{
    struct search *search = context;

    search->cluster = cluster;
    return matches_parameter(search, "cluster", cluster->name)
               ? err_up(table_tasks_of_cluster(search->txn, cluster->seq, false, 0, visit_task,
                                               search))
               : WALK_CONTINUE;
}

static int count_task(void *context, struct txn *txn, uint64_t seq)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    int r = table_task_status(txn, seq, &status);

    *(uint32_t *)context += r == 0 && status->state == STATE__TASK_STATE__TASK_RUNNING;
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

struct task_count {
    struct txn *txn;
    uint32_t count;
};

static int count_in_cluster(void *context, const State__Cluster *cluster)
{
    struct task_count *total = context;

    return err_up(
        table_tasks_of_cluster(total->txn, cluster->seq, false, 0, count_task, &total->count));
}

int candidates_count_tasks(struct txn *txn, uint32_t *out)
{
    struct task_count all = {txn, 0};
    int r = table_clusters(txn, 0, count_in_cluster, &all);

    if (r == 0)
        *out = all.count;
    return err_up(r);
}

static int visit_cluster(void *context, const State__Cluster *cluster)
{
    struct search *search = context;
    scope(text_free) char *arn = arn_cluster(search->settings, cluster->name);
    const struct resource resource = {arn,
                                      {cluster->name, "ACTIVE"},
                                      cluster->spec ? cluster->spec->tags : NULL,
                                      .tag_count = cluster->spec ? cluster->spec->n_tags : 0};

    if (cluster->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE && matches(search, &resource))
        candidates_add(search->found, steal(arn), NULL, cluster->name, cluster->seq);
    return WALK_CONTINUE;
}

/* ---- workers and subnets */

char *machine_arn(const State__Settings *settings, const char *name)
{
    return mem_format("arn:aws:ec2:%s:%s:instance/%s", settings->region, settings->account, name);
}

struct worker_walk {
    int (*each)(void *context, const State__Worker *worker);
    void *context;
};

static int visit_if_connected(void *context, struct txn *txn, uint64_t seq)
{
    const struct worker_walk *walk = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    return worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE && usage->connected
               ? walk->each(walk->context, worker)
               : WALK_CONTINUE;
}

int connected_workers(struct txn *txn, int (*each)(void *context, const State__Worker *worker),
                      void *context)
{
    return err_up(
        table_all_workers(txn, 0, visit_if_connected, &(struct worker_walk){each, context}));
}

static bool allows_faults(const State__Worker *worker)
{
    for (size_t i = 0; i < worker->n_attributes; i++)
        if (text_same(worker->attributes[i]->name, FAULT_INJECTION_ATTRIBUTE))
            return true;
    return false;
}

static int visit_worker(void *context, const State__Worker *worker)
{
    struct search *search = context;
    scope(text_free) char *arn = machine_arn(search->settings, worker->name);
    bool is_spot = text_same(worker->capacity_provider, PROVIDER_SPOT);
    const struct resource resource = {
        arn,
        {worker->zone, "running", worker->name, is_spot ? "spot" : ""},
        worker->tags,
        worker->n_tags,
        allows_faults(worker)};

    if ((is_spot || search->type->kind == RESOURCE_INSTANCE) && matches(search, &resource))
        candidates_add(search->found, steal(arn), worker->zone, worker->name, worker->seq);
    return WALK_CONTINUE;
}

static int scan_subnets(struct search *search)
{
    scope(inventory_fini) struct inventory inventory = {0};
    int r = inventory_read(&inventory, search->txn, search->settings);

    if (r == 0)
        r = inventory_add_zones(&inventory, search->txn);
    if (r < 0)
        return err_up(r);
    inventory_each (subnet, &inventory, KIND_SUBNET) {
        const struct resource resource = {inventory_arn(&inventory, subnet->id),
                                          {subnet->zone, subnet->vpc_id},
                                          subnet->tags,
                                          .tag_count = subnet->n_tags};

        if (matches_parameter(search, "availabilityZoneIdentifier", subnet->zone) &&
            matches_parameter(search, "vpc", subnet->vpc_id) && matches(search, &resource))
            candidates_add(search->found, mem_string(resource.arn), subnet->zone, subnet->id, 0);
    }
    return 0;
}

/* ---- DB instances */

static int visit_database(struct search *search, const Database__Instance *instance)
{
    const char *zones = map_value(search->target->parameters, search->target->n_parameters,
                                  "availabilityZoneIdentifiers");
    scope(text_free) char *arn = db_arn(search->settings, &db_instances, instance->name);
    scope(db_parts_fini) struct db_parts parts = {0};
    int r = db_parts_read(search->txn, instance, &parts);

    if (r < 0 || !db_is_available(instance, &parts) ||
        (zones && !comma_list_has(zones, parts.worker->zone)))
        return err_up(r);
    if (matches(search,
                &(struct resource){arn,
                                   {parts.worker->zone, instance->name, instance->spec->engine},
                                   instance->tags,
                                   .tag_count = instance->n_tags}))
        candidates_add(search->found, steal(arn), parts.worker->zone, parts.worker->name,
                       parts.task->seq);
    return 0;
}

static int scan_databases(struct search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &db_instances.table);
    const Database__Instance *instance;

    while (scan_next(&scan, &instance))
        scan.error = visit_database(search, instance);
    return err_up(scan.error);
}

int candidates_find(struct txn *txn, const State__Settings *settings, const Fis__Target *target,
                    struct candidates *out)
{
    struct search search = {txn, settings, target, resource_type_named(target->resource_type),
                            .found = out};

    switch (search.type->kind) {
    case RESOURCE_TASK:
        return err_up(table_clusters(txn, 0, scan_cluster_tasks, &search));
    case RESOURCE_CLUSTER:
        return err_up(table_clusters(txn, 0, visit_cluster, &search));
    case RESOURCE_INSTANCE:
    case RESOURCE_SPOT_INSTANCE:
        return err_up(connected_workers(txn, visit_worker, &search));
    case RESOURCE_SUBNET:
        return err_up(scan_subnets(&search));
    case RESOURCE_DATABASE:
        return err_up(scan_databases(&search));
    case RESOURCE_FOREIGN:
        break;
    }
    return 0;
}
