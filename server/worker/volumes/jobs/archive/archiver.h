/*
 * Saves what a task writes between two backups of its volume, and restores it up to a point in
 * time. docs/dev/volumes.md#archives has the design.
 *
 * The functions that run restic return NULL, or why they have failed, which the caller frees.
 */
#pragma once

#include "server/worker/volumes/jobs/backup/restic.h"

/* Return restic's option for the tags of a backup, or NULL if its plan names no archive. The caller
 * frees the result. */
char *archive_tag_option(const Operator__VolumeBackupPlan *plan);

/* Run the order's command once, and upload what it has written. *out_mark is how far the archive
 * reaches afterwards; the caller frees it. */
char *archive_save(const struct step *step, char **out_mark);

/* COPY of a restore whose plan names an archive. It sets the snapshot, its label and the restored
 * time in `result`. */
char *archive_restore(const struct step *step, Volume__StepResult *result);

/* Delete the uploads that follow the snapshots which a backup is about to forget. `restic` is that
 * of the backup. */
char *archive_expire(struct restic *restic);
