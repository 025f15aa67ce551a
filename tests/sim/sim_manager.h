/*
 * A simulated manager: the real core on the real storage, with a simulated clock, disk and links,
 * and a process that may die at any moment.
 *
 * The core runs a turn when a frame or a call arrives or at core_deadline, but not before its
 * previous turn and that turn's commits have finished. A crash preserves exactly what was
 * committed.
 */
#pragma once

#include "server/consensus/core/core.h"
#include "tests/sim/disk.h"
#include "tests/sim/inspection.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_plan.h"

struct automation;
struct sim_manager;
struct workloads;

struct sim_manager_config {
    struct sim *sim;
    struct net *net;
    /* Settings. Like all pointers here, it must outlive the manager. */
    const struct sim_plan *plan;
    uint32_t number; /* From 1, for "m1". */
    const char *zone;
    const char *dir;            /* Parent of the manager's directory. */
    const struct member *first; /* The initial configuration; empty for a joining manager. */
    size_t first_count;
    struct check *check; /* Decides which tables need inspecting. */
    /* Passes facts to the checker and any other listeners. */
    void (*report)(void *context, const struct fact *fact);
    size_t (*find)(void *context, const char *host_name);
    /* Return whether applying this entry kills the process. */
    bool (*is_fatal)(void *context, uint32_t number, uint64_t index);
    void *context;
    /* Index of the last queue command reported, shared by all managers. NULL disables these
     * reports. */
    uint64_t *queues_index;
    struct automation *automation; /* NULL: it runs no controllers. */
    struct workloads *workloads;   /* May be NULL. */
};

struct sim_manager *sim_manager_new(const struct sim_manager_config *config);
void sim_manager_free(struct sim_manager *manager); /* Also removes its directory. Accepts NULL. */

/* Fill in the member record that the manager has in the initial configuration. */
void sim_manager_describe(uint32_t number, const char *zone, struct member *out);

/* ---- the process */

/* Start the manager, unless it is up or was removed. A manager that was never a member joins
 * through the host `via`, retrying until it is admitted or refused. It is restarted whenever it
 * exits by itself. */
void sim_manager_start(struct sim_manager *manager, size_t via);

/* Crash the manager, either now or at its next disk write (after a second at most). Without power,
 * its peers are not notified. It stays down until it is started. */
void sim_manager_crash(struct sim_manager *manager, enum plan_moment moment, bool has_power);

void sim_manager_stop(struct sim_manager *manager); /* Clean shutdown. */

/* Switch to the current release, which joining managers run from the beginning. If the manager is
 * up, restart it now. The simulator pretends that this release added draining and activating
 * workers. */
void sim_manager_upgrade(struct sim_manager *manager, size_t via);
void sim_manager_pause(struct sim_manager *manager);
void sim_manager_resume(struct sim_manager *manager);
void sim_manager_wall_jump(struct sim_manager *manager, int64_t ms);
struct disk *sim_manager_disk(struct sim_manager *manager);
/* Reads the manager's own clock. */
uint64_t sim_manager_wall_ms(const struct sim_manager *manager);

/* ---- state */

bool sim_manager_is_up(const struct sim_manager *manager);     /* Also true while paused. */
bool sim_manager_is_member(const struct sim_manager *manager); /* It was admitted at some point. */
/* It learned of its removal and stopped for good. */
bool sim_manager_was_removed(const struct sim_manager *manager);
bool sim_manager_status(const struct sim_manager *manager,
                        struct core_status *out); /* Returns false if it is down. */
const char *sim_manager_name(const struct sim_manager *manager);
size_t sim_manager_host(const struct sim_manager *manager);
uint64_t sim_manager_turns(const struct sim_manager *manager);

/* Inspect its tables as they are on disk (inspection.h). */
int sim_manager_inspect(struct sim_manager *manager, enum inspect_depth depth);

/* Report only the hash of its tables (FACT_STATE), which is cheaper than an inspection. */
int sim_manager_report_state(struct sim_manager *manager);

/* Open a read transaction, which the caller must end. Returns -ENODEV if the manager is down. */
int sim_manager_read(struct sim_manager *manager, struct txn **out);
