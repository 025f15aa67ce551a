/*
 * A simulated worker: the real worker_core on the real store, with a simulated link, runtime and
 * clock, and an agent that may die, pause or restart at any moment.
 *
 * When the agent dies, its tasks keep running and its store holds exactly what was committed. The
 * machine may also lose power, which ends the tasks.
 */
#pragma once

#include "tests/sim/fact.h"
#include "tests/sim/net.h"
#include "tests/sim/sim_plan.h"
#include "tests/sim/sim_volumes.h"

struct sim_worker;

struct sim_worker_config {
    struct sim *sim;
    struct net *net;
    const struct sim_plan *plan; /* Like all pointers here, it must outlive the worker. */
    uint32_t number;             /* From 1, for "w1". */
    const char *zone, *cluster;
    const char *pool; /* Its capacity provider, or NULL. */
    const char *dir;  /* Parent of the worker's directory. */
    /* Host indexes. The worker is configured with the initial managers, which may be gone. */
    const size_t *managers;
    const size_t *manager_count;
    /* Resolves the host name in a leader hint. */
    size_t (*find)(void *context, const char *host_name);
    /* Passes facts to the checker and any other listeners. */
    void (*report)(void *context, const struct fact *fact);
    void *context;
};

struct sim_worker *sim_worker_new(const struct sim_worker_config *config);
void sim_worker_free(struct sim_worker *worker); /* Also removes its directory. Accepts NULL. */

/* Configure the worker with all current managers, effective at its next start. */
void sim_worker_name_managers(struct sim_worker *worker);

void sim_worker_start(struct sim_worker *worker); /* Start the agent if it is not up. */
/* Randomly either sim_worker_end_agent or sim_worker_doom_agent. */
void sim_worker_kill_agent(struct sim_worker *worker);
void sim_worker_end_agent(struct sim_worker *worker); /* Kill the agent now, between two turns. */
void sim_worker_power_off(struct sim_worker *worker);
void sim_worker_pause(struct sim_worker *worker); /* Pause the agent. */
void sim_worker_resume(struct sim_worker *worker);
void sim_worker_wall_jump(struct sim_worker *worker, int64_t ms);
void sim_worker_erase_store(struct sim_worker *worker); /* The agent must be down. */

/* Kill the agent after its next durable write and before it acts on it, or after a second at
 * most. */
void sim_worker_doom_agent(struct sim_worker *worker);

/* Make a task exit by itself. Return false if it is not running here. */
bool sim_worker_exit_task(struct sim_worker *worker, const char *task_id);

bool sim_worker_is_up(const struct sim_worker *worker);
bool sim_worker_is_registered(const struct sim_worker *worker);
const char *sim_worker_name(const struct sim_worker *worker);
const char *sim_worker_id(const struct sim_worker *worker); /* The agent must be up. */
struct disk *sim_worker_disk(struct sim_worker *worker);    /* Borrowed; only `full` applies. */
struct sim_volumes *sim_worker_volumes(struct sim_worker *worker); /* Borrowed. */
size_t sim_worker_host(const struct sim_worker *worker);
size_t sim_worker_running(const struct sim_worker *worker); /* Number of running tasks. */
