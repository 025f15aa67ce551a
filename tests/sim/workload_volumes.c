#include "tests/sim/workload_volumes.h"

#include <stdlib.h>
#include <string.h>

#include "proto/limits/volumes.h"
#include "server/api/render.h"
#include "server/api/volumes/apply.h"
#include "server/api/volumes/inventory.h"
#include "server/api/volumes/orders.h"
#include "server/api/volumes/standby/history.h"
#include "server/base/must.h"
#include "server/manager/features/volumes/volume_jobs.h"
#include "server/services/efs/api/tables.h"
#include "storage/log.h"
#include "tests/sim/sim_controllers.h"
#include "tests/sim/sim_manager_internal.h"
#include "tests/sim/sim_standby.h"
#include "tests/sim/sim_volumes.h"
#include "tests/sim/stateful_facts.h"
#include "tests/sim/world.h"

enum {
    TICK_US = SIM_S / 2,
    SYNC_MAX_US = 3 * SIM_S, /* Between two exchanges of one worker. */
    STEP_FAILS_PPM = 20000,
    PORT = 4514,
};

/* What an agent has received and not yet executed, and has found and not yet sent. */
struct syncer {
    Volume__SyncResponse *response;
    Volume__Report *report;
    uint64_t due_us;
};

struct volume_workload {
    struct workload workload;
    struct stateful_facts facts;
    struct syncer syncers[PLAN_WORKERS];
};

static void syncer_fini(struct syncer *syncer)
{
    message_free((ProtobufCMessage *)steal(syncer->response));
    message_free((ProtobufCMessage *)steal(syncer->report));
}

/* ---- the steps of a move; each returns its problem, or "" */

/* A worker's address is its name. */
static const char *copy(const struct world *world, struct sim_worker *source,
                        const Volume__Order *order)
{
    struct sim_worker *target = world->workers[strtoul(order->peer_address + 1, NULL, 10) - 1];
    struct sim_directory *from = sim_volumes_entry(sim_worker_volumes(source), order->volume);
    struct sim_directory *to = sim_volumes_entry(sim_worker_volumes(target), order->volume);

    if (!sim_volumes_has(sim_worker_volumes(source), from))
        return "there is no such directory";
    if (!sim_worker_is_up(target) || to->incoming_job != order->job_id ||
        net_is_cut(world->net, sim_worker_host(source), sim_worker_host(target)))
        return "the target does not respond";
    to->incoming_version = from->version;
    return "";
}

static const char *install(struct sim_volumes *volumes, struct sim_directory *directory,
                           const Volume__Order *order)
{
    if (directory->incoming_version == 0) /* The order was repeated. */
        return "";
    if (directory->version != 0 && !order->in_place)
        return "the directory exists";
    sim_volumes_replace(volumes, directory, directory->incoming_version);
    directory->incoming_version = 0;
    return "";
}

/* Archives are not modelled: their orders get no result. */
static bool is_actor(const Volume__Order *order)
{
    return order->kind != VOLUME__JOB_KIND__JOB_ARCHIVE && order->step != VOLUME__STEP__STEP_STOP &&
           order->is_source ==
               (order->step == VOLUME__STEP__STEP_COPY || order->step == VOLUME__STEP__STEP_FINISH);
}

static const char *run_step(struct workload *workload, struct sim_worker *worker,
                            const Volume__Order *order)
{
    struct sim_volumes *volumes = sim_worker_volumes(worker);
    struct sim_directory *directory = sim_volumes_entry(volumes, order->volume);

    if (order->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        return "";
    if (workload_injects(workload, STEP_FAILS_PPM))
        return "the disk is full";
    if (order->from_state)
        return sim_standby_step(workload->world, worker, order);
    if (order->is_source)
        return copy(workload->world, worker, order);
    if (order->step == VOLUME__STEP__STEP_INSTALL)
        return install(volumes, directory, order);
    directory->incoming_job = order->job_id;
    return "";
}

/* ---- an agent */

static void add_result(Volume__Report *report, const Volume__Order *order, const char *problem)
{
    Volume__StepResult *result = (void *)message_new(&volume__step_result__descriptor);

    result->volume = mem_string(order->volume);
    result->job_id = order->job_id;
    result->step = order->step;
    result->problem = mem_string(problem);
    result->port = PORT;
    result->state_ms = order->from_state ? 1 : 0;
    if (order->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        result->snapshot = mem_format("%08llx", (unsigned long long)order->job_id);
    ADD(report, results, result);
}

static int compare_directories(const void *a, const void *b)
{
    return strcmp((*(Volume__Directory *const *)a)->name, (*(Volume__Directory *const *)b)->name);
}

static Volume__Inventory *take_inventory(const struct sim_volumes *volumes, uint64_t index)
{
    Volume__Inventory *inventory = (void *)message_new(&volume__inventory__descriptor);

    inventory->index = index;
    for (size_t i = 0; i < volumes->directories.count; i++) {
        const struct sim_directory *directory =
            idmap_at(&volumes->directories, i, &(struct fact_id){0});
        Volume__Directory *entry;

        if (!sim_volumes_has(volumes, directory))
            continue;
        entry = (void *)message_new(&volume__directory__descriptor);
        entry->name = mem_string(directory->name);
        ADD(inventory, directories, entry);
    }
    if (inventory->n_directories > 1)
        qsort(inventory->directories, inventory->n_directories, sizeof(Volume__Directory *),
              compare_directories);
    return inventory;
}

/* The caller frees the result. */
static Volume__Report *execute(struct workload *workload, struct sim_worker *worker,
                               const Volume__SyncResponse *response, uint64_t wall_ms)
{
    Volume__Report *report = (void *)message_new(&volume__report__descriptor);
    struct sim_volumes *volumes = sim_worker_volumes(worker);

    for (size_t i = 0; i < response->n_removals; i++) {
        struct sim_directory *directory = sim_volumes_entry(volumes, response->removals[i]);

        if (directory->users == 0)
            sim_volumes_replace(volumes, directory, 0);
    }
    for (size_t i = 0; i < response->n_orders; i++)
        if (is_actor(response->orders[i]))
            add_result(report, response->orders[i],
                       run_step(workload, worker, response->orders[i]));
    report->inventory = take_inventory(volumes, response->index);
    sim_standby_execute(workload->world, worker, response, wall_ms, report);
    return report;
}

/* ---- the leader */

static void report_done(struct call *call)
{
    command__command_result__free_unpacked(call->result, NULL);
    message_free((ProtobufCMessage *)call->request);
    free(call);
}

/* File systems have no contents here, so a deleted one counts as erased at once. */
static void add_erasure(struct txn *txn, Volume__Report *report)
{
    scope(scan_fini) struct scan scan = scan_prefix(txn, &file_system_table, key_text(EFS_DELETED));
    const Fs__FileSystem *deleted;

    if (scan_next(&scan, &deleted))
        report->erased_file_system = mem_string(deleted->id + strlen(EFS_DELETED));
}

/* Rounds that find all well are reported as seldom as by an idle worker. A driven cluster waits for
 * an end of all commands, so there they are not repeated at all. */
static bool has_round_news(const struct world *world, struct txn *txn, const State__Worker *worker,
                           const Volume__Report *report)
{
    for (size_t i = 0; i < report->n_rounds; i++) {
        const Volume__RoundResult *round = report->rounds[i];
        scope(volume_record_free) Volume__Volume *volume = NULL;
        const Volume__Standby *known;

        must_do(table_volume_by_name(txn, worker->cluster_seq, round->volumes[0], &volume) >= 0);
        known = volume ? volume->standby : NULL;
        if (known && (strcmp(known->problem, round->problem) != 0 ||
                      (round->current_ms > known->current_ms + LIMIT_STANDBY_REPORT_MS &&
                       (known->current_ms == 0 || !world->plan.is_driven))))
            return true;
    }
    return false;
}

/* Takes ownership of `report`. */
static void submit_if_new(const struct world *world, struct sim_manager *leader, struct txn *txn,
                          const State__Worker *worker, Volume__Report *report)
{
    scope(copy_edits_fini) struct copy_edits edits = {0};
    struct call *call;
    bool has_news;

    must_succeed(inventory_compare(txn, worker, report->inventory, 0, &edits));
    must_succeed(history_compare(txn, worker->seq, report->inventory, &has_news));
    add_erasure(txn, report);
    if (edits.count == 0 && !has_news && report->n_results == 0 &&
        !has_round_news(world, txn, worker, report) && !*report->erased_file_system) {
        message_free(&report->base);
        return;
    }
    report->worker_id = mem_string(worker->id);
    report->session = worker->session;
    call = mem_new(struct call);
    *call = (struct call){.operation = &report_volumes_operation,
                          .write = true,
                          .request = &report->base,
                          .done = report_done};
    core_submit(leader->core, call);
}

/* The caller frees the result. */
static Volume__SyncResponse *respond(struct txn *txn, uint64_t worker_seq)
{
    Volume__SyncResponse *response = (void *)message_new(&volume__sync_response__descriptor);
    struct log_applied applied;

    must_succeed(log_applied_get(txn, &applied));
    response->index = applied.index;
    must_succeed(inventory_expect(txn, worker_seq, response));
    must_succeed(volume_orders_of_worker(txn, worker_seq, response));
    return response;
}

/* ---- the workload */

static void exchange(struct workload *workload, struct sim_worker *worker, struct syncer *syncer,
                     struct sim_manager *leader)
{
    scope(worker_record_free) State__Worker *record = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    uint64_t seq;

    must_succeed(sim_manager_read(leader, &txn));
    if (table_worker_seq(txn, sim_worker_id(worker), &seq) != 0 ||
        table_worker(txn, seq, &record) != 0)
        return;
    if (syncer->report)
        submit_if_new(workload->world, leader, txn, record, steal(syncer->report));
    if (syncer->response)
        syncer->report = execute(workload, worker, syncer->response, manager_wall_ms(leader));
    message_free((ProtobufCMessage *)syncer->response);
    syncer->response = respond(txn, seq);
}

static uint64_t tick(struct workload *workload)
{
    const struct world *world = workload->world;
    struct sim_manager *leader = world_leader(world);

    for (size_t i = 0; i < world->plan.workers; i++) {
        struct syncer *syncer = &((struct volume_workload *)workload)->syncers[i];
        struct sim_worker *worker = world->workers[i];

        if (!sim_worker_is_up(worker))
            syncer_fini(syncer);
        if (world->sim.now_us < syncer->due_us || !sim_worker_is_registered(worker) || !leader ||
            leader->paused || net_is_cut(world->net, leader->host, sim_worker_host(worker)))
            continue;
        syncer->due_us = world->sim.now_us + sim_between(&workload->rng, 0, SYNC_MAX_US);
        exchange(workload, worker, syncer, leader);
    }
    return TICK_US;
}

static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    stateful_facts_applied(&((struct volume_workload *)workload)->facts, command, txn);
}

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    sim_controllers_add(manager, workload, volume_jobs_new());
}

static void volume_workload_free(struct workload *workload)
{
    struct volume_workload *volumes = (struct volume_workload *)workload;

    for (size_t i = 0; i < PLAN_WORKERS; i++)
        syncer_fini(&volumes->syncers[i]);
    stateful_facts_fini(&volumes->facts);
    free(volumes);
}

struct workload *workload_volumes_new(struct world *world)
{
    static const struct workload_type type = {.tick = tick,
                                              .applied = applied,
                                              .add_controllers = add_controllers,
                                              .free = volume_workload_free};
    struct volume_workload *volumes = mem_new(struct volume_workload);

    volumes->workload.type = &type;
    volumes->facts.world = world;
    return &volumes->workload;
}
