/*
 * Shared by the parts of a simulated manager: sim_manager*.c, its controllers and the workloads.
 */
#pragma once

#include "server/consensus/core/core_internal.h"
#include "server/manager/identity.h"
#include "tests/sim/join.h"
#include "tests/sim/serve.h"
#include "tests/sim/sim_controllers.h"
#include "tests/sim/sim_manager.h"
#include "tests/sim/sim_peers.h"

struct sim_manager {
    struct sim_manager_config config;
    char name[8];
    char base[96]; /* Contains `state`, and `incoming` while a snapshot is assembled. */
    char state[112], incoming[112];
    char record[MEMBER_TEXT];
    size_t host, via;
    struct sim_clock clock;
    struct disk disk;
    struct inspector inspector;
    struct rng rng;

    uint32_t program;             /* The highest level that it supports. */
    struct manager_identity self; /* The id is 0 until it is a member. */
    bool is_first; /* It has no state yet and is one of the cluster's initial members. */
    bool up, paused, removed;
    bool has_power;    /* Whether the pending crash leaves the power on. */
    bool unpowered;    /* The machine was off, so its clock restarts. */
    struct env *env;   /* Set while it is up. */
    struct core *core; /* Set while it is up and a member. */
    struct join *join; /* Set while it is joining. */
    struct sim_peers *peers;
    struct serve *serve;
    struct sim_controllers *controllers; /* Set while it has a core. */
    struct core_work *work;              /* Background work in progress. */
    struct fatal_entry fatal; /* The entry that last killed the process; index 0 if none. */
    struct event turn, pending_crash, restart, work_ends;
    struct list probe_answers; /* On their way to it. */
    uint64_t busy_until_us;
    uint64_t turn_count, immediate_turns;
    uint64_t seen_changes, seen_index;       /* As of the last inspection of the log. */
    uint64_t reported_voters, reported_term; /* Last reported as facts since the process started. */
    bool reported_leads, reported_ready, reported_up;
    /* While a command is applied: the seqs of the tasks that it may give up, its time, and whether
     * it reports those tasks. */
    struct buffer graced;
    uint64_t graced_time_ms;
    bool graced_are_back;
};

static inline uint64_t manager_now_us(const struct sim_manager *manager)
{
    return manager->config.sim->now_us;
}

static inline uint64_t manager_steady_ms(const struct sim_manager *manager)
{
    return sim_clock_steady_ms(&manager->clock, manager_now_us(manager));
}

static inline uint64_t manager_wall_ms(const struct sim_manager *manager)
{
    return sim_clock_wall_ms(&manager->clock, manager_now_us(manager));
}

/* Attribute log lines to this manager, whose code is about to run. */
static inline void manager_set_current(const struct sim_manager *manager)
{
    manager->config.sim->current_node = manager->name;
}

/* ---- sim_manager.c: the process */
void manager_wake(void *manager); /* Schedule a turn as soon as the previous one has finished. */
/* Kill the process. Its memory is lost, and nothing more is sent or written. */
void manager_die(struct sim_manager *manager, bool has_power);
/* End the process after a storage failure, and restart it unless this was a planned crash. */
void manager_fail(struct sim_manager *manager, int r);

/* ---- sim_manager_open.c: the core and its connections */
/* Start serving as a manager. A negative result means that its state could not be opened. */
int manager_serve(struct sim_manager *manager);
void manager_start_join(struct sim_manager *manager);
void manager_end_work(struct sim_manager *manager); /* Finish any background work. */
void manager_work_due(struct event *event);

/* Return the levels of the newest program. An older program is the same code, limited to its
 * level. */
struct levels manager_levels(const struct sim_manager *manager);

/* Return the level at which the cluster starts. */
uint32_t first_level(const struct sim_plan *plan);

/* ---- sim_manager_probes.c: probes of workers' machines */
bool manager_probe(void *manager, const char *address, const struct machine_probe *probe);
void manager_drop_probes(struct sim_manager *manager);

/* ---- sim_manager_grace.c: call these before and after a command is applied */
void manager_watch_graced(struct sim_manager *manager, struct bytes command, struct txn *txn);
void manager_report_graced(struct sim_manager *manager, struct txn *txn);

/* ---- sim_manager_facts.c: reporting facts */
void manager_report_fact(struct sim_manager *manager, struct fact fact);
void manager_report_startup(struct sim_manager *manager); /* Report that it is up. */
void manager_report_turn(struct sim_manager *manager);
/* Called before and after a command is applied on its disk. */
void manager_applying(void *manager, struct bytes command, struct txn *txn);
void manager_applied(void *manager, uint64_t index, struct bytes command,
                     const Command__CommandResult *result, struct txn *txn);
