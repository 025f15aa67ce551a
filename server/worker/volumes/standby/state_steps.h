/*
 * The steps of jobs with Order.from_state (jobs/step.h).
 */
#pragma once

#include "server/worker/volumes/jobs/step.h"

/* COPY and FINISH on the source: one round of the volume's group. */
char *state_step_send(const struct step *step, uint64_t *out_state_ms);

/* INSTALL on the target. Sets the result's state_ms and size_bytes. */
char *state_step_install(const struct step *step, Volume__StepResult *result);
