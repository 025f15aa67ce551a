#include "scheduler/placement/pool_reservation.h"

#include <stdlib.h>
#include <string.h>

#include "scheduler/placement/capacity_split.h"
#include "scheduler/placement/filter.h"
#include "scheduler/service/daemon.h"
#include "server/base/mem.h"

/* A pool's machines, and the resources of the largest. */
struct machines {
    uint32_t pool;
    const struct worker **workers;
    uint32_t count;
    uint32_t busy; /* Machines with a non-daemon task. */
    uint32_t cpu;
    uint32_t memory;
};

/* The demand of the tasks that wait for capacity. */
struct shortfall {
    bool any;          /* There are such tasks, even if no machine would help them. */
    uint64_t machines; /* Machines for the deployment that needs the most. */
    uint64_t cpu;      /* `cpu` and `memory` are totals over all deployments. */
    uint64_t memory;
};

static uint64_t min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t machines_for(uint64_t amount, uint64_t per_machine)
{
    return per_machine ? (amount + per_machine - 1) / per_machine : 0;
}

static bool is_busy(const struct worker *worker)
{
    list_each (link, &worker->residents) {
        const struct task *task = list_entry(link, struct task, on_worker);

        if (!task->deployment || !service_is_daemon(task->deployment->service))
            return true;
    }
    return worker->in_flight > 0;
}

static void add_machine(struct machines *machines, const struct worker *worker)
{
    if (worker->pool != machines->pool || !worker->active || !worker->connected)
        return;
    machines->workers[machines->count++] = worker;
    machines->busy += is_busy(worker);
    if (worker->cpu > machines->cpu)
        machines->cpu = worker->cpu;
    if (worker->memory > machines->memory)
        machines->memory = worker->memory;
}

/* Return how many of the deployment's tasks fit on an empty machine like this one. */
static uint64_t tasks_on(const struct worker *worker, const struct deployment *deployment)
{
    const struct need *need = &deployment->need;
    uint64_t tasks = need->ports.count || deployment->rules.distinct ? 1 : UINT32_MAX;

    if (need->cpu)
        tasks = min(tasks, worker->cpu / need->cpu);
    if (need->memory)
        tasks = min(tasks, worker->memory / need->memory);
    for (size_t i = 0; i < need->resources.count; i++) {
        const struct resource_amount *amount = &need->resources.resources[i];

        if (amount->count > 0)
            tasks = min(tasks, (uint64_t)(resource_set_get(&worker->resources, amount->name) /
                                          amount->count));
    }
    return tasks;
}

/* Like tasks_on(), for the best machine that the deployment's constraints allow. */
static uint64_t tasks_on_best(const struct view *view, const struct machines *machines,
                              const struct deployment *deployment)
{
    uint64_t best = 0;

    for (uint32_t i = 0; i < machines->count; i++) {
        uint64_t tasks = tasks_on(machines->workers[i], deployment);

        if (tasks > best && filter_is_eligible(view, deployment->service, machines->workers[i]))
            best = tasks;
    }
    return best;
}

static void add_waiting(const struct view *view, const struct machines *machines,
                        const struct deployment *deployment, struct shortfall *shortfall)
{
    uint64_t tasks = share_missing(deployment, machines->pool), each;

    shortfall->any |= tasks > 0;
    /* Capacity has appeared, and the scheduler has not yet determined how many tasks still wait. */
    if (tasks == 0 || deployment->shortage.may_fit || deployment->service->flights > 0)
        return;
    /* If an empty machine does not take the tasks, for whatever reason, another would not
     * either. */
    if (machines->busy < machines->count)
        return;
    each = tasks_on_best(view, machines, deployment);
    if (each == 0)
        return;
    shortfall->machines = max(shortfall->machines, machines_for(tasks, each));
    shortfall->cpu += tasks * deployment->need.cpu;
    shortfall->memory += tasks * deployment->need.memory;
}

static uint32_t machines_needed(const struct machines *machines, const struct shortfall *shortfall)
{
    uint64_t more =
        max(shortfall->machines, max(machines_for(shortfall->cpu, machines->cpu),
                                     machines_for(shortfall->memory, machines->memory)));

    return (uint32_t)min(max(machines->busy + more, shortfall->any), UINT32_MAX);
}

static uint32_t index_of(const struct view *view, const char *pool)
{
    for (size_t i = 0; i < view->pool_count; i++)
        if (strcmp(view->pools[i], pool) == 0)
            return (uint32_t)i;
    return POOL_ANY; /* No worker or service has named it yet. */
}

void reservation_of(const struct view *view, uint64_t cluster_seq, const char *pool,
                    struct reservation *out)
{
    const struct cluster *cluster = seqmap_get(&view->clusters, cluster_seq);
    struct machines machines = {.pool = index_of(view, pool)};
    struct shortfall shortfall = {0};

    *out = (struct reservation){0};
    if (!cluster)
        return;
    machines.workers = mem_new_array(const struct worker *, cluster->worker_count + 1);
    for (size_t i = 0; i < cluster->worker_count; i++)
        add_machine(&machines, cluster->workers[i]);
    list_each (link, &cluster->waiting)
        add_waiting(view, &machines, list_entry(link, struct deployment, waiting), &shortfall);
    out->machines = machines.count;
    out->needed = machines_needed(&machines, &shortfall);
    free(machines.workers);
}

double reservation_percent(const struct reservation *reservation)
{
    if (reservation->machines == 0)
        return reservation->needed ? 200 : 100;
    return 100.0 * reservation->needed / reservation->machines;
}
