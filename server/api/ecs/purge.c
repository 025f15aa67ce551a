#include "server/api/ecs/purge.h"

#include <sys/param.h>

#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/apply_internal.h"

enum {
    RETRY_MS = 60 * 60 * 1000, /* While other records refer to it. */
    SERVICE_STEPS = 25,        /* Of AdvanceQueues. A service has up to about 200 records. */
};

static int set_timer(struct apply *a, uint64_t after_ms, uint64_t kind, uint64_t seq)
{
    return err_up(state_timer_set(
        a->txn, &(struct state_timer){a->now_ms + after_ms, TIMER_PURGE, kind, seq}, true));
}

int purge_later(struct apply *a, enum purged kind, uint64_t seq)
{
    return apply_is_before(a, LEVEL_PURGE) ? 0 : err_up(set_timer(a, PURGE_AFTER_MS, kind, seq));
}

/* ---- removal */

static int note_seq(void *found, struct txn *txn, uint64_t seq)
{
    (void)txn, (void)seq;
    *(bool *)found = true;
    return WALK_STOP;
}

static int note_key(void *found, struct txn *txn, struct bytes key, struct bytes value)
{
    (void)key, (void)value;
    return note_seq(found, txn, 0);
}

/* Remove a name from its index, unless a newer record has taken it. */
static int drop_name(struct txn *txn, enum table index, struct key name, uint64_t seq)
{
    uint64_t newest;
    int r = record_get_seq(txn, index, &name, &newest);

    if (r == 0 && newest == seq)
        r = record_drop(txn, index, &name);
    return r < 0 ? err_up(r) : 0;
}

static int remove_service(struct apply *a, const State__Service *service)
{
    static const struct record_table *const tables[] = {
        &service_deployment_table, &service_revision_table, &ecs_deployment_table,
        &service_event_table, &ecs_service_table};
    const struct key listed = key_numbers(service->cluster_seq, service->seq);
    scope(scan_fini) struct scan scan =
        scan_rollouts(a->txn, &service_deployment_table, service->seq);
    const State__ServiceDeployment *rollout;
    int r;

    while (scan_next(&scan, &rollout))
        scan.error = code_deployment_delete(a, rollout);
    r = scan.error;
    for (size_t i = 0; i < sizeof tables / sizeof *tables && r == 0; i++)
        r = table_del_prefix(a->txn, tables[i], key_number(service->seq));
    if (r == 0)
        r = record_drop(a->txn, TABLE_SERVICE_OF_CLUSTER, &listed);
    if (r == 0)
        r = drop_name(a->txn, TABLE_SERVICE_NAME,
                      key_with_text(key_number(service->cluster_seq), service->name), service->seq);
    apply_changed(a, CHANGE_SERVICE, service->seq);
    a->timer_steps -= MIN(a->timer_steps, SERVICE_STEPS);
    return err_up(r);
}

/* Its stopped tasks are left if the clock has jumped, and Expire has not caught up. */
static int purge_service(struct apply *a, uint64_t seq, bool *out_is_needed)
{
    scope(service_record_free) State__Service *service = NULL;
    int r = table_service(a->txn, seq, &service);

    if (r == 0)
        r = table_tasks_of_service(a->txn, seq, 0, note_seq, out_is_needed);
    if (r == 0 && !*out_is_needed)
        r = remove_service(a, service);
    return r < 0 ? err_up(r) : 0;
}

static int cluster_is_needed(struct txn *txn, uint64_t seq, bool *out)
{
    static const enum table indexes[] = {TABLE_SERVICE_OF_CLUSTER, TABLE_WORKER_OF_CLUSTER,
                                         TABLE_VOLUME_NAME};
    const struct key prefix = key_number(seq);
    int r = table_tasks_of_cluster(txn, seq, true, 0, note_seq, out);

    for (size_t i = 0; i < sizeof indexes / sizeof *indexes && r == 0; i++)
        r = record_walk(txn, indexes[i], &prefix, prefix.len, note_key, out);
    return err_up(r);
}

static int purge_cluster(struct apply *a, uint64_t seq, bool *out_is_needed)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_cluster(a->txn, seq, &cluster);

    if (r == 0)
        r = cluster_is_needed(a->txn, seq, out_is_needed);
    if (r != 0 || *out_is_needed)
        return r < 0 ? err_up(r) : 0;
    r = table_del(a->txn, &cluster_table, cluster);
    if (r == 0)
        r = table_del_at(a->txn, &cluster_count_table, key_number(seq));
    if (r == 0)
        r = drop_name(a->txn, TABLE_CLUSTER_NAME, key_text(cluster->name), seq);
    apply_changed(a, CHANGE_CLUSTER, seq);
    return err_up(r);
}

int purge_fire(struct apply *a, const struct state_timer *timer)
{
    bool is_needed = false;
    int r = state_timer_set(a->txn, timer, false);

    if (r == 0)
        r = (timer->owner == PURGED_SERVICE ? purge_service : purge_cluster)(a, timer->seq,
                                                                             &is_needed);
    if (r == 0 && is_needed)
        r = set_timer(a, RETRY_MS, timer->owner, timer->seq);
    return err_up(r);
}
