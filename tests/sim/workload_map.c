#include "tests/sim/workload_map.h"

#include <inttypes.h>

#include "proto/codec/message.h"
#include "server/api/command_build.h"
#include "server/api/ec2/map/map_index.h"
#include "server/api/operation.h"
#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/map_scope.h"
#include "tests/sim/api_client.h"
#include "tests/sim/idmap.h"
#include "tests/sim/sim_manager_internal.h"
#include "tests/sim/world.h"

enum {
    TICK_US = 2 * SIM_S,
    WATCH_MAX_US = 6 * SIM_S, /* Between two updates of one copy. */
    SCOPE_US = 20 * SIM_S,    /* Between two changes of a scope. */
    LOADED_MEMBERS = 16,      /* Per tick. */
    NEW_GROUP_PPM = 15000,    /* Per tick. */
    NEW_HOST_PPM = 3000,      /* This and the next two are per update. */
    LOST_COPY_PPM = 3000,
    OLD_LEADER_PPM = 100000,
};

_Static_assert(WATCH_MAX_US + TICK_US < FACT_MAP_DELAY_MS * SIM_MS, "or L10 fails");

struct watcher {
    Network__Map *copy; /* NULL until the first response. */
    Network__Map *part; /* A second copy, with a scope. */
    uint32_t overlay_port;
    uint64_t due_us;
};

struct map_workload {
    struct workload workload;
    struct api_client client;
    uint64_t groups;
    struct sim_manager *leader, *old_leader;
    struct map_index index; /* The leader's. */
    struct watcher watchers[PLAN_WORKERS];
};

/* ---- facts */

static struct fact_id digest_of(const ProtobufCMessage *message)
{
    scope(buffer_fini) struct buffer packed = {0};
    struct fact_id digest = {0};

    protobuf_c_message_pack(message,
                            buffer_extend(&packed, protobuf_c_message_get_packed_size(message)));
    for (size_t i = 0; i < packed.len; i++)
        digest.low = (digest.low + packed.base[i] + 1) * UINT64_C(0x9e3779b97f4a7c15);
    return digest;
}

/* The order of a cohort's tasks depends on the updates that added them, and does not count. */
static uint64_t hash_of(const Network__Map *map)
{
    struct fact_id hash = id_combine(digest_of(&map->version->base), digest_of(&map->layout->base));

    for (size_t i = 0; i < map->n_peers; i++)
        hash = id_combine(hash, digest_of(&map->peers[i]->base));
    for (size_t i = 0; i < map->n_cohorts; i++) {
        const Network__Cohort *cohort = map->cohorts[i];

        hash = id_combine(hash, digest_of(&cohort->attachment->base));
        for (size_t j = 0; j < cohort->n_task_seqs; j++)
            hash.low +=
                id_combine(id_of_number(cohort->task_seqs[j]), id_of_number(cohort->addresses[j]))
                    .high;
    }
    return hash.high ^ hash.low;
}

static void report_map(struct world *world, enum fact_kind kind, uint32_t node,
                       const Network__Map *map)
{
    world_report_fact(
        world,
        &(struct fact){.kind = kind, .node = node, .map = {map->version->number, hash_of(map)}});
}

/* The caller frees the result. */
static Network__Map *read_map(struct sim_manager *manager, const Network__Version *since)
{
    scope(txn_abort) struct txn *txn = NULL;
    Network__Map *map;

    must_succeed(sim_manager_read(manager, &txn));
    must_succeed(map_read(txn, since, &map));
    must(map_is_valid(map));
    return map;
}

/* ---- hosts */

struct host_report {
    struct call call;
    Command__ReportHost command;
    Network__Host host;
};

static void host_report_done(struct call *call)
{
    command__command_result__free_unpacked(call->result, NULL);
    free(list_entry(call, struct host_report, call));
}

/* Submit the command that the leader submits when a worker's Watch call has a new host. */
static void report_host(struct sim_manager *leader, const char *worker_id, Network__Host host)
{
    static const struct operation operation = {.name = "ReportHost",
                                               .request = &command__report_host__descriptor,
                                               .kind = OPERATION_CHANGES,
                                               .build = build_report_host};
    scope(txn_abort) struct txn *txn = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    struct host_report *report;
    uint64_t seq;

    must_succeed(sim_manager_read(leader, &txn));
    if (table_worker_seq(txn, worker_id, &seq) != 0 || table_worker(txn, seq, &worker) != 0)
        return;
    report = mem_new(struct host_report);
    command__report_host__init(&report->command);
    report->host = host;
    report->command.worker_seq = seq;
    report->command.session = worker->session;
    report->command.host = &report->host;
    report->call = (struct call){.operation = &operation,
                                 .write = true,
                                 .request = &report->command.base,
                                 .done = host_report_done};
    core_submit(leader->core, &report->call);
}

static void update_host(struct map_workload *maps, uint32_t index)
{
    struct watcher *watcher = &maps->watchers[index];
    const char *id = sim_worker_id(maps->workload.world->workers[index]);
    const Network__Peer *peer = map_peer(watcher->copy, id);
    Network__Host host = NETWORK__HOST__INIT;

    watcher->overlay_port += workload_injects(&maps->workload, NEW_HOST_PPM);
    host.subnet = worker_subnet(index + 1);
    host.overlay_port = watcher->overlay_port;
    if (!peer || peer->host->overlay_port != host.overlay_port)
        report_host(maps->leader, id, host);
}

/* ---- copies */

static void update_copy(struct map_workload *maps, uint32_t index, struct sim_manager *from)
{
    Network__Map **copy = &maps->watchers[index].copy;
    Network__Map *response = read_map(from, *copy ? (*copy)->version : NULL);
    const bool is_news =
        !*copy || response->complete || response->version->number != (*copy)->version->number;

    if (map_merge(copy, response) && is_news)
        report_map(maps->workload.world, FACT_MAP_COPY, index + 1, *copy);
}

/* ---- parts */

/* Return some of the keys of the map's tasks. The caller frees the result. */
static Network__Scope *choose_scope(const Network__Map *whole, uint64_t choice)
{
    Network__Scope *wanted = map_scope_new();

    for (size_t i = 0; i < whole->n_cohorts; i++) {
        for (size_t j = 0; j < attachment_key_count(whole->cohorts[i]->attachment); j++) {
            uint64_t key = attachment_key(whole->cohorts[i]->attachment, j);

            if (id_combine(id_of_number(key), id_of_number(choice)).high % 3 == 0)
                map_scope_add(wanted, key);
        }
    }
    return wanted;
}

/* A part is right if adding the tasks outside its scope gives the whole map. */
static void report_part(struct world *world, uint32_t node, const Network__Map *part,
                        const Network__Map *whole)
{
    scope(map_free) Network__Map *sum = (Network__Map *)message_copy(&part->base);
    Network__Map rest = NETWORK__MAP__INIT;

    rest.version = whole->version;
    rest.cohorts = mem_new_array(Network__Cohort *, whole->n_cohorts + 1);
    for (size_t i = 0; i < whole->n_cohorts; i++)
        if (!map_scope_selects(part->version->scope, whole->cohorts[i]->attachment))
            rest.cohorts[rest.n_cohorts++] = whole->cohorts[i];
    if (map_merge(&sum, (Network__Map *)message_copy(&rest.base)))
        report_map(world, FACT_MAP_COPY, node, sum);
    free(rest.cohorts);
}

/* A part for which the leader has no news must be right too. */
static void update_part(struct map_workload *maps, uint32_t index, const Network__Map *whole)
{
    struct world *world = maps->workload.world;
    struct watcher *watcher = &maps->watchers[index];
    scope(map_scope_free) Network__Scope *wanted =
        choose_scope(whole, world->sim.now_us / SCOPE_US + index);
    const struct map_part part = {.known = watcher->part ? watcher->part->version : NULL,
                                  .wanted = wanted};
    scope(buffer_fini) struct buffer packed = {0};

    if (!part.known || map_part_news(&maps->index, &part) != MAP_NEWS_NONE) {
        Network__Map *response;

        must_do(map_part_pack(&maps->index, &part, &packed));
        response = network__map__unpack(NULL, packed.len, packed.base);
        must(response && map_is_valid(response));
        (void)map_merge(&watcher->part, response);
    } else if (part.known->number == whole->version->number) {
        return;
    }
    report_part(world, index + 1, watcher->part, whole);
}

static void update_index(struct map_workload *maps)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct core_status status;

    if (!sim_manager_status(maps->leader, &status)) {
        map_index_fini(&maps->index);
        return;
    }
    must_succeed(sim_manager_read(maps->leader, &txn));
    must_do(map_index_update(&maps->index, txn, LOADED_MEMBERS) >= 0);
}

/* ---- watching */

static bool has_map(const struct sim_manager *manager)
{
    struct core_status status;

    return manager && sim_manager_status(manager, &status) && status.level > 0;
}

static void watch(struct map_workload *maps, uint32_t index, const Network__Map *whole)
{
    struct workload *workload = &maps->workload;
    const struct world *world = workload->world;
    struct watcher *watcher = &maps->watchers[index];
    const size_t host = sim_worker_host(world->workers[index]);

    if (world->sim.now_us < watcher->due_us || !sim_worker_is_registered(world->workers[index]))
        return;
    watcher->due_us = world->sim.now_us + sim_between(&workload->rng, 0, WATCH_MAX_US);
    if (workload_injects(workload, LOST_COPY_PPM))
        map_free(steal(watcher->copy));
    if (has_map(maps->old_leader) && workload_injects(workload, OLD_LEADER_PPM)) {
        update_copy(maps, index, maps->old_leader);
    } else if (!maps->leader->paused && !net_is_cut(world->net, maps->leader->host, host)) {
        update_copy(maps, index, maps->leader);
        if (maps->index.is_loaded)
            update_part(maps, index, whole);
        update_host(maps, index);
    }
}

/* ---- the workload */

static void create_group(struct map_workload *maps)
{
    static const struct api_step create = {.action = "ec2.CreateSecurityGroup",
                                           "'GroupName':'g$','GroupDescription':'sim'"};
    scope(text_free) char *number = mem_format("%" PRIu64, ++maps->groups);

    api_client_send(&maps->client, &create, number);
}

static uint64_t tick(struct workload *workload)
{
    struct map_workload *maps = (struct map_workload *)workload;
    struct sim_manager *leader = world_leader(workload->world);
    scope(map_free) Network__Map *map = NULL;

    if (!has_map(leader))
        return TICK_US;
    if (leader != maps->leader) {
        maps->old_leader = maps->leader;
        map_index_fini(&maps->index);
    }
    maps->leader = leader;
    update_index(maps);
    map = read_map(leader, NULL);
    report_map(workload->world, FACT_MAP, leader->config.number, map);
    for (uint32_t i = 0; i < workload->world->plan.workers; i++)
        watch(maps, i, map);
    if (api_client_poll(&maps->client) && workload_injects(workload, NEW_GROUP_PPM))
        create_group(maps);
    return TICK_US;
}

static void map_workload_free(struct workload *workload)
{
    struct map_workload *maps = (struct map_workload *)workload;

    for (size_t i = 0; i < PLAN_WORKERS; i++) {
        map_free(maps->watchers[i].copy);
        map_free(maps->watchers[i].part);
    }
    map_index_fini(&maps->index);
    free(maps);
}

struct workload *workload_map_new(struct world *world)
{
    static const struct workload_type type = {.tick = tick, .free = map_workload_free};
    struct map_workload *maps = mem_new(struct map_workload);

    maps->workload.type = &type;
    api_client_init(&maps->client, world, "networks", NULL, 0);
    return &maps->workload;
}
