/*
 * `cais shim TASK_DIR`: the supervisor of one task, a process that outlives the agent.
 *
 * It reads the task's spec, starts its containers, keeps the task's state file up to date and
 * notifies the agent of each change. It exits after the last container, having killed all their
 * descendants: as a child subreaper it inherits orphans, whatever session or process group they are
 * in.
 *
 *   SIGTERM to the shim    stop the task: SIGTERM to each container's group, SIGKILL after its
 *                          stop timeout
 *   SIGKILL to the shim    the kernel kills the containers' main processes (PR_SET_PDEATHSIG);
 *                          the agent cleans up the rest and reports the task STOPPED
 *
 * An exclusive task is also killed when its lease runs out (lease_guard.h), and any task when the
 * agent evicts it (eviction.h).
 *
 * A task only runs once: the shim locks the task's directory, and exits immediately if it is locked
 * or already has a state file. So starting a second shim is harmless.
 */
#pragma once

/* Entry point of `cais shim`, which the agent starts as a fork server for supervisors
 * (fork_server.h). A supervisor exits with 0 when the task has stopped, whatever its containers'
 * exit codes, and with 1 if it could not record the task's state. */
int shim_main(int argc, char **argv);
