#include "server/api/state/record_cache.h"

#include <errno.h>
#include <stdlib.h>

#include "server/api/ec2/map/map_write.h"
#include "server/api/ecs/connect/apply.h"
#include "server/api/ecs/express/groups.h"
#include "server/api/ecs/references.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/base/mem.h"
#include "server/base/must.h"

static size_t slot_of(const struct record_cache *set, enum loaded_kind kind, uint64_t seq)
{
    uint64_t hash = (seq * 8 + (uint64_t)kind) * UINT64_C(0x9e3779b97f4a7c15);
    size_t slot = (size_t)(hash >> 32) & (set->slot_count - 1);

    while (set->slots[slot] != 0) {
        const struct loaded *loaded = set->items[set->slots[slot] - 1];

        if (loaded->kind == kind && loaded->seq == seq)
            break;
        slot = (slot + 1) & (set->slot_count - 1);
    }
    return slot;
}

static struct loaded *find(const struct record_cache *set, enum loaded_kind kind, uint64_t seq)
{
    size_t position = set->slot_count ? set->slots[slot_of(set, kind, seq)] : 0;

    return position ? set->items[position - 1] : NULL;
}

static void grow(struct record_cache *set)
{
    set->cap = set->cap ? set->cap * 2 : 16;
    set->items = mem_resize(set->items, set->cap, sizeof(struct loaded *));
    free(set->slots);
    set->slot_count = set->cap * 2;
    set->slots = mem_new_array(size_t, set->slot_count);
    for (size_t i = 0; i < set->count; i++)
        set->slots[slot_of(set, set->items[i]->kind, set->items[i]->seq)] = i + 1;
}

/* Takes ownership of `message`. */
static struct loaded *add(struct record_cache *set, enum loaded_kind kind, uint64_t seq,
                          ProtobufCMessage *message)
{
    struct loaded *loaded = mem_new(struct loaded);

    if (set->count == set->cap)
        grow(set);
    loaded->kind = kind;
    loaded->seq = seq;
    loaded->message = message;
    set->items[set->count++] = loaded;
    set->slots[slot_of(set, kind, seq)] = set->count;
    return loaded;
}

/* Common tail of the load_...() functions below. `r` is the result of reading the record. */
static int loaded(struct apply *a, enum loaded_kind kind, uint64_t seq, int r,
                  ProtobufCMessage *message, struct loaded **out)
{
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    *out = add(&a->loaded, kind, seq, message);
    return 0;
}

int load_cluster_count(struct apply *a, uint64_t cluster_seq, struct loaded **out)
{
    State__ClusterCount *count = NULL;
    int r;

    *out = find(&a->loaded, LOADED_CLUSTER_COUNT, cluster_seq);
    if (*out)
        return 0;
    r = table_cluster_count(a->txn, cluster_seq, &count);
    r = loaded(a, LOADED_CLUSTER_COUNT, cluster_seq, r, (ProtobufCMessage *)count, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int load_service(struct apply *a, uint64_t service_seq, struct loaded **out)
{
    State__Service *service = NULL;
    int r;

    *out = find(&a->loaded, LOADED_SERVICE, service_seq);
    if (*out)
        return 0;
    r = table_service(a->txn, service_seq, &service);
    r = loaded(a, LOADED_SERVICE, service_seq, r, (ProtobufCMessage *)service, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int load_deployment(struct apply *a, uint64_t service_seq, uint64_t deployment_seq,
                    struct loaded **out)
{
    State__Deployment *deployment = NULL;
    int r;

    *out = find(&a->loaded, LOADED_DEPLOYMENT, deployment_seq);
    if (*out)
        return (*out)->deployment->service_seq == service_seq ? 0 : TABLE_ABSENT;
    r = table_deployment(a->txn, service_seq, deployment_seq, &deployment);
    r = loaded(a, LOADED_DEPLOYMENT, deployment_seq, r, (ProtobufCMessage *)deployment, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int load_worker(struct apply *a, uint64_t worker_seq, struct loaded **out)
{
    State__Worker *worker = NULL;
    int r;

    *out = find(&a->loaded, LOADED_WORKER, worker_seq);
    if (*out)
        return 0;
    r = table_worker(a->txn, worker_seq, &worker);
    r = loaded(a, LOADED_WORKER, worker_seq, r, (ProtobufCMessage *)worker, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int read_worker(struct apply *a, uint64_t worker_seq, const State__Worker **out)
{
    State__Worker *worker;
    int r = table_worker_in(&a->memory, a->txn, worker_seq, &worker);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    *out = worker;
    return 0;
}

int load_usage(struct apply *a, uint64_t worker_seq, struct loaded **out)
{
    State__WorkerUsage *usage = NULL;
    int r;

    *out = find(&a->loaded, LOADED_USAGE, worker_seq);
    if (*out)
        return 0;
    r = table_worker_usage(a->txn, worker_seq, &usage);
    r = loaded(a, LOADED_USAGE, worker_seq, r, (ProtobufCMessage *)usage, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int load_service_deployment(struct apply *a, uint64_t service_seq, uint64_t deployment_seq,
                            struct loaded **out)
{
    State__ServiceDeployment *record = NULL;
    int r;

    *out = find(&a->loaded, LOADED_SERVICE_DEPLOYMENT, deployment_seq);
    if (*out)
        return (*out)->service_deployment->service_seq == service_seq ? 0 : TABLE_ABSENT;
    r = table_service_deployment(a->txn, service_seq, deployment_seq, &record);
    r = loaded(a, LOADED_SERVICE_DEPLOYMENT, deployment_seq, r, (ProtobufCMessage *)record, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

static int write_service(struct apply *a, struct loaded *loaded)
{
    int r = service_register(a, loaded);

    if (r == 0)
        r = service_join_groups(a, loaded);
    if (r == 0)
        r = service_sync_endpoints(a, loaded);
    apply_changed(a, CHANGE_SERVICE, loaded->seq);
    if (r >= 0)
        r = table_put_service(a->txn, loaded->service);
    if (r < 0 || loaded->service->status != STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return err_up(r);
    r = references_update(a->txn, REFERRER_SERVICE, loaded->seq); /* Its groups are unused now. */
    return err_up(r < 0 ? r : express_groups_release(a, loaded->service));
}

static int write_worker(struct apply *a, const State__Worker *worker)
{
    int r = map_update_worker(a, worker);

    apply_changed(a, CHANGE_WORKER, worker->seq);
    return err_up(r < 0 ? r : table_put_worker(a->txn, worker));
}

static int write_usage(struct apply *a, const struct loaded *loaded)
{
    const State__WorkerUsage *usage = loaded->usage;

    apply_add_change(
        a, (struct change){
               .kind = loaded->changed ? CHANGE_WORKER : CHANGE_USAGE,
               .seq = loaded->seq,
               .usage = {usage->n_ports + usage->n_resources == 0, usage->cpu, usage->memory},
           });
    return err_up(table_put_worker_usage(a->txn, loaded->seq, usage));
}

static int write_one(struct apply *a, struct loaded *loaded)
{
    switch (loaded->kind) {
    case LOADED_CLUSTER_COUNT:
        apply_changed(a, CHANGE_CLUSTER, loaded->seq);
        return err_up(table_put_cluster_count(a->txn, loaded->seq, loaded->count));
    case LOADED_SERVICE:
        return err_up(write_service(a, loaded));
    case LOADED_DEPLOYMENT:
        if (loaded->changed)
            apply_changed(a, CHANGE_SERVICE, loaded->deployment->service_seq);
        return err_up(table_put_deployment(a->txn, loaded->deployment));
    case LOADED_WORKER:
        return err_up(write_worker(a, loaded->worker));
    case LOADED_USAGE:
        return err_up(write_usage(a, loaded));
    case LOADED_SERVICE_DEPLOYMENT: /* No view includes this record, so no change is reported. */
        return err_up(table_put(a->txn, &service_deployment_table, loaded->service_deployment));
    }
    return 0;
}

int record_cache_write(struct apply *a)
{
    int r = 0;

    for (size_t i = 0; i < a->loaded.count && r == 0; i++)
        if (a->loaded.items[i]->changed || a->loaded.items[i]->counted)
            r = write_one(a, a->loaded.items[i]);
    return err_up(r);
}

void record_cache_fini(struct record_cache *set)
{
    for (size_t i = 0; i < set->count; i++) {
        protobuf_c_message_free_unpacked(set->items[i]->message, NULL);
        free(set->items[i]);
    }
    free(set->items);
    free(set->slots);
    *set = (struct record_cache){0};
}
