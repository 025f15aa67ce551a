/*
 * Applies the commands that start, advance and end moves, backups and restores
 * (docs/dev/volumes.md). Only apply may include this.
 */
#pragma once

#include "server/api/operation.h"
#include "server/api/volumes/sites.h"

/* ---- the requests in command.ChangeVolume (apply_job.c) */

command_applier apply_move_volume;
command_applier apply_backup_volume;
command_applier apply_restore_volume;
command_applier apply_cancel_volume_job;
command_applier apply_advance_volume;

/* ---- steps (apply_job_step.c) */

/* Apply the result of a step from this worker. One that is stale, repeated or from the wrong worker
 * is ignored, so this never refuses. */
int job_apply_result(struct apply *a, uint64_t worker_seq, Volume__StepResult *result);

/* Advance the volume's job, if it is in STEP_STOP and no task uses the volume. */
int job_leave_stop(struct apply *a, Volume__Volume *volume);

/* Advance the jobs whose last task this command has stopped, and record which volumes in the pool
 * have data. Call it at the end of every command, after the cached records are written. */
int jobs_follow_tasks(struct apply *a);

/* ---- the end of a job (apply_job_end.c). These write `volume`, which the sites must borrow. */

/* Fail the job, which unlocks the volume. Must not be called while job_awaits_outcome(), except
 * with the target's own report. */
int job_fail(struct apply *a, Volume__Volume *volume, const struct sites *sites,
             const char *problem, bool is_from_target);

/* Record a finished backup. */
int job_finish_backup(struct apply *a, Volume__Volume *volume);

/* End a restore that has written nothing, because the volume is not missing. */
int job_end_unneeded(struct apply *a, Volume__Volume *volume);

/* Make the target's copy the volume, and all other copies unusable. */
int job_switch(struct apply *a, Volume__Volume *volume, const struct sites *sites,
               uint64_t size_bytes);

/* Count a backup that failed or could not start. The caller writes the volume. */
void volume_count_failed_backup(struct apply *a, Volume__Volume *volume, const char *problem);
