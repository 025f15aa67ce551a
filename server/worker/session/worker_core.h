/*
 * A worker's logic without loop, sockets or clock: connects the agent's task table, its store, the
 * runtime and the session. worker.c provides the time, a runtime and a link.
 *
 * Events are handled at the end of each turn in a fixed order: task states are recorded and stored
 * durably, then reported. Orders are stored durably before they are executed.
 *
 * steady_ms is monotonic time; wall_ms is wall-clock time, for reports.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/worker.pb-c.h"
#include "server/worker/network/map/map_tasks.h"
#include "server/worker/runtime/runtime.h"
#include "server/worker/session/manager_link.h"
#include "server/worker/session/manager_list.h"
#include "server/worker/session/worker_store.h"

struct worker_core;

struct worker_core_config {
    struct store *store; /* This and the next two fields are borrowed until worker_core_free(). */
    struct runtime *runtime; /* Its events are read each turn. */
    /* Its owner calls worker_core_on_reply() and worker_core_on_lost(). */
    struct manager_link *link;
    /* A second link (lookout.h), whose owner calls only worker_core_on_reply(). May be NULL. */
    struct manager_link *lookout_link;
    const char *boot_id; /* If it has changed, no earlier task can still be running. */
    const char *cluster;
    const char *name;
    const char *zone;
    const char *address;           /* Address at which tasks are reached. */
    uint32_t cpu;                  /* CPU units. */
    uint32_t memory;               /* MiB. */
    const char *capacity_provider; /* The worker's capacity provider; NULL: none. */
    Ecs__Attribute *const *attributes;
    size_t attribute_count;
    State__Quantity *const *resources; /* Countable resources, such as GPUs. */
    size_t resource_count;
    bool fetches_files;          /* The runtime can fetch environment files from the managers. */
    const char *const *managers; /* "host:port"; the link can dial them. */
    size_t manager_count;
    uint64_t seed; /* Seeds the session number, among other things. Must be new for each start. */
    struct map_tasks *map_tasks; /* Kept up to date until worker_core_free(). May be NULL. */
};

/* Open the core: adopt running tasks and stop unknown ones. The first turn searches for the leader.
 * Copies the config fields that it does not borrow. The caller frees *out. */
int worker_core_open(const struct worker_core_config *config, uint64_t wall_ms,
                     struct worker_core **out);

/* Free the core. Tasks keep running, and the next core on the same store adopts them. Accepts
 * NULL. */
void worker_core_free(struct worker_core *core);

/* Call at the end of each turn in which something happened, and at the deadline. */
void worker_core_turn(struct worker_core *core, uint64_t steady_ms, uint64_t wall_ms);

/* Return when the next turn is due even if nothing happens, or UINT64_MAX for never. */
uint64_t worker_core_deadline_ms(const struct worker_core *core);

/* Callbacks for the link's owner. A turn must follow. */
void worker_core_on_reply(struct worker_core *core, uint64_t steady_ms, uint64_t wall_ms,
                          const struct manager_reply *reply);
void worker_core_on_lost(struct worker_core *core, uint64_t steady_ms, const char *reason,
                         bool timed_out);

/* Set the reason why this host cannot start tasks, or "" if it can. It is sent with the next Pull.
 * Copies `impairment`. */
void worker_core_set_impairment(struct worker_core *core, const char *impairment);

/* Stop all tasks without the managers' orders. Returns how many have not stopped yet. A turn must
 * follow. */
size_t worker_core_stop_tasks(struct worker_core *core);

/* A simulated power cut is about to kill all tasks. Report them as after a real one. */
void worker_core_on_power_cut(struct worker_core *core);

/* As agent_is_task_active() in task_table.h. */
bool worker_core_is_task_active(const struct worker_core *core, const char *task_id);

/* Return the worker's Register request. Borrowed until worker_core_free(). */
const Worker__RegisterRequest *worker_core_identity(const struct worker_core *core);

/* Return the live list of known managers. Borrowed until worker_core_free(). */
const struct manager_list *worker_core_managers(const struct worker_core *core);

/* Whether the worker is registered with a leader, as far as it knows. */
bool worker_core_is_registered(const struct worker_core *core);
bool worker_core_is_refused(const struct worker_core *core); /* As in session.h. */
bool worker_core_is_removed(const struct worker_core *core); /* As in session.h. */
