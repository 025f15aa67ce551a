/*
 * The files of a worker's tasks.
 *
 *   DIR/db/               the agent's database (worker_store.h)
 *   DIR/agent.sock        datagrams from the supervisors: the id of a task that changed
 *   DIR/names.sock        socket of the containers' DNS server (name_control.h), which reads
 *                         DIR/domains
 *   DIR/watchdog.log      messages of `cais watchdog`, which holds a lock on it (watchdog.h)
 *   DIR/tasks/ID/         a task that this worker knows
 *     lock                  held by its supervisor for as long as it lives
 *     spec, state           proto/supervise.proto
 *     lease                 only for an exclusive task (lease_file.h)
 *     private/              only with secrets, or on an encrypted worker (private_files.h)
 *     prepared, containers/   only with OCI containers (task_setup.h)
 *     work/                 default working directory of its containers
 *     CONTAINER.stdout.log, CONTAINER.stderr.log (log_files.h)
 *     CONTAINER.*.marks     timestamps for those logs (log_marks.h)
 *     CONTAINER.health.log  output of its health checks
 *     connect.cfg, connect.sock   files of its Service Connect proxy (connect_proxy.h)
 *     failing-names/        only during a lab's fault (failing_names.h)
 *     without-aws*          only in a lab (aws_names.h)
 *     exec-SESSION.sock     socket of a `cais exec` command (exec_process.h)
 *     shim.sock             operators' requests to the supervisor of containers (control.h)
 *     shim.log              the supervisor's own messages, normally empty
 *   DIR/ended/ID/         only the logs of a stopped task (ended_logs.h), and
 *     origin                what task_dir_read_origin() returns
 *
 * So a log is DIR/tasks/ID/CONTAINER.stdout.log, or the same under DIR/ended.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "proto/supervise.pb-c.h"
#include "server/worker/supervisor/message_file.h"

enum task_dir_outcome {
    TASK_DIR_ABSENT = MESSAGE_FILE_ABSENT,   /* No such file. */
    TASK_DIR_DAMAGED = MESSAGE_FILE_DAMAGED, /* The file exists but is corrupt. */
    TASK_DIR_HELD = 3,                       /* Another process has the lock. */
    TASK_DIR_AMBIGUOUS = 4,                  /* More than one task id matches. */
};

/* Create DIR and its subdirectories, if they are missing. */
int task_dir_init(const char *dir);

/* Return the absolute path of DIR or its nearest existing ancestor, which is on the file system
 * where DIR will be. The caller frees the result. */
char *task_dir_nearest(const char *dir);

/* Return DIR/tasks/ID. The caller frees the result. */
char *task_dir_path(const char *dir, const char *task_id);

/* Create a task's directory and its work/ subdirectory, if they are missing. */
int task_dir_create(const char *dir, const char *task_id);

/* Move the task's logs to ended/ and remove the rest of its directory, if it exists. */
int task_dir_retire(const char *dir, const char *task_id);

/* Return "CLUSTER/SERVICE", followed by ".NUMBER" for a member, for the directory `path` of a
 * running or ended task. Return NULL if that is unknown, or the task has no service. The caller
 * frees it. */
char *task_dir_read_origin(const char *path);

/* Find the one task in tasks/ or ended/ that matches (short_id.h). The caller frees *out_path.
 * May return TASK_DIR_ABSENT or TASK_DIR_AMBIGUOUS. */
int task_dir_find(const char *dir, const char *typed, char **out_path);

/* Call each(context, id) for every task that has a directory in tasks/. */
int task_dir_each(const char *dir, void (*each)(void *context, const char *task_id), void *context);

/* Read and write the files in the task directory `path`. Free *out with the message's free_unpacked
 * function. Reads may return TASK_DIR_ABSENT or TASK_DIR_DAMAGED. Writes replace the file
 * atomically. A state that was read always has a report. */
int task_dir_read_spec(const char *path, Supervise__Spec **out);
int task_dir_write_spec(const char *path, const Supervise__Spec *spec);
int task_dir_read_state(const char *path, Supervise__State **out);
int task_dir_write_state(const char *path, const Supervise__State *state);
int task_dir_read_prepared(const char *path, Supervise__Prepared **out);
int task_dir_write_prepared(const char *path, const Supervise__Prepared *prepared);

/* Take the supervisor's lock for this process, or return TASK_DIR_HELD. Children do not inherit it.
 * It is released when the process exits, or closes *out_fd or any other descriptor of that file. */
int task_dir_lock(const char *path, int *out_fd);

/* Return the pid of another process that holds the lock, or 0. */
pid_t task_dir_lock_holder(const char *path);
