#include "tests/sim/sim_standby.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/render.h"
#include "tests/sim/sim_volumes.h"

enum { PORT = 4530, FAILOVER_VERSIONS = 1000 * 1000, ROUND_MS = 10000 };

/* A worker's address is its name. */
static struct sim_worker *worker_at(const struct world *world, const char *address)
{
    return *address ? world->workers[strtoul(address + 1, NULL, 10) - 1] : NULL;
}

static const char *send_state(const struct world *world, struct sim_worker *source,
                              const char *address, uint32_t port, const char *name)
{
    struct sim_worker *target = worker_at(world, address);
    const struct sim_directory *from = sim_volumes_entry(sim_worker_volumes(source), name);
    struct sim_directory *to = target ? sim_volumes_entry(sim_worker_volumes(target), name) : NULL;

    if (!sim_volumes_has(sim_worker_volumes(source), from))
        return "there is no such directory";
    if (!to || port != PORT || !sim_worker_is_up(target) || to->standby_source != source ||
        net_is_cut(world->net, sim_worker_host(source), sim_worker_host(target)))
        return "the target does not respond";
    to->state_version = from->version;
    return "";
}

/* A standing round takes its time after a write, so that a move cannot rely on one. */
static bool is_round_in_progress(struct sim_volumes *volumes, const Volume__StandbyOrder *order,
                                 uint64_t wall_ms)
{
    bool is_in_progress = false;

    for (size_t i = 0; i < order->n_volumes; i++) {
        struct sim_directory *directory = sim_volumes_entry(volumes, order->volumes[i]);

        if (directory->round_version != directory->version) {
            directory->round_version = directory->version;
            directory->round_end_ms = wall_ms + ROUND_MS;
        }
        is_in_progress |= wall_ms < directory->round_end_ms;
    }
    return is_in_progress;
}

static void run_round(const struct world *world, struct sim_worker *source,
                      const Volume__StandbyOrder *order, uint64_t wall_ms, Volume__Report *report)
{
    Volume__RoundResult *round = (void *)message_new(&volume__round_result__descriptor);
    const char *problem = "";

    for (size_t i = 0; i < order->n_volumes; i++) {
        ADD(round, volumes, mem_string(order->volumes[i]));
        if (!*problem)
            problem =
                send_state(world, source, order->peer_address, order->port, order->volumes[i]);
    }
    round->target_seq = order->target_seq;
    round->problem = mem_string(problem);
    round->current_ms = *problem ? 0 : wall_ms;
    ADD(report, rounds, round);
}

static int compare_histories(const void *a, const void *b)
{
    return strcmp((*(Volume__History *const *)a)->volume, (*(Volume__History *const *)b)->volume);
}

/* Earlier states are not modelled, so each volume reports one that never changes. */
static void add_store(struct sim_volumes *volumes, Volume__Inventory *inventory)
{
    inventory->store = (void *)message_new(&volume__store__descriptor);
    inventory->store->free_bytes = UINT64_C(1) << 40;
    inventory->store->port = PORT;
    for (size_t i = 0; i < volumes->directories.count; i++) {
        const struct sim_directory *directory =
            idmap_at(&volumes->directories, i, &(struct fact_id){0});
        Volume__History *history;

        if (!sim_volumes_has(volumes, directory) && directory->state_version == 0)
            continue;
        history = (void *)message_new(&volume__history__descriptor);
        history->volume = mem_string(directory->name);
        ADD(history, states_ms, 1);
        ADD(inventory, histories, history);
    }
    if (inventory->n_histories > 1)
        qsort(inventory->histories, inventory->n_histories, sizeof *inventory->histories,
              compare_histories);
}

void sim_standby_execute(const struct world *world, struct sim_worker *worker,
                         const Volume__SyncResponse *response, uint64_t wall_ms,
                         Volume__Report *report)
{
    struct sim_volumes *volumes = sim_worker_volumes(worker);

    if (!world->plan.has_standbys || !response->keeps_standbys)
        return;
    for (size_t i = 0; i < volumes->directories.count; i++)
        ((struct sim_directory *)idmap_at(&volumes->directories, i, &(struct fact_id){0}))
            ->standby_source = NULL;
    for (size_t i = 0; i < response->n_standbys; i++) {
        const Volume__StandbyOrder *order = response->standbys[i];

        if (order->is_source && *order->peer_address &&
            !is_round_in_progress(volumes, order, wall_ms))
            run_round(world, worker, order, wall_ms, report);
        for (size_t j = 0; j < order->n_volumes && !order->is_source; j++)
            sim_volumes_entry(volumes, order->volumes[j])->standby_source =
                worker_at(world, order->peer_address);
    }
    add_store(volumes, report->inventory);
}

/* After a failover the versions continue far above those that the lost worker may still have. */
static const char *install(struct sim_volumes *volumes, const Volume__Order *order)
{
    struct sim_directory *directory = sim_volumes_entry(volumes, order->volume);

    if (directory->installed_job == order->job_id)
        return "";
    if (directory->state_version == 0)
        return "there is no such state";
    if (*order->aside_name && directory->version != 0)
        sim_volumes_rename(volumes, directory, order->aside_name);
    if (directory->version != 0 && !order->in_place)
        return "the directory exists";
    directory->installed_job = order->job_id;
    if (order->kind == VOLUME__JOB_KIND__JOB_MOVE)
        sim_volumes_replace(volumes, directory, directory->state_version);
    else
        sim_volumes_fail_over(volumes, directory, order->job_id * FAILOVER_VERSIONS);
    return "";
}

const char *sim_standby_step(const struct world *world, struct sim_worker *worker,
                             const Volume__Order *order)
{
    struct sim_directory *directory = sim_volumes_entry(sim_worker_volumes(worker), order->volume);

    if (!order->is_source)
        return install(sim_worker_volumes(worker), order);
    directory->state_version = directory->version;
    return send_state(world, worker, order->peer_address, order->port, order->volume);
}
