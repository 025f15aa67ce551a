/*
 * What keeps a job from starting or from continuing. The same checks refuse a request, guard each
 * step in apply, and tell the controller which jobs have failed.
 *
 * Functions that return a string return NULL if nothing is wrong, and otherwise the cause and its
 * fix, which the caller frees. Apply stores these texts, so they must not be reworded.
 */
#pragma once

#include "server/api/volumes/sites.h"

/* Check that the worker can take part in a job. `worker` is NULL if its record is gone. */
char *job_worker_obstacle(const State__Worker *worker, bool is_connected);
/* Check that it can also run the volume's tasks afterwards. */
char *job_target_obstacle(const State__Worker *worker, bool is_connected);

/* Check the volume's copies and users for a job that has not reached STEP_INSTALL. */
char *job_volume_obstacle(const Volume__Job *job, const struct sites *sites);

/* Check whether the volume's job in progress must fail. */
char *job_obstacle(const struct sites *sites);

/* Return whether the job may have replaced the contents of a copy that stays in use if it fails.
 * Only that copy's worker knows, so the job can only end with its report or its removal. */
bool job_awaits_outcome(const struct sites *sites);

/* Return a task that uses any copy of the volume, or NULL. */
const struct volume_user *job_blocking_user(const struct sites *sites);
