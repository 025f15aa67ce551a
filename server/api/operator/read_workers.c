/* The operator's operations on workers: ListWorkers, DrainWorker, ActivateWorker, RemoveWorker. */
#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/operator.pb-c.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ecs/instance/flapping.h"
#include "server/api/ecs/instance/shutdown.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/peek.h"
#include "server/api/operator/api.h"
#include "server/api/render.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/network/cidr.h"
#include "server/model/network/subnet_set.h"
#include "server/model/task/attributes.h"

enum { REMOVED_LISTED_MS = 60 * 60 * 1000 }; /* The record stays, so that its key is refused. */

/* Caches the last cluster read, because most workers belong to the same one. */
struct workers {
    Operator__ListWorkersResponse *response;
    State__Cluster *cluster;
    uint64_t now_ms;
};

static int cluster_of(struct txn *txn, uint64_t cluster_seq, State__Cluster **cluster)
{
    int r;

    if (*cluster && (*cluster)->seq == cluster_seq)
        return 0;
    cluster_record_free(steal(*cluster));
    r = table_cluster(txn, cluster_seq, cluster);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static Operator__Worker *describe(const State__Worker *worker, const State__WorkerUsage *usage,
                                  const char *cluster)
{
    Operator__Worker *out = mem_new(Operator__Worker);

    operator__worker__init(out);
    out->name = mem_string(worker->name);
    out->id = mem_string(worker->id);
    out->cluster = mem_string(cluster);
    out->zone = mem_string(worker->zone);
    out->capacity_provider = mem_string(worker->capacity_provider);
    out->status = mem_string(render_worker_status(worker->status));
    out->release = mem_string(worker->version);
    SET(out, connected, usage->connected);
    if (attribute_find(worker, EFS_ATTRIBUTE EFS_POOL))
        SET(out, has_file_system_pool, true);
    SET(out, running_tasks, as_count(usage->running_tasks));
    SET(out, pending_tasks, as_count(usage->pending_tasks));
    if (*worker->impairment)
        out->impairment = mem_string(worker->impairment);
    if (worker_is_flapping(worker) && worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE) {
        SET(out, flapping_losses, as_count(worker->recent_losses));
        SET_TIME(out, flapping_until,
                 usage->connected ? worker->returned_ms + worker->flapping_ms : 0);
    }
    SET_TIME(out, draining_since, worker->draining_ms);
    if (!worker_is_shutting_down(worker))
        SET_TIME(out, drain_deadline, worker->drain_deadline_ms);
    return out;
}

static void describe_host(const Network__Host *host, Operator__Worker *out)
{
    char first[CIDR_TEXT_BYTES];

    if (!host || !host->subnet)
        return;
    out->subnet = mem_format("%s/%d", ipv4_print(host->subnet, first), WORKER_SUBNET_PREFIX);
    out->overlay = mem_string(host->overlay == NETWORK__OVERLAY__OVERLAY_ALWAYS  ? "always"
                              : host->overlay == NETWORK__OVERLAY__OVERLAY_NEVER ? "never"
                                                                                 : "auto");
    if (host->overlay_port)
        SET(out, overlay_port, as_count(host->overlay_port));
}

/* The caller frees *out. */
static int describe_seq(struct txn *txn, uint64_t seq, State__Cluster **cluster,
                        Operator__Worker **out)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(message_free) ProtobufCMessage *peer = NULL;
    int r = table_get(txn, &map_peer_table, key_number(seq), &peer);

    if (r >= 0)
        r = table_worker(txn, seq, &worker);
    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r == 0)
        r = cluster_of(txn, worker->cluster_seq, cluster);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    *out = describe(worker, usage, (*cluster)->name);
    if (peer)
        describe_host(((Network__Peer *)peer)->host, *out);
    return 0;
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct workers *workers = context;
    Operator__Worker *worker;
    struct outline_member removed_ms;
    int r = table_peek_field(txn, &worker_table, seq, "removed_ms", &removed_ms);

    if (r == 0 && removed_ms.value != 0 && removed_ms.value + REMOVED_LISTED_MS < workers->now_ms)
        return WALK_CONTINUE;
    if (r == 0)
        r = describe_seq(txn, seq, &workers->cluster, &worker);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    ADD(workers->response, workers, worker);
    return WALK_CONTINUE;
}

int render_list_workers(struct render *render)
{
    struct workers workers = {.response = render->response, .now_ms = render->now_ms};
    int r = table_all_workers(render->txn, 0, each_worker, &workers);

    cluster_record_free(workers.cluster);
    return err_up(r);
}

static int describe_result(struct render *render, Operator__Worker **out)
{
    State__Cluster *cluster = NULL;
    int r = describe_seq(render->txn, render->result->seq, &cluster, out);

    cluster_record_free(cluster);
    return r > 0 ? render_gone(render) : err_up(r);
}

int render_drain_worker(struct render *render)
{
    return describe_result(render, &((Operator__DrainWorkerResponse *)render->response)->worker);
}

int render_activate_worker(struct render *render)
{
    return describe_result(render, &((Operator__ActivateWorkerResponse *)render->response)->worker);
}

int render_remove_worker(struct render *render)
{
    return describe_result(render, &((Operator__RemoveWorkerResponse *)render->response)->worker);
}
