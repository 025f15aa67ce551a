/*
 * Backs up and restores a volume with restic.
 *
 * A snapshot contains one directory, the volume, so that its own owner and mode are kept. Its host
 * is "cais:CLUSTER:VOLUME", whichever worker took it.
 */
#pragma once

#include "server/worker/volumes/jobs/backup/restic.h"

/* COPY of a backup. The caller frees *out_snapshot, which is restic's id. */
char *volume_backup_save(const struct step *step, char **out_snapshot);

/* COPY of a restore, into the incoming copy (incoming.h). The caller frees *out_snapshot.
 * *out_time_ms is when that was started, or 0 if the order does not ask for it. */
char *volume_backup_restore(const struct step *step, char **out_snapshot, uint64_t *out_time_ms);

/* Make a snapshot's directory the incoming copy, which must have been started. */
char *volume_backup_extract(struct restic *restic, const char *snapshot);
