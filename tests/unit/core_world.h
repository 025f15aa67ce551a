/*
 * Three complete cores (Raft, tables, scheduler, dispatch, calls) in one thread, with a virtual
 * clock and an in-memory network. Define WORLD_CORES before including this for fewer cores. API
 * calls and worker calls are submitted as their threads would submit them.
 */
#pragma once

#include <check.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/level/level.h"
#include "server/api/operation.h"
#include "server/api/state/tables.h"
#include "server/api/state/tables_check.h"
#include "server/base/mem.h"
#include "server/consensus/core/core.h"

#ifndef WORLD_CORES /* 1 to 3. */
#define WORLD_CORES 3
#endif

enum { CORES = WORLD_CORES, DELAY_MS = 1, WALL_MS = 1700000000 };

struct packet {
    struct list link;
    uint64_t from, to, at_ms;
    size_t len;
    uint8_t bytes[];
};

struct server {
    uint64_t id;
    char base[40]; /* Contains `state`, and `incoming` while a snapshot is assembled. */
    char dir[48];
    char incoming[56];
    struct env *env;
    struct core *core;
    bool cut;
    uint64_t starts;
    uint64_t reserve_bytes;
    struct core_work *work; /* Background work in progress, on its own thread. */
    pthread_t worker;
    uint64_t work_ends_ms;
};

static const uint64_t ids[] = {1, 2, 3};
static struct member members[CORES];
static struct server servers[CORES];
static struct list network;
static uint64_t now_ms;
static uint64_t wall_ahead_ms; /* How far the wall clock has advanced beyond now_ms. */
static bool (*world_loses)(const Peer__PeerFrame *frame); /* Selects frames to drop; may be NULL. */
static bool world_map_grows;
/* Adjusts each core's configuration; may be NULL. */
static void (*world_configures)(struct core_config *config);
static size_t world_journal_bytes = 64 << 10;
/* Duration of a core's background work; 0: it is done in the turn. */
static uint64_t world_work_ms;
static uint64_t world_keep_entries; /* 0 for the manager's default. */

/* ---- the world */

static inline void send_packet(void *context, uint64_t to, struct bytes frame)
{
    struct server *from = context;
    struct packet *packet = mem_zeroed(1, sizeof *packet + frame.len);

    packet->from = from->id;
    packet->to = to;
    packet->at_ms = now_ms + DELAY_MS;
    packet->len = frame.len;
    memcpy(packet->bytes, frame.base, frame.len);
    list_append(&network, &packet->link);
}

static inline void push(void *context)
{
    (void)context;
}

static inline void wake(void *context)
{
    (void)context; /* Every core has a turn each millisecond. */
}

static inline void *run_work(void *work)
{
    ((struct core_work *)work)->run(work);
    return NULL;
}

static inline void start_background_work(void *context, struct core_work *work)
{
    struct server *server = context;

    ck_assert_ptr_null(server->work);
    server->work = work;
    server->work_ends_ms = now_ms + world_work_ms;
    ck_assert_int_eq(pthread_create(&server->worker, NULL, run_work, work), 0);
}

static inline void end_work(struct server *server)
{
    struct core_work *work = steal(server->work);

    if (!work)
        return;
    ck_assert_int_eq(pthread_join(server->worker, NULL), 0);
    work->ended = true;
}

static inline void start(struct server *server)
{
    struct core_config config = {
        .id = server->id,
        .first = members,
        .first_count = CORES,
        .region = "us-east-1",
        .account = "000000000000",
        .env = server->env,
        .map_grows = world_map_grows,
        .journal_bytes = world_journal_bytes,
        .reserve_bytes = server->reserve_bytes,
        .incoming = server->incoming,
        .keep_entries = world_keep_entries,
        .commit_delay_ms = CORE_COMMIT_DELAY_MS,
        .election_ms = 300,
        .raft_heartbeat_ms = 50,
        .worker_heartbeat_ms = 1000,
        .worker_lost_ms = 3000,
        .levels = levels_known,
        .highest_level = levels_known.highest,
        .seed = server->id + CORES * server->starts++,
        .send = send_packet,
        .push = push,
        .wake = wake,
        .work = world_work_ms ? start_background_work : NULL,
        .context = server,
    };

    if (world_configures)
        world_configures(&config);
    ck_assert_int_eq(core_open(&config, now_ms, WALL_MS + now_ms, &server->core), 0);
}

static inline void stop(struct server *server)
{
    end_work(server);
    core_free(server->core);
    server->core = NULL;
}

static inline void deliver(struct server *server)
{
    list_each (link, &network) {
        struct packet *packet = list_entry(link, struct packet, link);
        Peer__PeerFrame *frame;

        if (packet->to != server->id || packet->at_ms > now_ms)
            continue;
        list_remove(link);
        frame = peer__peer_frame__unpack(NULL, packet->len, packet->bytes);
        ck_assert_ptr_nonnull(frame);
        if (server->cut || servers[packet->from - 1].cut || (world_loses && world_loses(frame)))
            peer__peer_frame__free_unpacked(frame, NULL);
        else
            core_receive(server->core, frame);
        free(packet);
    }
}

static inline void tick(void)
{
    now_ms++;
    for (size_t i = 0; i < CORES; i++) {
        if (!servers[i].core)
            continue;
        deliver(&servers[i]);
        if (now_ms >= servers[i].work_ends_ms)
            end_work(&servers[i]);
        ck_assert_int_eq(core_turn(servers[i].core, now_ms, WALL_MS + wall_ahead_ms + now_ms), 0);
    }
}

static inline struct server *leader(void)
{
    for (size_t i = 0; i < CORES; i++) {
        struct core_status status;

        if (!servers[i].core || servers[i].cut)
            continue;
        core_status(servers[i].core, &status);
        if (status.ready && status.leader == servers[i].id)
            return &servers[i];
    }
    return NULL;
}

static inline struct server *follower(void)
{
    struct server *first = leader();

    for (size_t i = 0; i < CORES; i++)
        if (servers[i].core && &servers[i] != first)
            return &servers[i];
    return NULL;
}

static inline uint64_t last_index(void)
{
    struct core_status status;

    core_status(leader()->core, &status);
    return status.last_index;
}

/* Run until the condition is true, and fail if that takes longer than bound_ms. */
static inline void run_until(bool (*is_done)(void), uint64_t bound_ms)
{
    for (uint64_t end = now_ms + bound_ms; now_ms < end;) {
        if (is_done())
            return;
        tick();
    }
    ck_assert(is_done());
}

static inline bool has_leader(void)
{
    return leader() != NULL;
}

/* ---- calls */

struct test_call {
    struct call call;
    bool answered;
    bool collected; /* `collect` ran on tables that contain the requested change. */
};

static struct test_call asked;

static inline void call_done(struct call *call)
{
    ((struct test_call *)(void *)call)->answered = true;
}

static inline void call_collect_cluster(struct call *call, const Command__CommandResult *result,
                                        struct txn *txn)
{
    const Ecs__CreateClusterRequest *request = (const Ecs__CreateClusterRequest *)call->request;
    State__Cluster *cluster = NULL;

    ck_assert_ptr_null(result->problem);
    ck_assert_int_eq(table_cluster_by_name(txn, request->cluster_name, &cluster), 0);
    state__cluster__free_unpacked(cluster, NULL);
    ((struct test_call *)(void *)call)->collected = true;
}

static inline bool is_answered(void)
{
    return asked.answered;
}

static inline void ask_operation(struct server *server, const struct operation *operation,
                                 const void *request)
{
    if (asked.call.result)
        command__command_result__free_unpacked(asked.call.result, NULL);
    memset(&asked, 0, sizeof asked);
    asked.call.operation = operation;
    asked.call.write = request != NULL;
    asked.call.request = request;
    asked.call.done = call_done;
    if (strcmp(operation->name, "CreateCluster") == 0)
        asked.call.collect = call_collect_cluster;
    core_submit(server->core, &asked.call);
    run_until(is_answered, 5000);
}

static inline void ask(struct server *server, const char *name, const void *request)
{
    ask_operation(server, operation_named(name), request);
}

static inline void ask_ok(struct server *server, const char *action, const void *request)
{
    ask(server, action, request);
    ck_assert_int_eq(asked.call.outcome, CALL_DONE);
    if (!request)
        return;
    ck_assert_ptr_nonnull(asked.call.result);
    ck_assert_msg(!asked.call.result->problem, "%s",
                  asked.call.result->problem ? asked.call.result->problem->text : "");
}

static inline void create_cluster(struct server *server, const char *name)
{
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;

    request.cluster_name = (char *)name;
    ask_ok(server, "CreateCluster", &request);
    ck_assert(asked.collected);
}

static inline bool has_cluster(struct server *server, const char *name)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Cluster *cluster = NULL;
    int r;

    ck_assert_int_eq(env_read(server->env, &txn), 0);
    r = table_cluster_by_name(txn, name, &cluster);
    if (cluster)
        state__cluster__free_unpacked(cluster, NULL);
    return r == 0;
}

static inline void register_sized(struct server *server, uint32_t cpu, int32_t memory)
{
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};

    container.name = "web";
    container.image = "web";
    container.has_cpu = container.has_memory = container.has_essential = 1;
    container.cpu = (int32_t)cpu;
    container.memory = memory;
    container.essential = 1;
    request.family = "web";
    request.n_container_definitions = 1;
    request.container_definitions = containers;
    ask_ok(server, "RegisterTaskDefinition", &request);
}

static inline void register_web(struct server *server, uint32_t cpu)
{
    register_sized(server, cpu, 64);
}

static inline void create_service(struct server *server, int count)
{
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;

    request.service_name = "web";
    request.task_definition = "web";
    request.has_desired_count = 1;
    request.desired_count = count;
    ask_ok(server, "CreateService", &request);
}

/* ---- set up, tear down */

static inline void describe(struct member *out, uint64_t id)
{
    *out = (struct member){.id = id,
                           .role = MEMBER_VOTER,
                           .zone = "a",
                           .peer_port = 4512,
                           .rpc_port = 4511,
                           .api_port = 4510};
    snprintf(out->name, sizeof out->name, "m%d", (int)id);
    snprintf(out->host, sizeof out->host, "m%d", (int)id);
}

static inline void set_up(void)
{
    list_init(&network);
    now_ms = 1000;
    for (size_t i = 0; i < CORES; i++)
        describe(&members[i], ids[i]);
    for (size_t i = 0; i < CORES; i++) {
        struct server *server = &servers[i];

        server->id = ids[i];
        char base[] = "/dev/shm/core-XXXXXX";

        ck_assert_ptr_nonnull(mkdtemp(base));
        strcpy(server->base, base);
        snprintf(server->dir, sizeof server->dir, "%s/state", base);
        snprintf(server->incoming, sizeof server->incoming, "%s/incoming", base);
        ck_assert_int_eq(mkdir(server->dir, 0700), 0);
        ck_assert_int_eq(env_open(server->dir, 64 << 20, table_names, TABLE_COUNT, &server->env),
                         0);
        start(server);
    }
    run_until(has_leader, 3000);
}

static inline void check_tables(struct server *server, uint64_t *out_hash)
{
    scope(txn_abort) struct txn *txn = NULL;
    char *inconsistency = NULL;

    ck_assert_int_eq(env_read(server->env, &txn), 0);
    ck_assert_int_eq(table_hash(txn, out_hash), 0);
    ck_assert_int_eq(tables_check(txn, &inconsistency), 0);
    ck_assert_msg(!inconsistency, "%s", inconsistency);
}

/* After any test, the tables must be consistent, and identical on cores with the same applied
 * index. */
static inline void check_all(void)
{
    uint64_t hashes[CORES] = {0}, applied[CORES] = {0};

    for (size_t i = 0; i < CORES; i++) {
        struct core_status status;

        check_tables(&servers[i], &hashes[i]);
        if (!servers[i].core)
            continue;
        core_status(servers[i].core, &status);
        applied[i] = status.applied_index;
        for (size_t j = 0; j < i; j++)
            if (applied[j] == applied[i])
                ck_assert_uint_eq(hashes[j], hashes[i]);
    }
}

static inline void tear_down(void)
{
    check_all();
    for (size_t i = 0; i < CORES; i++) {
        stop(&servers[i]);
        env_free(servers[i].env);
        ck_assert_int_eq(env_remove(servers[i].dir), 0);
        ck_assert_int_eq(env_remove(servers[i].incoming), 0);
        ck_assert_int_eq(rmdir(servers[i].base), 0);
    }
    list_each (link, &network) {
        list_remove(link);
        free(list_entry(link, struct packet, link));
    }
    if (asked.call.result)
        command__command_result__free_unpacked(asked.call.result, NULL);
}

static inline void run(uint64_t for_ms)
{
    for (uint64_t end = now_ms + for_ms; now_ms < end;)
        tick();
}
