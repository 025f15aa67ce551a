/*
 * The ChangeVolume command, and what other commands do to the records of volumes.
 */
#pragma once

#include "server/api/operation.h"
#include "server/api/volumes/tables.h"

command_applier apply_change_volume;
command_applier apply_remove_volume; /* Its message is an operator.RemoveVolumeRequest. */

/* Internal: the leader submits a worker's volume.Report as this operation. */
extern const struct operation report_volumes_operation;

/* ---- copies (apply_copies.c) */

/* Forget a copy's directory, as pool_keep_or_delete() does, and then call volume_tidy(). */
int volume_copy_drop(struct apply *a, const Volume__Copy *copy);

/* Call after copies of a volume were deleted. A last copy no longer counts as started_empty. The
 * volume's record is deleted if it has no copy, job or backup plan, and no failure to report. */
int volume_tidy(struct apply *a, uint64_t volume_seq);

/* Delete the records that an INACTIVE worker which is not connected no longer needs. *out_has_more
 * is set if it still has copies; its own record must then be kept. */
int volumes_release_worker(struct apply *a, const State__Worker *worker, bool *out_has_more);

/* Delete a bounded number of the records of deleted clusters' volumes. Disks are not touched. */
int volumes_expire(struct apply *a);

/* ---- restored managers (restored.c) */

/* Fail all jobs, and forget the copies that are being written or deleted. The orders in a backup
 * may have been carried out long ago, and repeating one could destroy newer data. Workers report
 * the directories that they still have. This is not a command, so no other manager may replay the
 * log that led to these tables. */
int volumes_drop_orders(struct txn *txn);

/* ---- tables_check() (check.c) */

int check_volume_tables(struct tables_check *c);
