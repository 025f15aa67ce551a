/*
 * Prints volumes (operator.Volume, in JSON) for people.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>

/* Print a table with a row for each copy, and point to the volumes that need attention. */
void volumes_print(const json_t *volumes);

/* Print everything that is known about a volume, and what to do. */
void volume_print(const json_t *volume);

/* Return a string such as "5m ago" for a time in seconds, or "never" for 0. The caller frees it. */
char *age_text(double at);

/* Return a state's time, which is in seconds, as --to accepts it. The caller frees the result. */
char *state_text(double at);

/* Return a copy's worker, for a sentence. The result may point into `copy`. */
const char *copy_worker(const json_t *copy);

/* Return whether tasks may use this copy. */
bool copy_may_be_used(const json_t *copy);

/* Return a sentence that says which workers have the volume's data. `volume` is NULL if it does not
 * exist. The caller frees the result. */
char *volume_location(const json_t *volume);

/* Return what a job (operator.VolumeJob) does in its current step. The caller frees the result. */
char *job_activity(const json_t *job);
