#include "server/manager/features/capacity/capacity_machines.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/ecs/tables.h"
#include "server/api/operator/tables.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/model/balancing/node_addresses.h"

struct pool_scan {
    const char *pool;
    uint64_t wall_ms;
    struct capacity_machines *machines;
};

static bool serves_balancers(const State__Worker *worker)
{
    for (size_t i = 0; i < worker->n_attributes; i++) {
        const char *name = worker->attributes[i]->name;

        if (name && strcmp(name, BALANCER_ATTRIBUTE) == 0)
            return true;
    }
    return false;
}

static uint64_t since(uint64_t then_ms, uint64_t wall_ms)
{
    return wall_ms > then_ms ? wall_ms - then_ms : 0;
}

/* Get the time when the zone was closed; 0 if it is open. */
static int find_closed_ms(struct txn *txn, const char *name, uint64_t *out_ms)
{
    State__Zone *zone;
    int r = table_get(txn, &zone_table, key_text(name), &zone);

    *out_ms = 0;
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (zone->status != STATE__ZONE_STATUS__ZONE_OPEN)
        *out_ms = zone->changed_ms;
    state__zone__free_unpacked(zone, NULL);
    return 0;
}

/* The command does not know about closed zones. If the machines that it starts there were kept, the
 * pool would keep growing while the zone is closed. */
static void set_state(struct pool_machine *machine, const State__Worker *worker, uint64_t closed_ms,
                      uint64_t wall_ms)
{
    machine->age_ms = since(worker->registered_ms, wall_ms);
    if (worker->scaled_in) {
        machine->state = MACHINE_LEAVING;
        machine->state_ms = since(worker->draining_ms, wall_ms);
    } else if (worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE ||
               worker->registered_ms < closed_ms) {
        machine->state = MACHINE_UNAVAILABLE;
    } else if (closed_ms != 0 || !machine->is_connected) {
        machine->state = MACHINE_LOST;
        machine->state_ms = closed_ms ? machine->age_ms : since(worker->silent_ms, wall_ms);
    } else {
        machine->state = MACHINE_READY;
    }
}

int capacity_machine_describe(struct txn *txn, const State__Worker *worker, uint64_t wall_ms,
                              struct pool_machine *out)
{
    State__WorkerUsage *usage;
    uint64_t closed_ms;
    bool is_idle = false;
    int r = find_closed_ms(txn, worker->zone, &closed_ms);

    if (r == 0)
        r = worker_is_idle(txn, worker, &is_idle);
    if (r == 0)
        r = table_worker_usage(txn, worker->seq, &usage);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = (struct pool_machine){.zone = worker->zone,
                                 .is_connected = usage->connected,
                                 .has_tasks = usage->running_tasks + usage->pending_tasks > 0,
                                 .is_spare = is_idle && !serves_balancers(worker)};
    set_state(out, worker, closed_ms, wall_ms);
    state__worker_usage__free_unpacked(usage, NULL);
    return 0;
}

/* Takes ownership of `worker`. */
static int add(struct pool_scan *pool_scan, struct txn *txn, State__Worker *worker)
{
    struct capacity_machines *machines = pool_scan->machines;
    size_t at = machines->count++;
    int r;

    machines->items = mem_resize(machines->items, machines->count, sizeof *machines->items);
    machines->records = mem_resize(machines->records, machines->count, sizeof(State__Worker *));
    machines->records[at] = worker;
    r = capacity_machine_describe(txn, worker, pool_scan->wall_ms, &machines->items[at]);
    if (r == 0)
        machines->ready_count += machines->items[at].state == MACHINE_READY;
    return err_up(r);
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct pool_scan *pool_scan = context;
    State__Worker *worker;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE &&
        strcmp(worker->capacity_provider, pool_scan->pool) == 0)
        return err_up(add(pool_scan, txn, worker));
    state__worker__free_unpacked(worker, NULL);
    return 0;
}

int capacity_machines_read(struct env *env, const struct managed_pool *pool, uint64_t wall_ms,
                           struct capacity_machines *out)
{
    struct pool_scan pool_scan = {pool->name, wall_ms, out};
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = table_workers(txn, pool->cluster_seq, 0, each_worker, &pool_scan);
    return err_up(r);
}

void capacity_machines_fini(struct capacity_machines machines)
{
    for (size_t i = 0; i < machines.count; i++)
        state__worker__free_unpacked(machines.records[i], NULL);
    free(machines.records);
    free(machines.items);
}

bool capacity_machine_is_replaced(const struct capacity_machines *machines, size_t index)
{
    for (size_t i = 0; i < machines->count; i++)
        if (machines->items[i].state != MACHINE_LEAVING &&
            strcmp(machines->records[i]->name, machines->records[index]->name) == 0)
            return true;
    return false;
}
