/*
 * DIR/volumes/.jobs/ID: the temporary files of a volume job.
 *
 * The agent locks the directory before it starts a step, and the step's processes inherit the lock.
 * So a directory that can be locked has no process left, not even one of an earlier agent.
 */
#pragma once

#include <stdint.h>

enum job_dir_outcome { JOB_DIR_HELD = 1 };

/* `home` is from volume_home_of(). The caller frees the result. */
char *job_dir_path(const char *home, uint64_t job_id);

/* Lock an existing directory, or return JOB_DIR_HELD. The lock lasts until *out_fd and all its
 * duplicates are closed. */
int job_dir_lock(const char *path, int *out_fd);

typedef void job_dir_visitor(void *context, uint64_t job_id, const char *path);

/* Call `each` for every job that has a directory. */
int job_dir_each(const char *dir, job_dir_visitor *each, void *context);
