/* UpdateContainerInstancesState, DeregisterContainerInstance. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/capacity_strategy.h"
#include "server/api/ecs/instance/apply.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/lost.h"
#include "server/api/elbv2/task_targets.h"
#include "server/api/hooks.h"
#include "server/base/text.h"

#define DRAINING STATE__WORKER_STATUS__WORKER_DRAINING
#define INACTIVE STATE__WORKER_STATUS__WORKER_INACTIVE

static int not_found(struct apply *a, const char *what)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                        "Referenced container instance %s not found.", what);
}

/* ---- ACTIVE and DRAINING */

/* Add the worker's new status to the log of state changes. */
static int record_status_change(struct apply *a, const State__Worker *worker)
{
    struct loaded *usage;
    int r = load_usage(a, worker->seq, &usage);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    state_changes_add_instance(a, worker, usage->usage->connected);
    return 0;
}

int worker_set_status(struct apply *a, struct loaded *loaded, State__WorkerStatus status)
{
    State__Worker *worker = loaded->worker;

    if (worker->status == INACTIVE || worker->status == status)
        return 0;
    worker->status = status;
    worker->draining_ms = status == DRAINING ? a->now_ms : 0;
    worker->drain_deadline_ms = 0;
    worker->reclaimed = false;
    worker->scaled_in = false;
    loaded->changed = true;
    return err_up(record_status_change(a, worker));
}

int worker_reclaim(struct apply *a, struct loaded *loaded, uint64_t deadline_ms)
{
    int r = worker_set_status(a, loaded, DRAINING);

    if (r < 0 || loaded->worker->status != DRAINING)
        return err_up(r);
    loaded->worker->drain_deadline_ms = deadline_ms;
    loaded->worker->reclaimed = true;
    loaded->changed = true;
    return err_up(task_targets_shorten_drain(a, loaded->seq, deadline_ms));
}

static int set_requested_status(struct apply *a, struct loaded *loaded, bool drain)
{
    int r = worker_set_status(a, loaded, drain ? DRAINING : STATE__WORKER_STATUS__WORKER_ACTIVE);

    if (r == 0 && !drain)
        r = worker_forgive_losses(a, loaded);
    return err_up(r < 0 ? r : HOOKS_CALL(worker_status_set, a, loaded->seq));
}

/* Missing instances are not refused here: the renderer reports them in failures[]. */
static int update_instances(struct apply *a,
                            const Ecs__UpdateContainerInstancesStateRequest *request)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    bool drain = request->status == ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING;
    int r = find_cluster(a, request->cluster, &cluster);

    if (r != 0)
        return out_up(r);
    for (size_t i = 0; i < request->n_container_instances; i++) {
        struct loaded *loaded;

        r = find_instance(a, cluster->seq, request->container_instances[i], &loaded);
        if (r == 0)
            r = set_requested_status(a, loaded, drain);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}

/* ---- a single worker, by the name that the operator uses */

struct name_search {
    const char *name;
    bool inactive_too; /* Also match INACTIVE workers, but only by id. */
    uint64_t seq, connected_seq;
    size_t count, connected_count;
    char *connected_address;
};

static int add_match(struct name_search *name_search, struct txn *txn, const State__Worker *worker)
{
    State__WorkerUsage *usage;
    int r = table_worker_usage(txn, worker->seq, &usage);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    name_search->seq = worker->seq;
    name_search->count++;
    if (usage->connected) {
        name_search->connected_seq = worker->seq;
        /* An older record at the same address has only not been declared lost yet. */
        name_search->connected_count +=
            !text_equals(name_search->connected_address, worker->address);
        message_set_text(&name_search->connected_address, mem_string(worker->address));
    }
    state__worker_usage__free_unpacked(usage, NULL);
    return 0;
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct name_search *name_search = context;
    State__Worker *worker;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if ((worker->status != INACTIVE && strcmp(worker->name, name_search->name) == 0) ||
        ((worker->status != INACTIVE || name_search->inactive_too) &&
         strcmp(worker->id, name_search->name) == 0))
        r = add_match(name_search, txn, worker);
    state__worker__free_unpacked(worker, NULL);
    return err_up(r);
}

int worker_find_to_remove(struct txn *txn, const char *name, State__Worker **out)
{
    struct name_search name_search = {.name = name, .inactive_too = true};
    int r = table_workers_containing(txn, name, each_worker, &name_search);

    free(name_search.connected_address);
    if (r < 0)
        return err_up(r);
    return name_search.count == 1 ? table_worker(txn, name_search.seq, out) : TABLE_ABSENT;
}

/* Load a worker by name or id. A reinstalled machine has two records. Its name means
 * the connected one, except for a removal, where the operator more likely means the other. */
static int load_by_name(struct apply *a, const char *name, bool is_removal, struct loaded **out)
{
    struct name_search name_search = {.name = name, .inactive_too = is_removal};
    int r = table_workers_containing(a->txn, name, each_worker, &name_search);

    free(name_search.connected_address);
    if (r < 0)
        return err_up(r);
    if (name_search.count > 1 && name_search.connected_count == 1 && !is_removal &&
        !apply_is_before(a, LEVEL_CONNECTED_WORKER))
        return err_up(load_worker(a, name_search.connected_seq, out));
    if (name_search.count == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "there is no worker \"%.64s\"", name);
    if (name_search.count > 1)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "%zu workers are named \"%.64s\": specify one by its id",
                            name_search.count, name);
    return err_up(load_worker(a, name_search.seq, out));
}

/* Managed scaling decided on slightly stale data: since then the worker may have received a task,
 * or the operator may have drained it. */
static int scale_in(struct apply *a, struct loaded *loaded)
{
    bool is_idle;
    int r = worker_is_idle(a->txn, loaded->worker, &is_idle);

    if (r < 0)
        return err_up(r);
    if (!is_idle || loaded->worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
                            "The worker has tasks or a volume that holds one, or is not ACTIVE.");
    r = worker_set_status(a, loaded, DRAINING);
    loaded->worker->scaled_in = true;
    return err_up(r);
}

static int update_by_name(struct apply *a, const Command__UpdateContainerInstancesState *body)
{
    bool drain = body->request->status == ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING;
    uint64_t deadline_ms = drain && body->drain_ms ? a->now_ms + body->drain_ms : 0;
    struct loaded *loaded;
    int r = load_by_name(a, body->worker, false, &loaded);

    if (r != 0)
        return out_up(r);
    if (body->scale_in)
        return out_up(scale_in(a, loaded));
    r = set_requested_status(a, loaded, drain);
    if (r < 0)
        return err_up(r);
    loaded->changed |= loaded->worker->drain_deadline_ms != deadline_ms;
    loaded->worker->drain_deadline_ms = deadline_ms;
    loaded->changed |= !loaded->worker->reclaimed != !body->reclaim;
    loaded->worker->reclaimed = drain && body->reclaim;
    a->result->seq = loaded->seq;
    return deadline_ms ? err_up(task_targets_shorten_drain(a, loaded->seq, deadline_ms)) : 0;
}

int apply_update_container_instances_state(struct apply *a, const void *message)
{
    const Command__UpdateContainerInstancesState *body = message;

    if (!body->request)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command has no request.");
    return out_up(*body->worker ? update_by_name(a, body) : update_instances(a, body->request));
}

/* ---- DeregisterContainerInstance */

/* Tasks in a lost worker's grace time do not count, since deregistration ends it. */
static int has_tasks(struct apply *a, const State__Worker *worker, bool *out)
{
    struct loaded *usage;
    uint32_t in_grace = 0;
    int r = load_usage(a, worker->seq, &usage);

    if (r == 0)
        r = lost_tasks_in_grace(a, worker, &in_grace);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = usage->usage->running_tasks + usage->usage->pending_tasks > in_grace;
    return 0;
}

int worker_deregister(struct apply *a, struct loaded *loaded)
{
    struct loaded *count;
    uint32_t *counter;
    int r = load_cluster_count(a, loaded->worker->cluster_seq, &count);

    if (r == 0)
        counter = worker_counter(count->count, loaded->worker->capacity_provider);
    if (r != 0 || *counter == 0)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    --*counter;
    count->changed = true;
    loaded->worker->status = INACTIVE;
    loaded->worker->draining_ms = 0;
    loaded->worker->drain_deadline_ms = 0;
    loaded->worker->scaled_in = false;
    loaded->worker->deregistered_ms = a->now_ms;
    loaded->changed = true;
    a->result->seq = loaded->seq;
    r = record_status_change(a, loaded->worker);
    if (r == 0 && loaded->worker->grace_ms != 0)
        r = lost_tasks_update(a, loaded->worker, loaded->worker->lost_reason);
    return err_up(r);
}

/* Remove a worker permanently. Its record is kept so that its key is refused. */
static int remove_by_name(struct apply *a, const char *name)
{
    struct loaded *loaded;
    int r = load_by_name(a, name, true, &loaded);

    if (r == 0 && loaded->worker->status != INACTIVE)
        r = worker_deregister(a, loaded);
    if (r != 0)
        return out_up(r);
    a->result->seq = loaded->seq;
    loaded->worker->removed_ms = a->now_ms ? a->now_ms : 1; /* 0 would mean "not removed". */
    loaded->changed = true;
    return err_up(worker_lose_all(a, loaded, "Worker removed."));
}

int apply_deregister_container_instance(struct apply *a, const void *message)
{
    const Command__DeregisterContainerInstance *body = message;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    const Ecs__DeregisterContainerInstanceRequest *request = body->request;
    struct loaded *loaded = NULL;
    bool busy = false;
    int r;

    if (*body->worker)
        return out_up(remove_by_name(a, body->worker));
    if (!request)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command has no request.");
    r = find_cluster(a, request->cluster, &cluster);
    if (r != 0)
        return out_up(r);
    r = find_instance(a, cluster->seq, request->container_instance, &loaded);
    if (r == TABLE_ABSENT || (r == 0 && loaded->worker->status == INACTIVE))
        return not_found(a, request->container_instance ? request->container_instance : "");
    if (r == 0)
        r = has_tasks(a, loaded->worker, &busy);
    if (r < 0)
        return err_up(r);
    if (busy && !request->force)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "Found running tasks on the instance.");
    return err_up(worker_deregister(a, loaded));
}
