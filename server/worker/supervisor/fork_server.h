/*
 * A process that forks supervisors for the agent. Loading and linking this program takes longer
 * than the rest of a task's start, so it is done once instead of per task. Supervisors also share
 * the server's memory.
 *
 *   agent                        fork server                   supervisor
 *     a task's id ─────────────────> fork ────────────────────────> supervises the task
 *     <──────────────────────── its pidfd
 *     exits ───────────────────────> exits                          keeps running
 *
 * Its command line is `cais shim DIR/tasks/000...`. Each supervisor writes its task's id over the
 * zeros, so that `ps` tells them apart.
 */
#pragma once

#include "server/base/scope.h"

struct fork_server;

/* `dir` is the worker's directory, and `timeout_s` limits the wait for each response. The process
 * is started with the first task. The caller frees the result. */
struct fork_server *fork_server_new(const char *dir, unsigned timeout_s);

/* Start the server now, without waiting. On a slow host, loading the program takes longer than the
 * agent may wait for its first supervisor. If this fails, the first task tries again. */
void fork_server_preload(struct fork_server *server);

/* Stop the server. Supervisors keep running. */
void fork_server_free(struct fork_server *server);

/* Start a supervisor for DIR/tasks/ID in its own session. It inherits none of the caller's
 * descriptors and is not its child. The caller closes *out_pidfd, which becomes readable when the
 * supervisor exits. */
int fork_server_start(struct fork_server *server, const char *task_id, int *out_pidfd);

/* Serve the agent that is connected to standard input. `task_path` must be writable, because its
 * last ARN_ID_CHARS are replaced. Returns 1 in each supervisor, and 0 in the server when the agent
 * has closed its end. */
int fork_server_serve(char *task_path);

SCOPED(struct fork_server *, fork_server_free);
