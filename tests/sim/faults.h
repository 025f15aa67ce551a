/*
 * Injects the faults of a plan into a simulated world and repairs them.
 */
#pragma once

#include "tests/sim/sim_plan.h"

struct world;
struct faults;

/* Schedule every enabled fault of the world's plan. The caller frees the result. */
struct faults *faults_new(struct world *world);
void faults_free(struct faults *faults);

/* Inject one fault now. It is repaired after its for_us, or by faults_end_all. */
void faults_begin(struct faults *faults, const struct plan_fault *fault);

/* Repair all faults, start every process that is down, and cancel the faults still scheduled. */
void faults_end_all(struct faults *faults);
