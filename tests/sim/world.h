/*
 * A whole cluster in one thread: the managers, workers and clients of a plan, the network between
 * them, and the checkers, which receive every fact.
 *
 * The plan's faults start and are repaired automatically at their scheduled times. A script uses a
 * plan without faults and injects its own.
 */
#pragma once

#include "tests/sim/automation.h"
#include "tests/sim/balance.h"
#include "tests/sim/check.h"
#include "tests/sim/sim_client.h"
#include "tests/sim/sim_manager.h"
#include "tests/sim/sim_worker.h"
#include "tests/sim/workload.h"

enum { WORLD_FATAL = 8 }; /* Maximum number of entries that kill managers. */

struct world {
    struct sim sim;
    struct sim_plan plan;
    struct net *net;
    struct check *check;
    struct sim_manager *managers[PLAN_MANAGERS]; /* Those that have not joined yet are NULL. */
    size_t manager_count;
    size_t manager_hosts[PLAN_MANAGERS];
    struct sim_worker *workers[PLAN_WORKERS];
    struct sim_client *clients[PLAN_CLIENTS + PLAN_QUEUE_CLIENTS]; /* Queue clients come last. */
    struct others *others;
    struct member first[PLAN_MANAGERS];
    struct faults *faults; /* Active and scheduled faults. */
    struct operate *operate;
    struct automation *automation; /* NULL: there are no controllers. */
    struct workloads *workloads;   /* NULL: there are none. */
    struct balance *balance;       /* NULL: there are no load balancers. */
    char group[160];               /* The ARN of their target group; empty until it exists. */
    struct {
        uint64_t index;  /* 0: the next entry that no manager has applied yet. */
        uint32_t number; /* The manager that it kills; 0 for all. */
    } fatal[WORLD_FATAL];
    size_t fatal_count;
    uint64_t applied; /* The highest index that any manager has reached. */
    struct event inspection;
    struct event deployment; /* Redeploys a service twice during the quiet period. */
    unsigned deployments;
    uint64_t queues_index; /* As in struct sim_manager_config. */
    uint64_t inspections;
    uint64_t calls;
    uint64_t facts;
    bool is_calm, is_quiet;
    FILE *facts_to; /* Receives one line per fact, or NULL. */
    void (*on_fact)(void *context, const struct fact *fact); /* May be NULL. */
    void *on_fact_context;
    char dir[64];
};

struct world_config {
    const struct sim_plan *plan; /* Copied. */
    FILE *trace;                 /* Receives one line per event, or NULL. */
    FILE *facts;                 /* Receives one line per fact, for facts_check, or NULL. */

    /* Called with each fact after the checkers have seen it. May be NULL. */
    void (*on_fact)(void *context, const struct fact *fact);
    void *context;
    /* Created for the managers' state, and removed afterwards. Copied. NULL: a directory in
     * /dev/shm. */
    const char *dir;
};

/* Create the world and start all nodes. The caller frees the result. */
struct world *world_new(const struct world_config *config);
void world_free(struct world *world);

/* Advance time to until_us, or until a checker finds a violation. */
void world_run(struct world *world, uint64_t until_us);

/* After world_calm, clients only read; calls in progress end within CLIENTS_CALM_US. */
enum { CLIENTS_CALM_US = 10 * SIM_S };
void world_calm(struct world *world);

/* Repair all faults. The deadlines for recovery count from here. */
void world_quiet(struct world *world);

/* Run the final checks, and return the hash of the whole run. */
uint64_t world_finish(struct world *world);

const struct check_finding *world_found(const struct world *world);

/* Make the next entry kill manager `number` (from 1; 0 for all) whenever it is applied. */
void world_add_fatal_entry(struct world *world, uint32_t number);

/* ---- nodes */

const char *world_zone(const struct world *world, size_t index); /* "a", "b", ... */
/* The leader with the highest term, or NULL. */
struct sim_manager *world_leader(const struct world *world);
/* `index` counts from 0. NULL if out of range. */
struct sim_manager *world_manager(const struct world *world, size_t index);

/* Return the settings of the worker at `index`. */
struct sim_worker_config world_worker_config(struct world *world, size_t index);

/* Add a manager that joins through the manager at index `via`. Return NULL if there are too
 * many. */
struct sim_manager *world_join(struct world *world, size_t via);

/* Send the leader an operator action (RemoveManager, TransferLeadership, PromoteManager or
 * DemoteManager) about the manager at index `target`. Return false if there is no leader. */
bool world_operate(struct world *world, const char *action, size_t target, bool force);

/* Report a fact about the world itself, or about a worker's links. */
void world_report_fact(struct world *world, const struct fact *fact);
