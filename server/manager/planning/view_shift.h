/*
 * Reads a deployment's traffic shift (blue/green, linear, canary) from its record, in the
 * scheduler's form.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "scheduler/view/view.h"

/* The record must have a shift. Release `out` with view_shift_fini(). */
void view_shift_of(const State__ServiceDeployment *record, struct view_shift *out);
void view_shift_fini(struct view_shift *shift);

/* Return how many tasks this deployment should have during the shift. */
uint32_t view_shift_desired(const struct view_shift *shift, uint64_t deployment_seq,
                            uint32_t service_desired);
