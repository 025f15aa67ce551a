/*
 * `cais volume-step`: the process that runs one step of a volume job on a worker. The agent
 * (step_runner.h) starts one for each of these orders:
 *
 *   move, target      STEP_LISTEN   It reports its port and then serves until it is stopped, which
 *                                   is before INSTALL. If the agent restarts during COPY, STOP or
 *                                   FINISH, it is started with STEP_LISTEN again, and order->port
 *                                   is the port to use. A later problem fails the job.
 *   move, source      STEP_COPY, STEP_FINISH
 *   move, pool        STEP_COPY, STEP_FINISH, STEP_INSTALL, all on one worker
 *   backup            STEP_COPY
 *   restore           STEP_COPY
 *   archive           STEP_COPY, again and again
 *   move, restore     STEP_INSTALL, on the target
 *
 * With order->from_state there is no STEP_LISTEN, and a restore has no STEP_COPY.
 *
 * FINISH and INSTALL start only when no task on this worker uses the volume. A step is repeated if
 * the agent restarts before its result is stored, so it may find its own work partly or fully done.
 *
 * The process and all its descendants are killed when the step function returns, when the order is
 * withdrawn, and when the agent dies. A job's next process starts its step only after that.
 *
 * Standard input is a socket to the agent, which sends a volume.StepStart and receives
 * volume.StepResults. Standard error is the agent's. The job's lock (job_dir.h) arrives as standard
 * output, which the step sees as a copy of standard error.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/volume_step.pb-c.h"

#define STEP_COMMAND      "volume-step"
#define STEP_SOURCE_MOUNT "%s/source" /* Of job_path: where a volume with a size limit is read. */

enum {
    STEP_START_BYTES = 160 << 10,
    STEP_RESULT_BYTES = 4096,
    STEP_PROBLEM_BYTES = 1024, /* Longer problems are truncated. */
};

/* Return whether one worker is both source and target of the order's move. */
static inline bool step_is_local_move(const Volume__Order *order)
{
    return order->kind == VOLUME__JOB_KIND__JOB_MOVE &&
           (*order->source_pool_id || *order->target_pool_id);
}

struct step {
    const Volume__Order *order;
    const Volume__StepStart *start;
    const char *volume_path; /* DIR/volumes/NAME, which need not exist. */
    const char *source_path; /* What a move or backup reads: volume_path, a mount, or the pool. */
    const char *pool_path;   /* POOL/ID if the job writes there, and otherwise NULL. */
    /* DIR/volumes/.jobs/ID: a directory that only the worker's user can enter. It outlives the
     * agent, and is deleted with its contents once no order names the job. */
    const char *job_path;
    /* Holds a lock on job_path. Pass it to other programs (program.held_fd), so that the next step
     * waits for them even if this process gets SIGKILL. */
    int lock_fd;
    int store_fd; /* DIR/store, if the worker has a store for the volume; otherwise not above 0. */
};

/* Run the step, blocking as needed. It must call step_report() before it returns. */
typedef void step_function(const struct step *step);

/* The main function of `cais volume-step`. */
int step_main(int argc, char **argv, step_function *run);

/* Send a result; its volume, job_id and step are filled in. Borrows `result`. */
void step_report(const Volume__StepResult *result);

/* Send a result with this problem. */
void step_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* From now on, delay the kill after a withdrawn order or the agent's death by up to `grace_ms`, for
 * a step that has something to undo. 0 restores the immediate kill. */
void step_set_grace(uint64_t grace_ms);

/* Return whether the order was withdrawn or the agent has died. Only of use with a grace period.
 * Any thread may call it. */
bool step_is_cancelled(void);
