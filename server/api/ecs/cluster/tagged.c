#include "server/api/ecs/cluster/tagged.h"

#include <string.h>

#include "server/api/ecs/tables.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"

/* Point `out` at the tags in a message. In an unpacked record, a submessage that was never
 * specified is NULL. */
#define TAGS_OF(message, out)                                                                      \
    ((out)->holder = &(message)->base, (out)->tags = &(message)->tags,                             \
     (out)->tag_count = &(message)->n_tags)

static int find_cluster(struct txn *txn, const struct arn_resource *resource, struct tagged *out)
{
    State__Cluster *cluster;
    int r = table_cluster_by_name(txn, resource->name, &cluster);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    out->record = &cluster->base;
    out->seq = cluster->seq;
    if (!cluster->spec) {
        cluster->spec = mem_new(Ecs__CreateClusterRequest);
        ecs__create_cluster_request__init(cluster->spec);
    }
    TAGS_OF(cluster->spec, out);
    return cluster->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE ? 0 : TABLE_ABSENT;
}

static int find_definition(struct txn *txn, const struct arn_resource *resource, struct tagged *out)
{
    State__TaskDefinition *definition;
    int r = table_task_definition(txn, resource->name, resource->revision, &definition);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    out->record = &definition->base;
    if (!definition->spec)
        return TABLE_ABSENT;
    TAGS_OF(definition->spec, out);
    return 0;
}

static int find_provider(struct txn *txn, const char *name, struct tagged *out)
{
    State__CapacityProvider *provider;
    int r = table_get(txn, &capacity_provider_table, key_text(name), &provider);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    out->record = &provider->base;
    if (!provider->active || !provider->spec)
        return TABLE_ABSENT;
    TAGS_OF(provider->spec, out);
    return 0;
}

/* The tags are in the request that created it, so a task set of CodeDeploy is not found. */
static int find_task_set(struct txn *txn, uint64_t cluster_seq, const struct arn_resource *resource,
                         struct tagged *out)
{
    scope(service_record_free) State__Service *service = NULL;
    State__ServiceRevision *revision;
    int r = table_service_by_name(txn, cluster_seq, resource->service, &service);

    if (r == 0)
        r = table_newest_rollout(txn, &service_revision_table, service->seq, resource->name,
                                 &revision);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    out->record = &revision->base;
    if (!revision->task_set || service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return TABLE_ABSENT;
    TAGS_OF(revision->task_set, out);
    return 0;
}

static int find_service(struct txn *txn, uint64_t cluster_seq, const char *name, struct tagged *out)
{
    State__Service *service;
    int r = table_service_by_name(txn, cluster_seq, name, &service);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    out->record = &service->base;
    out->seq = service->seq;
    if (!service->spec || service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return TABLE_ABSENT;
    TAGS_OF(service->spec, out);
    return 0;
}

static int find_task(struct txn *txn, uint64_t cluster_seq, const char *id, struct tagged *out)
{
    State__Task *task;
    uint64_t seq;
    int r = table_task_seq(txn, id, &seq);

    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    out->record = &task->base;
    out->seq = seq;
    TAGS_OF(task, out);
    return task->cluster_seq == cluster_seq ? 0 : TABLE_ABSENT;
}

static int find_worker(struct txn *txn, uint64_t cluster_seq, const char *id, struct tagged *out)
{
    State__Worker *worker;
    uint64_t seq;
    int r = table_worker_seq(txn, id, &seq);

    if (r == 0)
        r = table_worker(txn, seq, &worker);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    out->record = &worker->base;
    out->seq = seq;
    TAGS_OF(worker, out);
    return worker->cluster_seq == cluster_seq ? 0 : TABLE_ABSENT;
}

static int find_member(struct txn *txn, const struct arn_resource *resource, struct tagged *out)
{
    State__Cluster *cluster;
    uint64_t cluster_seq;
    int r =
        resource->cluster ? table_cluster_by_name(txn, resource->cluster, &cluster) : TABLE_ABSENT;

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    cluster_seq = cluster->seq;
    state__cluster__free_unpacked(cluster, NULL);
    if (resource->kind == ARN_SERVICE)
        return find_service(txn, cluster_seq, resource->name, out);
    if (resource->kind == ARN_TASK_SET)
        return find_task_set(txn, cluster_seq, resource, out);
    if (resource->kind == ARN_TASK)
        return find_task(txn, cluster_seq, resource->name, out);
    return find_worker(txn, cluster_seq, resource->name, out);
}

int tagged_find(struct txn *txn, const struct arn_resource *resource, struct tagged *out)
{
    struct tagged found = {.kind = resource->kind};
    int r;

    if (resource->kind == ARN_CLUSTER)
        r = find_cluster(txn, resource, &found);
    else if (resource->kind == ARN_TASK_DEFINITION)
        r = find_definition(txn, resource, &found);
    else if (resource->kind == ARN_CAPACITY_PROVIDER)
        r = find_provider(txn, resource->name, &found);
    else
        r = find_member(txn, resource, &found);
    if (r == 0)
        *out = found;
    else
        tagged_fini(&found);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

void tagged_fini(struct tagged *tagged)
{
    if (tagged->record)
        protobuf_c_message_free_unpacked(tagged->record, NULL);
    *tagged = (struct tagged){0};
}
