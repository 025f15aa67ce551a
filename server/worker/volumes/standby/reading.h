/*
 * DIR/store/reading/NAME: a temporary snapshot of a volume, from which a backup reads. Its path is
 * the same each time and ends with the volume's name, as the backup's repository needs.
 */
#pragma once

#include "server/worker/volumes/jobs/step.h"

/* Initialize it with zeroes. */
struct volume_reading {
    char *files; /* What to read in place of step->source_path. NULL unless there is a snapshot. */
    char *path;
    int lock_fd;
};

/* Take a snapshot of the step's volume. Returns NULL, or an error message that the caller frees. */
char *reading_begin(struct volume_reading *reading, const struct step *step);

/* Delete the snapshot, if there is one. */
void reading_end(struct volume_reading *reading);

/* Delete the snapshots of backups that were killed, unless one is running. */
void reading_sweep(const char *dir);
