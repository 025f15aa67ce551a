/*
 * Measures the files that a task has deleted but still has open. They take space until it stops.
 */
#pragma once

#include "server/worker/impair/process_table.h"
#include "server/worker/runtime/tree.h"

/* Add those of the supervisor's descendants to *size, if they are on the disk of `dir` or in their
 * process's root file system. */
void deleted_files_add_size(const struct process_table *processes, pid_t supervisor,
                            const char *dir, struct tree_size *size);
