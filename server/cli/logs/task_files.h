/*
 * Reads the task directories of the lab's workers from outside the worker.
 *
 * server/worker/runtime/task_dir.h documents their layout: DIR/tasks/ID/ is a task that the worker
 * knows, with a file `lock` that its supervisor holds locked, and DIR/ended/ID/ has the logs of a
 * finished task.
 */
#pragma once

#include <sys/types.h>

/* Return the default directory of `cais lab`: $CAIS_LAB_DIR, $XDG_STATE_HOME/cais/lab or
 * ~/.local/state/cais/lab. Return NULL if none of the three variables is set. The caller frees the
 * result. */
char *task_files_lab_dir(void);

/* Call each(context, path) for every unfinished task in a worker's directory, which may be
 * missing. */
int task_files_each(const char *worker_dir, void (*each)(void *context, const char *path),
                    void *context);

/* Return the pid of the task's supervisor, or 0 if none is running. */
pid_t task_files_supervisor(const char *path);
