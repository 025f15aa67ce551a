/*
 * Task files that contain secrets and variable values: of tasks that use secrets, and of all tasks
 * on a worker whose directory is encrypted. Programs such as the OCI runtime must read them in
 * plaintext, so they are kept on a tmpfs, which is lost on reboot along with the tasks.
 *
 *   DIR/memory                  points to BASE/cais-worker-ID, where BASE is /run, the user's
 *                               runtime directory or /dev/shm
 *   DIR/tasks/ID/private        points to DIR/memory/ID, which contains
 *     spec, prepared              see task_dir.h; the spec in DIR/tasks/ID then has no values
 *     CONTAINER.json              the target of containers/CONTAINER/config.json
 *     CONTAINER.N.file            a file for the container, until it is unpacked (secret_mounts.h)
 *     runtime/                    the OCI runtime's state, linked in the same way
 *   DIR/balancer/certificates   points to DIR/memory/certificates
 *
 * Tasks without a `private` link keep these files in their own directory.
 */
#pragma once

#include <stdbool.h>

/* Create DIR/memory on a tmpfs, unless it exists. The tmpfs directory is named after `id`, which is
 * unique on the machine. Return NULL, or an error message that the caller frees. */
char *private_files_prepare(const char *dir, const char *id);

/* Like private_files_prepare(), and move existing tasks' secret files there. */
char *private_files_open(const char *dir, const char *worker_id);

/* Remove the tmpfs directory if it is empty. Call when the agent exits or is no longer
 * encrypted. */
void private_files_close(const char *dir);

/* Remove the tmpfs directory with all its files, as a reboot does. Nothing may be using them. */
int private_files_clear(const char *dir);

/* Create the task's `private` link, and move its secret files there. */
int private_files_create(const char *task_path);

/* Return whether the task's private directory exists. It is lost on reboot. */
bool private_files_exist(const char *task_path);

/* Remove the target of the task's `private` symlink, if there is one. */
int private_files_remove(const char *task_path);

/* If the task in the working directory has private files, make `file`, the path of a container's
 * config.json in its bundle, a symlink to a private file. */
int private_files_link(const char *container, const char *file);

/* Ensure that a subdirectory of DIR/balancer and its files are in DIR/memory, under the same name,
 * if `in_memory` is set, and on disk otherwise. */
int private_files_move_dir(const char *path, bool in_memory);
