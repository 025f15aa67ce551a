/*
 * Serves operators' requests about this worker's tasks: `cais logs`, `cais exec` and `cais workers
 * check` (proto/ask.proto). A long-poll call to the leader, separate from the worker's session,
 * waits for requests. Each request opens a remote session with its own handler. Failures here do
 * not affect tasks.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/worker.pb-c.h"
#include "server/machine_checks/machine_job.h"
#include "server/worker/remote/remote_session.h"
#include "server/worker/session/manager_link.h"

struct remote_listener;
struct oci_choice;
struct file_system_settings;

struct worker_options;

struct remote_listener_config {
    struct manager_link *link; /* All fields are borrowed until remote_listener_close(). */
    const char *dir;           /* Absolute path of the worker's directory. */
    const Worker__RegisterRequest *identity;
    const struct oci_choice *choice;  /* NULL: tasks are plain processes. */
    struct balancer *const *balancer; /* Where the worker keeps its node, if any. May be NULL. */
    const struct file_system_settings *file_systems; /* May be NULL. */
    bool is_encrypted, has_own_key, accepts_faults;  /* For `cais doctor`. */
    const struct worker_options *options;            /* Likewise. May be NULL. */
    struct machine_state (*machine_state)(void *context);
    /* Whether the task is assigned to this worker and has not stopped. May be NULL. */
    bool (*is_task_active)(void *context, const char *task_id);
    void *context;
};

/* The caller closes the result. */
struct remote_listener *remote_listener_new(uv_loop_t *loop,
                                            const struct remote_listener_config *config);

/* Call each turn; starts listening once the worker is registered with a leader. */
void remote_listener_turn(struct remote_listener *listener, bool is_registered);

/* Close `listener`, which is freed after its last session. Breaks all sessions; operators may
 * resume them. Accepts NULL. */
void remote_listener_close(struct remote_listener *listener);

/* ---- request handlers: each takes ownership of the session */

/* Send the logs of tasks (remote_logs.c). */
void remote_handle_logs(uv_loop_t *loop, const struct remote_listener_config *config,
                        const Ask__Question *request, struct remote_session *remote);

/* Connect the operator to a command that runs alongside a container (remote_exec.c). */
void remote_handle_exec(uv_loop_t *loop, const char *dir, const Ask__Question *request,
                        struct remote_session *remote);

/* Send the result of check_machine(), or the findings for `cais doctor` (remote_check.c). */
void remote_handle_check(uv_loop_t *loop, const struct remote_listener_config *config,
                         const Ask__Check *request, struct remote_session *remote);
