/*
 * The volumes on workers that are drained, evacuated or replaced. Only those with a standby copy
 * move by themselves.
 *
 * `volumes` is from volumes_fetch(), and may be NULL. It must be read before the change, since
 * that moves the tasks that show which volumes are in use.
 */
#pragma once

#include <jansson.h>
#include <stdio.h>

#include "server/cli/operate.h"

/* Selects copies by a member of operator.VolumeCopy: {"workerId", ID} or {"zone", NAME}. */
struct copy_place {
    const char *key, *value;
};

/* Print which volumes hold tasks there, and which ones their tasks will leave behind. Return the
 * number of the former. */
size_t left_behind_print(FILE *to, const json_t *volumes, struct copy_place place);

/* Move the volumes that hold tasks there, one after the other. Append each job's result
 * (volume_job.h) to `results`. Return whether all have moved. */
bool left_behind_move(const char *program, const struct operate *operate, const json_t *volumes,
                      struct copy_place place, json_t *results);

/* Return whether each volume there is on a lost worker, and has a standby copy within reach. */
bool left_behind_can_fail_over(const json_t *volumes, struct copy_place place);

/* Restore the volumes of which that is true, one after the other. `is_gone` is as in
 * operator.RestoreVolumeRequest. Return false after printing why one has failed. */
bool left_behind_fail_over(const char *program, const struct operate *operate,
                           const json_t *volumes, struct copy_place place, bool is_gone);

/* Print what the tasks that are tied to a zone's workers wait for, except the sentences that are
 * keys of the object `printed`. Add the others to it. */
void left_behind_print_waits(const struct operate *operate, const char *zone, json_t *printed);
