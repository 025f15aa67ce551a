/*
 * Breaks the unsynced writes on a worker's disk (disk_image.h) as hardware does
 * (docs/dev/decisions/0105-a-power-cut-shuts-down-a-file-system.md).
 *
 * A block is unsynced if the page cache and the image differ in it. `disk` is the mount point. All
 * calls block, and need root.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"

/* Do what Linux does when it cannot write a file back: its pages stay in the cache and are clean,
 * but the disk has the old data. `key` is from defect_file_key(), and is ignored unless it names a
 * file on this disk. Returns 0 or -errno. */
int unsynced_forget(const char *disk, uint64_t key);

/* Shut the disk down without flushing it. Of each recently written file whose unsynced data lies in
 * several sectors, only the first of these reaches the disk. `forgotten` is an array of the keys
 * that unsynced_forget() got since the disk was mounted. Appends the name of each torn file, with
 * its NUL, to `out_torn`. Returns 0 or -errno. */
int unsynced_cut_power(const char *disk, const struct buffer *forgotten, struct buffer *out_torn);
