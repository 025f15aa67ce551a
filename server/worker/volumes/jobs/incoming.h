/*
 * The copy that a move or restore writes on its target, and its installation as the volume.
 *
 *   JOB/data        the copy; on a worker with a store, a link to it (snapshot_store.h)
 *   JOB/boot        the machine's boot id when it was started. After a restart, a file may have the
 *                   right size and time but not its content, so the job fails. A copy that
 *                   was made from a state needs none
 *   JOB/installing  its inode number, written once it is whole on disk
 *
 * A copy in the pool is written at its final path, which nothing uses before the managers' switch.
 */
#pragma once

#include <stdint.h>

#include "server/worker/volumes/jobs/step.h"

/* Return the directory of a copy that has been started: JOB/data, its subvolume, or the path in the
 * pool. The caller frees the result. */
char *incoming_path(const struct step *step);

/* Replace `path` with an empty directory on the copy's file system, or a link to one in the store.
 */
char *incoming_make_directory(const struct step *step, const char *path);

/* Check that the copy could be installed, and start it again as an empty directory. */
char *incoming_start(const struct step *step);

/* Check that what an earlier process wrote is still there. */
char *incoming_check(const struct step *step);

/* Write the copy to disk. */
char *incoming_flush(const struct step *step);

/* Return whether the copy has the volume's name already. */
bool incoming_is_installed(const struct step *step);

/* Flush the copy and give it the volume's name, atomically. A directory that it replaces becomes
 * JOB/data. May be repeated after a crash at any point. On failure the volume is as before. */
char *incoming_install(const struct step *step, uint64_t *out_size_bytes);
