/*
 * The tasks of a simulated machine, behind the vtable of server/worker/runtime/runtime.h. They
 * start slowly, fail, exit and become unhealthy as the plan specifies. A task with a health check
 * becomes healthy some time after its start. A task with a shared volume writes to it when it
 * starts and when it ends.
 *
 * Tasks survive the agent's death and report their state to the next agent that adopts them. They
 * are lost when the machine loses power.
 */
#pragma once

#include "server/worker/runtime/runtime.h"
#include "tests/sim/fact.h"
#include "tests/sim/sim.h"
#include "tests/sim/sim_plan.h"
#include "tests/sim/sim_volumes.h"

struct sim_runtime;

struct sim_runtime_config {
    struct sim *sim;
    const struct sim_plan *plan; /* Must outlive the runtime. */
    uint32_t number;             /* The worker's number. */
    struct sim_volumes *volumes; /* Must outlive the runtime. */
    uint64_t (*wall_ms)(void *context);
    void (*report)(void *context, struct fact fact);
    void (*on_order)(void *context);  /* Called before an order is executed. */
    void (*on_update)(void *context); /* Called when next() has a report to return. */
    void *context;
};

struct sim_runtime *sim_runtime_new(const struct sim_runtime_config *config);
void sim_runtime_free(struct sim_runtime *runtime); /* Accepts NULL. */

/* Return the vtable, which successive agents share. Its close() is the same as
 * sim_runtime_agent_died. */
struct runtime *sim_runtime_ops(struct sim_runtime *runtime);

/* Drop the reports that the agent has not fetched, and mark all tasks as unknown until they are
 * adopted. */
void sim_runtime_agent_died(struct sim_runtime *runtime);

/* Report which local tasks this response, given to the agent, orders it to stop. */
void sim_runtime_report_stop_orders(struct sim_runtime *runtime,
                                    const Worker__PullResponse *response);

/* Ignore orders until the agent dies, as if it had already died. */
void sim_runtime_mute(struct sim_runtime *runtime);

/* End and remove all tasks. */
void sim_runtime_power_off(struct sim_runtime *runtime);

/* Make a task exit by itself. Return false if it is not running here. */
bool sim_runtime_exit(struct sim_runtime *runtime, const char *task_id);

size_t sim_runtime_running(const struct sim_runtime *runtime);
