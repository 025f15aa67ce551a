#include "tests/sim/sim_worker.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/task_network.h"
#include "server/worker/session/worker_core.h"
#include "storage/env/env.h"
#include "tests/sim/disk.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_link.h"
#include "tests/sim/sim_runtime.h"

enum {
    CPU = 4096,
    MEMORY = 4096,
    RPC_PORT = 4511,
    ADDRESS_CHARS = 24,
    PATH_CHARS = 80,
    CRASH_WAIT_US = SIM_S,
    RESTART_US =
        SIM_S, /* Delay before restarting an agent that failed to start, as systemd would. */
    DELAYED_CRASH_ONE_IN = 4, /* One in this many agent deaths happens right after a commit. */
    CLOCK_NODE = 1000, /* Offset that keeps its random streams distinct from the managers'. */
};

struct sim_worker {
    struct sim_worker_config config;
    char name[8];
    char base[PATH_CHARS];
    size_t host;
    struct rng rng;
    struct sim_clock clock;
    struct event turn, pending_crash, restart;
    struct disk disk;
    struct sim_volumes volumes;
    struct sim_runtime *runtime;
    unsigned boots;
    bool has_power, is_up, is_paused, is_crash_pending;
    size_t known_managers; /* Number of managers that it is configured with. */

    /* State of the running agent. */
    struct store *store;
    struct sim_link *link, *lookout_link;
    struct worker_core *core;
    uint64_t term, version; /* From the Pull response being processed. */
    bool is_obeying;        /* FACT_ORDER has not yet been reported for that response. */
};

static uint64_t now_us(const struct sim_worker *worker)
{
    return worker->config.sim->now_us;
}

static uint64_t steady_ms(const struct sim_worker *worker)
{
    return sim_clock_steady_ms(&worker->clock, now_us(worker));
}

static uint64_t wall_ms(void *context)
{
    const struct sim_worker *worker = context;

    return sim_clock_wall_ms(&worker->clock, now_us(worker));
}

/* Attribute log lines to this worker, whose code is about to run. */
static void set_current(const struct sim_worker *worker)
{
    worker->config.sim->current_node = worker->name;
}

static void report_fact(void *context, struct fact fact)
{
    struct sim_worker *worker = context;

    fact.at_us = now_us(worker);
    fact.node = worker->config.number;
    worker->config.report(worker->config.context, &fact);
}

/* ---- turns */

static void wake(void *context)
{
    struct sim_worker *worker = context;

    if (worker->is_up)
        sim_set(worker->config.sim, &worker->turn, now_us(worker));
}

static void turn_due(struct event *event)
{
    struct sim_worker *worker = list_entry(event, struct sim_worker, turn);
    uint64_t at_us;

    if (worker->is_paused)
        return;
    set_current(worker);
    disk_use(&worker->disk);
    worker_core_turn(worker->core, steady_ms(worker), wall_ms(worker));
    disk_use(NULL);
    at_us = sim_clock_when_us(&worker->clock, worker_core_deadline_ms(worker->core));
    if (at_us != UINT64_MAX)
        sim_set(worker->config.sim, &worker->turn, at_us);
    if (worker->is_crash_pending)
        sim_set(worker->config.sim, &worker->pending_crash, now_us(worker));
}

/* ---- callbacks from the link */

static void report_obeyed(void *context)
{
    struct sim_worker *worker = context;

    if (worker->is_obeying)
        report_fact(worker,
                    (struct fact){.kind = FACT_ORDER, .order = {worker->term, worker->version}});
    worker->is_obeying = false;
}

/* A Pull for the next response implies that the previous one was obeyed. */
static void link_called(void *context, enum manager_call call, const ProtobufCMessage *request)
{
    struct sim_worker *worker = context;

    if (call == LINK_PULL && worker->version &&
        ((const Worker__PullRequest *)request)->version == worker->version)
        report_obeyed(worker);
}

static void link_answered(void *context, const struct manager_reply *answer)
{
    struct sim_worker *worker = context;

    if (answer->call == LINK_PULL && answer->response) {
        const Worker__PullResponse *response = (const Worker__PullResponse *)answer->response;

        worker->term = response->term;
        worker->version = response->version;
        worker->is_obeying = true;
        if (response->outcome == WORKER__OUTCOME__OK)
            sim_runtime_report_stop_orders(worker->runtime, response);
    }
    set_current(worker);
    disk_use(&worker->disk);
    worker_core_on_reply(worker->core, steady_ms(worker), wall_ms(worker), answer);
    disk_use(NULL);
    worker->is_obeying = false;
    wake(worker);
}

static void link_lost(void *context, const char *why, bool silent)
{
    struct sim_worker *worker = context;

    set_current(worker);
    worker_core_on_lost(worker->core, steady_ms(worker), why, silent);
    wake(worker);
}

static size_t find(void *context, const char *host_name)
{
    struct sim_worker *worker = context;

    return worker->config.find(worker->config.context, host_name);
}

/* ---- starting the agent */

static void open_link(struct sim_worker *worker)
{
    struct sim_link_config config = {
        .sim = worker->config.sim,
        .net = worker->config.net,
        .host = worker->host,
        .clock = &worker->clock,
        .find = find,
        .called = link_called,
        .owner = {.on_reply = link_answered, .on_lost = link_lost, .context = worker},
        .context = worker,
    };

    worker->link = sim_link_new(&config);
    config.owner.on_lost = NULL;
    worker->lookout_link = sim_link_new(&config);
}

/* Workers have all of these in a cluster that is driven or has DB instances, and otherwise at most
 * the first. */
static const struct {
    char *name, *value;
} capabilities[] = {
    {"cais.volumes", NULL},
    {"cais.runtime", "runc"},
    {EFS_ANY_ATTRIBUTE, NULL},
    {SECURITY_GROUPS_ATTRIBUTE, NULL},
    {"ecs.capability.task-eni", NULL},
    {"ecs.capability.secrets.asm.environment-variables", NULL},
};

enum { CAPABILITIES = sizeof capabilities / sizeof *capabilities };

/* Returns -ENOSPC if the disk is full. */
static int open_core(struct sim_worker *worker, uint64_t seed)
{
    const struct sim_plan *plan = worker->config.plan;
    char addresses[PLAN_MANAGERS][ADDRESS_CHARS];
    const char *managers[PLAN_MANAGERS];
    Ecs__Attribute items[CAPABILITIES], *attributes[CAPABILITIES];
    char boot_id[16];
    int r;
    struct worker_core_config config = {
        .store = worker->store,
        .runtime = sim_runtime_ops(worker->runtime),
        .link = sim_link_ops(worker->link),
        .lookout_link = sim_link_ops(worker->lookout_link),
        .boot_id = boot_id,
        .cluster = worker->config.cluster,
        .capacity_provider = worker->config.pool,
        .name = worker->name,
        .zone = worker->config.zone,
        .address = worker->name,
        .attributes = attributes,
        .attribute_count =
            plan->is_driven || plan->has_databases ? CAPABILITIES : plan->has_volumes,
        .cpu = CPU,
        .memory = MEMORY,
        .managers = managers,
        .manager_count = worker->known_managers,
        .seed = seed,
    };

    for (size_t i = 0; i < config.attribute_count; i++) {
        ecs__attribute__init(&items[i]);
        items[i].name = capabilities[i].name;
        items[i].value = capabilities[i].value;
        attributes[i] = &items[i];
    }
    snprintf(boot_id, sizeof boot_id, "boot %u", worker->boots);
    for (size_t i = 0; i < config.manager_count; i++) {
        snprintf(addresses[i], sizeof addresses[i], "%s:%d",
                 net_host_name(worker->config.net, worker->config.managers[i]), RPC_PORT);
        managers[i] = addresses[i];
    }
    worker->core = NULL;
    disk_use(&worker->disk);
    r = worker_core_open(&config, wall_ms(worker), &worker->core);
    disk_use(NULL);
    return r;
}

static void report_agent(struct sim_worker *worker, uint64_t seed)
{
    struct fact fact = {.kind = FACT_AGENT};
    struct rng rng;

    rng_seed(&rng, seed);
    must(fact_id_parse(store_worker_id(worker->store), &fact.agent.id));
    fact.agent.session = rng_next(&rng) | 1;
    report_fact(worker, fact);
}

static void die(struct sim_worker *worker, bool has_power);

void sim_worker_start(struct sim_worker *worker)
{
    uint64_t seed = rng_next(&worker->rng);
    int r;

    if (worker->is_up && worker->is_crash_pending)
        die(worker, true); /* Perform the pending crash now. */
    if (worker->is_up)
        return;
    if (!worker->has_power) {
        sim_clock_boot(&worker->clock, now_us(worker));
        worker->boots++;
    }
    worker->has_power = worker->is_up = true;
    worker->is_paused = worker->is_crash_pending = false;
    set_current(worker);
    net_listen(worker->config.net, worker->host, NULL, NULL);
    must_succeed(store_open(worker->base, seed, &worker->store));
    report_agent(worker, seed);
    open_link(worker);
    r = open_core(worker, seed);
    if (r == -ENOSPC) {
        die(worker, true);
        sim_set(worker->config.sim, &worker->restart, now_us(worker) + RESTART_US);
        return;
    }
    must_succeed(r);
    wake(worker);
}

static void restart_due(struct event *event)
{
    struct sim_worker *worker = list_entry(event, struct sim_worker, restart);

    if (worker->has_power)
        sim_worker_start(worker);
}

/* ---- stopping the agent */

static void die(struct sim_worker *worker, bool has_power)
{
    must(worker->is_up);
    worker->is_up = false;
    set_current(worker);
    sim_unset(worker->config.sim, &worker->turn);
    sim_unset(worker->config.sim, &worker->pending_crash);
    net_stop(worker->config.net, worker->host, has_power);
    sim_link_abandon(worker->link);
    sim_link_abandon(worker->lookout_link);
    worker_core_free(worker->core);
    sim_link_ops(worker->link)->ops->close(sim_link_ops(worker->link));
    sim_link_ops(worker->lookout_link)->ops->close(sim_link_ops(worker->lookout_link));
    store_free(worker->store);
    sim_runtime_agent_died(worker->runtime);
    report_fact(worker, (struct fact){.kind = FACT_GONE});
}

static void crash_due(struct event *event)
{
    die(list_entry(event, struct sim_worker, pending_crash), true);
}

void sim_worker_name_managers(struct sim_worker *worker)
{
    worker->known_managers = *worker->config.manager_count;
}

void sim_worker_doom_agent(struct sim_worker *worker)
{
    if (!worker->is_up)
        return;
    worker->is_crash_pending = true;
    sim_link_mute(worker->link);
    sim_link_mute(worker->lookout_link);
    sim_runtime_mute(worker->runtime);
    sim_set(worker->config.sim, &worker->pending_crash, now_us(worker) + CRASH_WAIT_US);
}

void sim_worker_end_agent(struct sim_worker *worker)
{
    if (worker->is_up)
        die(worker, true);
}

void sim_worker_kill_agent(struct sim_worker *worker)
{
    if (rng_below(&worker->rng, DELAYED_CRASH_ONE_IN) == 0)
        sim_worker_doom_agent(worker);
    else
        sim_worker_end_agent(worker);
}

void sim_worker_power_off(struct sim_worker *worker)
{
    if (!worker->has_power)
        return;
    worker->has_power = false;
    sim_runtime_power_off(worker->runtime);
    if (worker->is_up)
        die(worker, false);
    else
        net_stop(worker->config.net, worker->host, false);
}

void sim_worker_pause(struct sim_worker *worker)
{
    if (!worker->is_up)
        return;
    worker->is_paused = true;
    sim_link_pause(worker->link);
    sim_link_pause(worker->lookout_link);
}

void sim_worker_resume(struct sim_worker *worker)
{
    if (!worker->is_up || !worker->is_paused)
        return;
    worker->is_paused = false;
    sim_link_resume(worker->link);
    sim_link_resume(worker->lookout_link);
    wake(worker);
}

void sim_worker_wall_jump(struct sim_worker *worker, int64_t ms)
{
    worker->clock.wall_us += ms * SIM_MS;
}

void sim_worker_erase_store(struct sim_worker *worker)
{
    char path[PATH_CHARS + 4];

    snprintf(path, sizeof path, "%s/db", worker->base);
    must_succeed(env_remove(path));
}

bool sim_worker_exit_task(struct sim_worker *worker, const char *task_id)
{
    return sim_runtime_exit(worker->runtime, task_id);
}

/* ---- state */

bool sim_worker_is_up(const struct sim_worker *worker)
{
    return worker->is_up;
}

bool sim_worker_is_registered(const struct sim_worker *worker)
{
    return worker->is_up && worker_core_is_registered(worker->core);
}

const char *sim_worker_name(const struct sim_worker *worker)
{
    return worker->name;
}

const char *sim_worker_id(const struct sim_worker *worker)
{
    return store_worker_id(worker->store);
}

struct disk *sim_worker_disk(struct sim_worker *worker)
{
    return &worker->disk;
}

struct sim_volumes *sim_worker_volumes(struct sim_worker *worker)
{
    return &worker->volumes;
}

size_t sim_worker_host(const struct sim_worker *worker)
{
    return worker->host;
}

size_t sim_worker_running(const struct sim_worker *worker)
{
    return sim_runtime_running(worker->runtime);
}

/* ---- lifecycle */

static void make_clock(struct sim_worker *worker)
{
    uint32_t drift_ppm = worker->config.plan->drift_ppm;
    struct rng rng;

    sim_stream(worker->config.sim, SIM_CLOCK, CLOCK_NODE + worker->config.number, &rng);
    worker->clock = (struct sim_clock){
        .drift_ppm = (int64_t)sim_between(&rng, 0, 2 * (uint64_t)drift_ppm) - drift_ppm,
        .steady_us = (int64_t)sim_between(&rng, SIM_S, 1000 * (uint64_t)SIM_S),
        .wall_us = (int64_t)SIM_EPOCH_S * SIM_S,
    };
}

static void make_runtime(struct sim_worker *worker)
{
    struct sim_runtime_config config = {
        .sim = worker->config.sim,
        .plan = worker->config.plan,
        .number = worker->config.number,
        .volumes = &worker->volumes,
        .wall_ms = wall_ms,
        .report = report_fact,
        .on_order = report_obeyed,
        .on_update = wake,
        .context = worker,
    };

    worker->runtime = sim_runtime_new(&config);
}

struct sim_worker *sim_worker_new(const struct sim_worker_config *config)
{
    struct sim_worker *worker = mem_new(struct sim_worker);

    worker->config = *config;
    snprintf(worker->name, sizeof worker->name, "w%u", config->number);
    snprintf(worker->base, sizeof worker->base, "%.60s/%s", config->dir, worker->name);
    must(mkdir(worker->base, 0700) == 0);
    worker->host = net_add_host(config->net, worker->name, config->zone);
    worker->has_power = true;
    worker->known_managers = config->plan->managers;
    worker->turn.due = turn_due;
    worker->pending_crash.due = crash_due;
    worker->restart.due = restart_due;
    sim_stream(config->sim, SIM_DISK, CLOCK_NODE + config->number, &worker->disk.rng);
    sim_stream(config->sim, SIM_WORKER, config->number, &worker->rng);
    worker->volumes = (struct sim_volumes){
        .directories.size = sizeof(struct sim_directory), .report = report_fact, .context = worker};
    make_clock(worker);
    make_runtime(worker);
    return worker;
}

void sim_worker_free(struct sim_worker *worker)
{
    if (!worker)
        return;
    sim_unset(worker->config.sim, &worker->restart);
    if (worker->is_up)
        die(worker, true);
    sim_runtime_free(worker->runtime);
    idmap_fini(&worker->volumes.directories);
    sim_worker_erase_store(worker);
    must(rmdir(worker->base) == 0);
    free(worker);
}
