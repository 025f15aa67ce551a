/*
 * Puts load on a task's CPU or disk, with threads of a fault process (fault_process.h).
 *
 * The process joins the control groups of the task's first container, so it competes with the task
 * and stays within the task's limits. It must be single-threaded until then. The load lasts until
 * the process exits.
 */
#pragma once

#include "server/worker/impair/fault_process.h"

/* The process renames itself to this, with the pid of the container that its usage is charged
 * to. */
#define STRESS_NAME "stress:%d"

enum { STRESS_FILE_BYTES_MAX = 256 << 20 };

/* Both return NULL, or an error message that the caller frees. */
char *stress_cpu(const struct victim *victim, const Impair__CpuStress *fault);
char *stress_io(const struct victim *victim, const Impair__IoStress *fault);
