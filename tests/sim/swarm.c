#include "tests/sim/swarm.h"

#include <stdlib.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"

enum {
    FIRST_FAULT_S = 10, /* The cluster is bootstrapped by then. */
    NOISE_MIN_S = 600,
    NOISE_MAX_S = 2400,
    QUIET_S = 300,
    ENABLE_ONE_IN = 3, /* One in this many fault kinds is enabled. */
    SUCCESSOR_US = 30 * SIM_S,
};

/* For each fault kind, its relative frequency and its duration in election timeouts. */
static const struct {
    enum plan_fault_kind kind;
    unsigned weight;
    unsigned elections_min, elections_max;
} kinds[] = {
    {FAULT_CRASH, 10, 0, 20},      {FAULT_CRASH_ALL, 2, 0, 6},     {FAULT_POWER_ZONE, 3, 2, 20},
    {FAULT_PAUSE, 6, 0, 12},       {FAULT_CUT, 6, 0, 20},          {FAULT_CUT_ONE_WAY, 6, 0, 20},
    {FAULT_CUT_MANAGER, 5, 0, 20}, {FAULT_CUT_GROUP, 5, 0, 20},    {FAULT_CUT_ZONE, 3, 0, 20},
    {FAULT_CUT_WORKER, 6, 0, 30},  {FAULT_BREAK, 6, 0, 0},         {FAULT_SLOW, 4, 2, 40},
    {FAULT_DISK_SLOW, 4, 2, 30},   {FAULT_DISK_FULL, 3, 1, 12},    {FAULT_DISK_FAILS, 3, 0, 6},
    {FAULT_WALL_JUMP, 3, 0, 0},    {FAULT_JOIN, 2, 0, 0},          {FAULT_REMOVE, 2, 0, 0},
    {FAULT_PROMOTE, 2, 0, 0},      {FAULT_DEMOTE, 2, 0, 0},        {FAULT_TRANSFER, 4, 0, 0},
    {FAULT_KILL_AGENT, 4, 0, 20},  {FAULT_POWER_WORKER, 4, 1, 30}, {FAULT_PAUSE_AGENT, 4, 0, 20},
    {FAULT_WORKER_DISK, 3, 1, 20},
};
enum { KINDS = sizeof kinds / sizeof *kinds };

struct draw {
    struct rng rng;
    struct sim_plan *plan;
    unsigned weights[KINDS]; /* 0: off. */
    unsigned weight;
    size_t joins; /* So far. */
};

static uint64_t between(struct draw *draw, uint64_t from, uint64_t to)
{
    return sim_between(&draw->rng, from, to);
}

/* Draw a log-uniform value: every doubling is equally likely. */
static uint64_t log_uniform(struct draw *draw, uint64_t from, uint64_t to)
{
    uint64_t doublings = 0, value;

    for (value = from; value < to; value *= 2)
        doublings++;
    value = from << rng_below(&draw->rng, doublings + 1);
    value = between(draw, value, 2 * value);
    return value > to ? to : value;
}

/* ---- the cluster */

static void draw_cluster(struct draw *draw, const struct swarm_overrides *overrides)
{
    struct sim_plan *plan = draw->plan;
    uint64_t managers = 3 + 2 * rng_below(&draw->rng, 8) / 5;
    uint64_t workers = log_uniform(draw, 3, 24);

    plan->managers = overrides->managers ? overrides->managers : managers | 1;
    plan->zones = 1 + rng_below(&draw->rng, PLAN_ZONES - 1) + rng_below(&draw->rng, 2);
    plan->workers = overrides->workers ? overrides->workers : workers;
    plan->clients = overrides->clients ? overrides->clients : log_uniform(draw, 1, 6);
    plan->services = between(draw, 1, 5);
    plan->families = between(draw, 1, 3);
}

static void draw_settings(struct draw *draw)
{
    struct sim_plan *plan = draw->plan;

    plan->election_ms = (unsigned)between(draw, 2000, 6000);
    plan->raft_heartbeat_ms = plan->election_ms / (unsigned)between(draw, 3, 6);
    plan->worker_heartbeat_ms = (unsigned)between(draw, 5000, 15000);
    plan->worker_lost_ms = plan->worker_heartbeat_ms * 3;
    plan->manager_lost_ms = plan->election_ms * (unsigned)between(draw, 4, 20);
    plan->voters = rng_below(&draw->rng, 2) ? (unsigned)plan->managers : 0;
    plan->journal_bytes =
        rng_below(&draw->rng, ENABLE_ONE_IN) ? (size_t)4096 << rng_below(&draw->rng, 8) : 0;
    plan->keep_entries = rng_below(&draw->rng, 2) ? log_uniform(draw, 20, 2000) : 0;
    plan->worker_flapping_ms = 10000; /* The longest wait fits into the quiet phase. */
    plan->reserve_mb = rng_below(&draw->rng, ENABLE_ONE_IN) ? 1 : 0;
}

static void draw_world(struct draw *draw)
{
    struct sim_plan *plan = draw->plan;

    plan->net.near_us = log_uniform(draw, 50, 2000);
    plan->net.far_us = plan->net.near_us + log_uniform(draw, 100, 60000);
    plan->net.jitter_us = log_uniform(draw, 10, plan->net.far_us);
    plan->net.resend_us = 200 * SIM_MS;
    plan->net.reorder_us = log_uniform(draw, 1000, 3 * SIM_S);
    if (rng_below(&draw->rng, ENABLE_ONE_IN) == 0)
        plan->net.resent_ppm = (uint32_t)log_uniform(draw, 100, 50000);
    if (rng_below(&draw->rng, ENABLE_ONE_IN) == 0)
        plan->net.lost_ppm = (uint32_t)log_uniform(draw, 1000, 150000);
    if (rng_below(&draw->rng, ENABLE_ONE_IN) == 0)
        plan->net.duplicated_ppm = (uint32_t)log_uniform(draw, 1000, 100000);
    if (rng_below(&draw->rng, ENABLE_ONE_IN) == 0)
        plan->net.reordered_ppm = (uint32_t)log_uniform(draw, 1000, 100000);
    plan->disk_us = log_uniform(draw, 100, 30000);
    plan->work_us = rng_below(&draw->rng, 2) ? log_uniform(draw, 1000, SIM_S) : 0;
    plan->drift_ppm =
        rng_below(&draw->rng, ENABLE_ONE_IN) == 0 ? (uint32_t)log_uniform(draw, 10, 20000) : 0;
}

static void draw_tasks(struct draw *draw)
{
    struct sim_plan *plan = draw->plan;

    plan->task_start_us = log_uniform(draw, 10 * SIM_MS, 10 * SIM_S);
    if (rng_below(&draw->rng, ENABLE_ONE_IN) == 0)
        plan->task_fails_ppm = (uint32_t)log_uniform(draw, 1000, 300000);
    if (rng_below(&draw->rng, ENABLE_ONE_IN) == 0)
        plan->task_life_us = log_uniform(draw, 30, 1000) * SIM_S;
    if (rng_below(&draw->rng, ENABLE_ONE_IN) == 0)
        plan->task_unhealthy_ppm = (uint32_t)log_uniform(draw, 1000, 100000);
    plan->think_us = log_uniform(draw, SIM_S, 40 * (uint64_t)SIM_S) * (plan->clients + 1) / 2;
}

/* ---- faults */

static void draw_kinds(struct draw *draw)
{
    for (size_t i = 0; i < KINDS; i++) {
        bool on = rng_below(&draw->rng, ENABLE_ONE_IN) == 0;

        draw->weights[i] = on ? kinds[i].weight * (1 + (unsigned)rng_below(&draw->rng, 4)) : 0;
        draw->weight += draw->weights[i];
    }
}

static size_t pick_kind(struct draw *draw)
{
    uint64_t at = rng_below(&draw->rng, draw->weight);
    size_t i = 0;

    while (at >= draw->weights[i])
        at -= draw->weights[i++];
    return i;
}

/* Return whether this kind is most revealing when it hits the leader. */
static bool hits_leaders(enum plan_fault_kind kind)
{
    return kind == FAULT_CRASH || kind == FAULT_PAUSE || kind == FAULT_CUT_MANAGER ||
           kind == FAULT_DISK_SLOW || kind == FAULT_DISK_FULL || kind == FAULT_DISK_FAILS;
}

/* Choose the fault's target `a`, and a different target `b`. */
static void draw_targets(struct draw *draw, struct plan_fault *fault)
{
    const struct sim_plan *plan = draw->plan;
    size_t managers = plan->managers;

    fault->a = (uint32_t)rng_below(&draw->rng, managers);
    fault->b = (uint32_t)((fault->a + 1 + rng_below(&draw->rng, managers - 1)) % managers);
    if (hits_leaders(fault->kind) && rng_below(&draw->rng, 2) == 0)
        fault->a = PLAN_LEADER;
    switch (fault->kind) {
    case FAULT_CRASH:
        fault->b = (uint32_t)rng_below(&draw->rng, MOMENTS);
        fault->amount = rng_below(&draw->rng, 2); /* Without power. */
        break;
    case FAULT_CRASH_ALL:
    case FAULT_CUT_MANAGER:
    case FAULT_WALL_JUMP:
        fault->b = (uint32_t)rng_below(&draw->rng, 2);
        break;
    case FAULT_POWER_ZONE:
    case FAULT_CUT_ZONE:
        fault->a = (uint32_t)rng_below(&draw->rng, plan->zones);
        break;
    case FAULT_CUT_GROUP:
        fault->a = (uint32_t)between(draw, 1, ((uint64_t)1 << managers) - 2);
        break;
    case FAULT_CUT_WORKER:
    case FAULT_KILL_AGENT:
    case FAULT_POWER_WORKER:
    case FAULT_PAUSE_AGENT:
    case FAULT_WORKER_DISK:
        fault->a = (uint32_t)rng_below(&draw->rng, plan->workers);
        break;
    case FAULT_REMOVE:
    case FAULT_PROMOTE:
    case FAULT_DEMOTE:
    case FAULT_TRANSFER: /* Including managers that joined later. */
        fault->a = (uint32_t)rng_below(&draw->rng, managers + draw->joins);
        break;
    default:
        break;
    }
}

static void draw_amount(struct draw *draw, struct plan_fault *fault)
{
    if (fault->kind == FAULT_SLOW)
        fault->amount = log_uniform(draw, 1000, 500 * SIM_MS);
    else if (fault->kind == FAULT_CUT || fault->kind == FAULT_CUT_MANAGER ||
             fault->kind == FAULT_CUT_GROUP)
        fault->amount = rng_below(&draw->rng, 2);
    else if (fault->kind == FAULT_POWER_WORKER && draw->plan->workers > 4)
        fault->amount = rng_below(&draw->rng, 12) == 0;
    else if (fault->kind == FAULT_DISK_SLOW)
        fault->amount = log_uniform(draw, 1000, SIM_S);
    else if (fault->kind == FAULT_DISK_FULL)
        fault->amount = rng_below(&draw->rng, 2) ? log_uniform(draw, 1, 500) : 0;
    else if (fault->kind == FAULT_WALL_JUMP)
        fault->amount = log_uniform(draw, 100, 600 * 1000);
}

/* Add a join before each removal, or the cluster would soon have only one manager. */
static void draw_successor(struct draw *draw, const struct plan_fault *removal)
{
    struct plan_fault join = {.kind = FAULT_JOIN};

    join.at_us = removal->at_us > SUCCESSOR_US ? removal->at_us - SUCCESSOR_US : 0;
    join.a = (uint32_t)rng_below(&draw->rng, draw->plan->managers + draw->joins);
    draw->joins++;
    sim_plan_add(draw->plan, join);
}

static void draw_fault(struct draw *draw, uint64_t at_us)
{
    uint64_t election_us = (uint64_t)draw->plan->election_ms * SIM_MS;
    size_t kind = pick_kind(draw);
    uint64_t more = kinds[kind].elections_max - kinds[kind].elections_min;
    struct plan_fault fault = {.at_us = at_us, .kind = kinds[kind].kind};

    fault.for_us = kinds[kind].elections_min * election_us;
    if (kinds[kind].elections_max > 0)
        fault.for_us += sim_around(&draw->rng, more * election_us / 3);
    draw_targets(draw, &fault);
    draw_amount(draw, &fault);
    if (fault.kind == FAULT_REMOVE)
        draw_successor(draw, &fault);
    draw->joins += fault.kind == FAULT_JOIN;
    sim_plan_add(draw->plan, fault);
}

static void draw_faults(struct draw *draw)
{
    uint64_t gap_us = log_uniform(draw, 4, 80) * SIM_S;
    uint64_t at_us = FIRST_FAULT_S * SIM_S + sim_around(&draw->rng, gap_us);

    for (; draw->weight > 0 && at_us < draw->plan->noise_us;
         at_us += 1 + sim_around(&draw->rng, gap_us))
        draw_fault(draw, at_us);
}

/* Give half of the clusters a rolling upgrade. This uses a separate random stream, so that the rest
 * of the plan does not depend on it. */
static void draw_upgrade(struct draw *draw, const struct sim *sim)
{
    struct sim_plan *plan = draw->plan;
    const uint64_t first_us = FIRST_FAULT_S * SIM_S;
    uint64_t gap_us = plan->noise_us / (plan->managers + 1);
    size_t first;

    sim_stream(sim, SIM_PLAN, 1, &draw->rng);
    if (rng_below(&draw->rng, 2) == 0)
        return;
    plan->starts_older = true;
    first = rng_below(&draw->rng, plan->managers);
    for (size_t i = 0; i < plan->managers; i++)
        sim_plan_add(plan, (struct plan_fault){
                               .kind = FAULT_UPGRADE,
                               .a = (uint32_t)((first + i) % plan->managers),
                               .at_us = first_us + gap_us * i + between(draw, 1, gap_us),
                           });
}

/* Give a third of the clusters some entries that kill managers. Uses a separate random stream. */
static void draw_fatal_entries(struct draw *draw, const struct sim *sim)
{
    struct sim_plan *plan = draw->plan;
    uint64_t count;

    sim_stream(sim, SIM_PLAN, 2, &draw->rng);
    count = rng_below(&draw->rng, 3) == 0 ? between(draw, 1, 4) : 0;
    for (uint64_t i = 0; i < count; i++)
        sim_plan_add(plan, (struct plan_fault){
                               .kind = FAULT_FATAL_ENTRY,
                               .a = (uint32_t)rng_below(&draw->rng, plan->managers),
                               .b = rng_below(&draw->rng, 3) != 0,
                               .at_us = between(draw, 60 * SIM_S, plan->noise_us),
                           });
}

/* Give a quarter of the clusters load balancers. Uses a separate random stream. */
static void draw_balancers(struct draw *draw, const struct sim *sim)
{
    sim_stream(sim, SIM_PLAN, 3, &draw->rng);
    draw->plan->balanced = rng_below(&draw->rng, 4) == 0;
    if (draw->plan->balanced && rng_below(&draw->rng, 2) == 0)
        draw->plan->targets_sick_ppm = (uint32_t)log_uniform(draw, 1000, 300000);
}

/* Give a quarter of the clusters queue clients. Uses a separate random stream. */
static void draw_queues(struct draw *draw, const struct sim *sim)
{
    sim_stream(sim, SIM_PLAN, 4, &draw->rng);
    if (rng_below(&draw->rng, 4) == 0)
        draw->plan->queue_clients = between(draw, 2, PLAN_QUEUE_CLIENTS);
}

/* Give a quarter of the clusters the automation and four more workloads. Uses a separate random
 * stream. */
static void draw_controllers(struct draw *draw, const struct sim *sim)
{
    struct sim_plan *plan = draw->plan;

    sim_stream(sim, SIM_PLAN, 5, &draw->rng);
    if (rng_below(&draw->rng, 4) != 0)
        return;
    plan->has_controllers = plan->has_capacity = plan->has_experiments = true;
    plan->has_backups = plan->has_metrics = true;
}

/* Give a quarter of the clusters the network map. Uses a separate random stream. */
static void draw_map(struct draw *draw, const struct sim *sim)
{
    sim_stream(sim, SIM_PLAN, 6, &draw->rng);
    draw->plan->has_map = rng_below(&draw->rng, 4) == 0;
}

/* Give a quarter of the clusters an exclusive service. Uses a separate random stream. With the
 * managers' drift, a worker's clock is at most a tenth slower than theirs. */
static void draw_leases(struct draw *draw, const struct sim *sim)
{
    sim_stream(sim, SIM_PLAN, 11, &draw->rng);
    draw->plan->has_leases = rng_below(&draw->rng, 4) == 0;
    draw->plan->lease_drift_ppm = (uint32_t)between(draw, 0, 80000);
}

/* Give a quarter of the clusters volumes and members. Uses a separate random stream. */
static void draw_stateful(struct draw *draw, const struct sim *sim)
{
    sim_stream(sim, SIM_PLAN, 12, &draw->rng);
    draw->plan->has_volumes = draw->plan->has_stateful = rng_below(&draw->rng, 4) == 0;
    draw->plan->has_standbys = rng_below(&draw->rng, 2) == 0;
}

/* Give half of the clusters adaptive timeouts. Uses a separate random stream. */
static void draw_detection(struct draw *draw, const struct sim *sim)
{
    sim_stream(sim, SIM_PLAN, 13, &draw->rng);
    draw->plan->is_adaptive = rng_below(&draw->rng, 2) == 0;
}

static void draw_grace(struct draw *draw, const struct sim *sim)
{
    sim_stream(sim, SIM_PLAN, 29, &draw->rng);
    if (rng_below(&draw->rng, 4) != 0)
        draw->plan->worker_grace_ms = draw->plan->worker_lost_ms * (unsigned)between(draw, 2, 5);
}

/* No seed draws these workloads, so that a seed alone keeps its history when one is added. */
static void add_other_controllers(struct sim_plan *plan)
{
    plan->has_certificates = plan->has_images = plan->has_health_checks = true;
    plan->has_settings = plan->has_definitions = plan->has_databases = plan->has_volumes = true;
}

void swarm_draw(uint64_t seed, const struct swarm_overrides *overrides, struct sim_plan *out)
{
    struct sim sim;
    struct draw draw = {.plan = out};

    sim_init(&sim, seed, NULL);
    sim_stream(&sim, SIM_PLAN, 0, &draw.rng);
    *out = (struct sim_plan){.seed = seed};
    draw_cluster(&draw, overrides);
    draw_settings(&draw);
    draw_world(&draw);
    draw_tasks(&draw);
    out->noise_us = between(&draw, NOISE_MIN_S, NOISE_MAX_S) * SIM_S;
    if (overrides->noise_us)
        out->noise_us = overrides->noise_us;
    out->quiet_us = (uint64_t)QUIET_S * SIM_S;
    draw_kinds(&draw);
    draw_faults(&draw);
    draw_upgrade(&draw, &sim);
    draw_fatal_entries(&draw, &sim);
    draw_balancers(&draw, &sim);
    draw_queues(&draw, &sim);
    draw_controllers(&draw, &sim);
    draw_map(&draw, &sim);
    draw_leases(&draw, &sim);
    draw_stateful(&draw, &sim);
    draw_detection(&draw, &sim);
    draw_grace(&draw, &sim);
    if (overrides->all_controllers)
        add_other_controllers(out);
}

/* ---- reducing a plan */

static size_t at_most(size_t count, size_t max)
{
    return max && max < count ? max : count;
}

static void calm(struct sim_plan *plan, unsigned what)
{
    if (what & CALM_PACKETS)
        plan->net.lost_ppm = plan->net.duplicated_ppm = plan->net.reordered_ppm = 0;
    if (what & CALM_LINKS) {
        plan->net.jitter_us = 0;
        plan->net.resent_ppm = 0;
    }
    if (what & CALM_CLOCKS)
        plan->drift_ppm = plan->lease_drift_ppm = 0;
    if (what & CALM_TASKS) {
        plan->task_fails_ppm = plan->task_unhealthy_ppm = plan->targets_sick_ppm = 0;
        plan->task_life_us = 0;
    }
}

void swarm_reduce(struct sim_plan *plan, const struct swarm_reduction *reduction)
{
    plan->managers = at_most(plan->managers, reduction->managers);
    plan->workers = at_most(plan->workers, reduction->workers);
    plan->clients = at_most(plan->clients, reduction->clients);
    plan->queue_clients = at_most(plan->queue_clients, reduction->clients);
    if (reduction->noise_us && reduction->noise_us < plan->noise_us)
        plan->noise_us = reduction->noise_us;
    calm(plan, reduction->calm);
    for (size_t i = 0; i < plan->fault_count; i++)
        if ((reduction->chosen && !reduction->faults[i]) || plan->faults[i].at_us >= plan->noise_us)
            plan->faults[i].off = true;
}

char *swarm_reduction_text(const struct swarm_reduction *reduction)
{
    struct buffer out = {0};
    const char *before = " --faults ";
    char *text;

    if (reduction->managers)
        buffer_append_format(&out, " --keep-managers %zu", reduction->managers);
    if (reduction->workers)
        buffer_append_format(&out, " --keep-workers %zu", reduction->workers);
    if (reduction->clients)
        buffer_append_format(&out, " --keep-clients %zu", reduction->clients);
    if (reduction->noise_us)
        buffer_append_format(&out, " --end %llu",
                             (unsigned long long)(reduction->noise_us / SIM_S));
    if (reduction->calm)
        buffer_append_format(&out, " --calm %u", reduction->calm);
    for (size_t i = 0; reduction->chosen && i < PLAN_FAULTS; i++) {
        if (!reduction->faults[i])
            continue;
        buffer_append_format(&out, "%s%zu", before, i);
        before = ",";
    }
    if (reduction->chosen && *before == ' ')
        buffer_append_text(&out, " --faults none");
    text = mem_string(buffer_text(&out));
    buffer_fini(&out);
    return text;
}

void swarm_print(const struct sim_plan *plan, FILE *to)
{
    fprintf(to, "# seed %llu\n", (unsigned long long)plan->seed);
    fprintf(to, "managers %zu; workers %zu; clients %zu; zones %zu\n", plan->managers,
            plan->workers, plan->clients, plan->zones);
    fprintf(
        to,
        "election %ums; heartbeat %ums; pull %ums; lost %ums; voters %u; keep %llu; journal %zu; "
        "reserve %uMB\n",
        plan->election_ms, plan->raft_heartbeat_ms, plan->worker_heartbeat_ms, plan->worker_lost_ms,
        plan->voters, (unsigned long long)plan->keep_entries, plan->journal_bytes,
        plan->reserve_mb);
    fprintf(to, "grace %ums\n", plan->worker_grace_ms);
    fprintf(to, "delay %lluus near, %lluus far, %lluus jitter; disk %lluus; drift %uppm\n",
            (unsigned long long)plan->net.near_us, (unsigned long long)plan->net.far_us,
            (unsigned long long)plan->net.jitter_us, (unsigned long long)plan->disk_us,
            plan->drift_ppm);
    fprintf(to, "packets resent %uppm, lost %uppm, doubled %uppm, overtaken %uppm\n",
            plan->net.resent_ppm, plan->net.lost_ppm, plan->net.duplicated_ppm,
            plan->net.reordered_ppm);
    fprintf(to, "tasks start %lluus, fail %uppm, live %llus, unhealthy %uppm\n",
            (unsigned long long)plan->task_start_us, plan->task_fails_ppm,
            (unsigned long long)(plan->task_life_us / SIM_S), plan->task_unhealthy_ppm);
    if (plan->queue_clients > 0)
        fprintf(to, "clients of queues %zu\n", plan->queue_clients);
    if (plan->has_controllers)
        fprintf(to, "controllers\n");
    if (plan->has_map)
        fprintf(to, "network-map\n");
    if (plan->has_capacity)
        fprintf(to, "capacity\n");
    if (plan->has_experiments)
        fprintf(to, "experiments\n");
    if (plan->has_backups)
        fprintf(to, "backups\n");
    if (plan->has_metrics)
        fprintf(to, "metrics\n");
    if (plan->is_adaptive)
        fprintf(to, "adaptive timeouts\n");
    if (plan->has_leases)
        fprintf(to, "leases; drift %uppm\n", plan->lease_drift_ppm);
    if (plan->has_stateful)
        fprintf(to, "volumes%s and members\n", plan->has_standbys ? ", standby copies" : "");
    if (sim_plan_has_other_controllers(plan))
        fprintf(to, "certificates, images, health checks, settings, definitions and databases\n");
    if (plan->balanced)
        fprintf(to, "load balancers; sick targets %uppm\n", plan->targets_sick_ppm);
    for (size_t i = 0; i < plan->fault_count; i++) {
        const struct plan_fault *fault = &plan->faults[i];

        if (!fault->off)
            fprintf(to, "%3zu at %llu.%03llus %s %u %u amount %llu for %llums\n", i,
                    (unsigned long long)(fault->at_us / SIM_S),
                    (unsigned long long)(fault->at_us / SIM_MS % 1000),
                    sim_plan_fault_name(fault->kind), fault->a + 1, fault->b + 1,
                    (unsigned long long)fault->amount,
                    (unsigned long long)(fault->for_us / SIM_MS));
    }
}
