#include "tests/sim/sim_manager.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/sim/sim_manager_internal.h"

enum {
    IMMEDIATE_TURNS_MAX = 2000,    /* Limit on consecutive turns that are due immediately. */
    TURN_US = 20,                  /* Minimum duration of a turn. */
    CRASH_WAIT_US = 1000 * SIM_MS, /* Longest time that a pending crash waits for a commit. */
    RESTART_US = 1000 * SIM_MS,    /* Delay before restarting a process that exited by itself. */
    MAP_BYTES = 64 << 20,
};

/* ---- the turn */

void manager_wake(void *context)
{
    struct sim_manager *manager = context;
    uint64_t at_us = manager->busy_until_us > manager_now_us(manager) ? manager->busy_until_us
                                                                      : manager_now_us(manager);

    if (!manager->up || manager->paused || !manager->core)
        return;
    if (!sim_is_set(&manager->turn) || manager->turn.at_us > at_us)
        sim_set(manager->config.sim, &manager->turn, at_us);
}

static void set_next_turn(struct sim_manager *manager)
{
    uint64_t at_us = sim_clock_when_us(&manager->clock, core_deadline(manager->core));

    if (at_us == UINT64_MAX)
        return;
    manager->immediate_turns = at_us <= manager->busy_until_us ? manager->immediate_turns + 1 : 0;
    must(manager->immediate_turns < IMMEDIATE_TURNS_MAX); /* Otherwise it would spin on a CPU. */
    if (at_us < manager->busy_until_us)
        at_us = manager->busy_until_us;
    if (!sim_is_set(&manager->turn) || manager->turn.at_us > at_us)
        sim_set(manager->config.sim, &manager->turn, at_us);
}

void manager_fail(struct sim_manager *manager, int r)
{
    bool wanted = manager->disk.death == DISK_DEAD;

    sim_trace(manager->config.sim, "%s ends error=%d trace=\"%s\"", manager->name, r, err_trace());
    manager_die(manager, wanted ? manager->has_power : true);
    if (!wanted)
        sim_set(manager->config.sim, &manager->restart, manager_now_us(manager) + RESTART_US);
}

static void turn_due(struct event *event)
{
    struct sim_manager *manager = list_entry(event, struct sim_manager, turn);
    int r;

    manager_set_current(manager);
    manager->turn_count++;
    manager->disk.spent_us = 0;
    disk_use(&manager->disk);
    r = core_turn(manager->core, manager_steady_ms(manager), manager_wall_ms(manager));
    disk_use(NULL);
    manager->busy_until_us = manager_now_us(manager) + TURN_US + manager->disk.spent_us;
    if (r < 0 || manager->disk.death == DISK_DEAD) {
        manager_fail(manager, r);
        return;
    }
    manager_report_turn(manager);
    sim_controllers_notify(manager->controllers);
    set_next_turn(manager);
}

/* ---- the process */

static int start(struct sim_manager *manager)
{
    int r = env_open(manager->state, MAP_BYTES, table_names, TABLE_COUNT, &manager->env);

    if (r == 0)
        r = env_remove(manager->incoming);
    if (r == 0)
        r = manager_identity_load(manager->env, &manager->self);
    if (r < 0)
        return err_up(r);
    if (r == MANAGER_IDENTITY_NONE && manager->config.first_count == 0) {
        manager_start_join(manager);
        return 0;
    }
    manager->is_first = r == MANAGER_IDENTITY_NONE;
    if (manager->is_first)
        sim_manager_describe(manager->config.number, manager->config.zone, &manager->self.member);
    return err_up(manager_serve(manager));
}

void sim_manager_start(struct sim_manager *manager, size_t via)
{
    int r;

    if (manager->up && sim_is_set(&manager->pending_crash))
        manager_die(manager, manager->has_power); /* Perform the pending crash now. */
    if (manager->up || manager->removed)
        return;
    manager_set_current(manager);
    manager->via = via;
    manager->up = true;
    manager->paused = false;
    if (manager->unpowered) {
        net_power(manager->config.net, manager->host);
        sim_clock_boot(&manager->clock, manager_now_us(manager));
    }
    manager->unpowered = false;
    sim_unset(manager->config.sim, &manager->restart);
    manager->disk.death = DISK_LIVES;
    manager->disk.spent_us = 0;
    disk_use(&manager->disk);
    r = start(manager);
    disk_use(NULL);
    if (r < 0)
        manager_fail(manager, r);
}

static void restart_due(struct event *event)
{
    struct sim_manager *manager = list_entry(event, struct sim_manager, restart);

    sim_manager_start(manager, manager->via);
}

/* ---- stopping and crashing */

void manager_die(struct sim_manager *manager, bool has_power)
{
    struct sim *sim = manager->config.sim;

    manager_set_current(manager);
    must(manager->up);
    manager->up = false;
    manager->unpowered = manager->unpowered || !has_power;
    if (!has_power)
        manager->fatal = (struct fatal_entry){0};
    sim_unset(sim, &manager->turn);
    sim_unset(sim, &manager->pending_crash);
    net_stop(manager->config.net, manager->host, has_power);
    manager_drop_probes(manager);
    join_free(steal(manager->join));
    if (manager->serve)
        serve_stop(manager->serve);
    manager->disk.death = DISK_DEAD;
    manager_end_work(manager);
    sim_controllers_stop(manager->controllers);
    disk_use(&manager->disk);
    core_free(steal(manager->core));
    disk_use(NULL);
    sim_controllers_free(steal(manager->controllers));
    serve_free(steal(manager->serve));
    sim_peers_free(steal(manager->peers));
    env_free(steal(manager->env));
    if (manager->reported_up)
        manager_report_fact(manager, (struct fact){.kind = FACT_DOWN});
    manager->reported_up = false;
}

static void crash_due(struct event *event)
{
    struct sim_manager *manager = list_entry(event, struct sim_manager, pending_crash);

    manager_die(manager, manager->has_power);
}

void sim_manager_crash(struct sim_manager *manager, enum plan_moment moment, bool has_power)
{
    sim_unset(manager->config.sim, &manager->restart);
    manager->has_power = has_power;
    if (!manager->up) {
        if (!has_power)
            net_stop(manager->config.net, manager->host, false);
        return;
    }
    if (moment == MOMENT_BETWEEN || !manager->core) {
        manager_die(manager, has_power);
        return;
    }
    manager->disk.death = moment == MOMENT_BEFORE ? DISK_DIES_BEFORE : DISK_DIES_AFTER;
    sim_set(manager->config.sim, &manager->pending_crash, manager_now_us(manager) + CRASH_WAIT_US);
}

void sim_manager_stop(struct sim_manager *manager)
{
    if (!manager->up)
        return;
    if (manager->core) {
        manager_end_work(manager);
        disk_use(&manager->disk);
        core_stop(manager->core);
        disk_use(NULL);
    }
    manager_die(manager, true);
}

void sim_manager_upgrade(struct sim_manager *manager, size_t via)
{
    bool was_up = manager->up;

    manager->program = levels_known.highest;
    if (!was_up)
        return;
    sim_manager_stop(manager);
    sim_manager_start(manager, via);
}

void sim_manager_pause(struct sim_manager *manager)
{
    manager->paused = true;
    sim_unset(manager->config.sim, &manager->turn);
}

void sim_manager_resume(struct sim_manager *manager)
{
    manager->paused = false;
    manager_wake(manager);
    sim_controllers_resume(manager->controllers);
}

void sim_manager_wall_jump(struct sim_manager *manager, int64_t ms)
{
    manager->clock.wall_us += ms * SIM_MS;
    manager_wake(manager);
}

struct disk *sim_manager_disk(struct sim_manager *manager)
{
    return &manager->disk;
}

/* ---- state */

bool sim_manager_is_up(const struct sim_manager *manager)
{
    return manager->up;
}

bool sim_manager_is_member(const struct sim_manager *manager)
{
    return manager->self.member.id != 0;
}

bool sim_manager_was_removed(const struct sim_manager *manager)
{
    return manager->removed;
}

bool sim_manager_status(const struct sim_manager *manager, struct core_status *out)
{
    if (!manager->core)
        return false;
    core_status(manager->core, out);
    return true;
}

const char *sim_manager_name(const struct sim_manager *manager)
{
    return manager->name;
}

size_t sim_manager_host(const struct sim_manager *manager)
{
    return manager->host;
}

uint64_t sim_manager_turns(const struct sim_manager *manager)
{
    return manager->turn_count;
}

/* ---- lifecycle */

void sim_manager_describe(uint32_t number, const char *zone, struct member *out)
{
    *out = (struct member){.id = INT64_MAX - ((uint64_t)number * 0x1234567890abcdef >> 2),
                           .role = MEMBER_VOTER,
                           .peer_port = 4512,
                           .rpc_port = 4511,
                           .api_port = 4510};
    snprintf(out->name, sizeof out->name, "m%u", number);
    snprintf(out->zone, sizeof out->zone, "%s", zone);
    snprintf(out->host, sizeof out->host, "m%u", number);
}

static void make_directories(struct sim_manager *manager)
{
    snprintf(manager->base, sizeof manager->base, "%.64s/%s", manager->config.dir, manager->name);
    snprintf(manager->state, sizeof manager->state, "%s/state", manager->base);
    snprintf(manager->incoming, sizeof manager->incoming, "%s/incoming", manager->base);
    must(mkdir(manager->base, 0700) == 0);
    must(mkdir(manager->state, 0700) == 0);
}

struct sim_manager *sim_manager_new(const struct sim_manager_config *config)
{
    struct sim_manager *manager = mem_new(struct sim_manager);
    struct rng rng;

    manager->config = *config;
    list_init(&manager->probe_answers);
    manager->program = config->first_count > 0 ? first_level(config->plan) : levels_known.highest;
    snprintf(manager->name, sizeof manager->name, "m%u", config->number);
    make_directories(manager);
    manager->turn.due = turn_due;
    manager->pending_crash.due = crash_due;
    manager->work_ends.due = manager_work_due;
    manager->restart.due = restart_due;
    manager->host = net_add_host(config->net, manager->name, config->zone);
    manager->disk.applying = manager_applying;
    manager->disk.applied = manager_applied;
    manager->disk.context = manager;
    manager->disk.commit_us = config->plan->disk_us;
    sim_stream(config->sim, SIM_DISK, config->number, &manager->disk.rng);
    sim_stream(config->sim, SIM_MANAGER, config->number, &manager->rng);
    sim_stream(config->sim, SIM_CLOCK, config->number, &rng);
    manager->clock = (struct sim_clock){
        .drift_ppm = (int64_t)sim_between(&rng, 0, 2 * (uint64_t)config->plan->drift_ppm) -
                     config->plan->drift_ppm,
        .steady_us = (int64_t)sim_between(&rng, SIM_S, 1000 * (uint64_t)SIM_S),
        .wall_us = (int64_t)SIM_EPOCH_S * SIM_S,
    };
    return manager;
}

uint64_t sim_manager_wall_ms(const struct sim_manager *manager)
{
    return manager_wall_ms(manager);
}

void sim_manager_free(struct sim_manager *manager)
{
    if (!manager)
        return;
    if (manager->up)
        manager_die(manager, true);
    sim_unset(manager->config.sim, &manager->restart);
    must_succeed(env_remove(manager->state));
    must_succeed(env_remove(manager->incoming));
    must(rmdir(manager->base) == 0);
    buffer_fini(&manager->graced);
    free(manager);
}
