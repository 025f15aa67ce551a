/*
 * Identifies and signals processes. Because pids are reused, a process is identified by its pid and
 * start time, and signalled through a pidfd.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct proc {
    pid_t pid;           /* 0 for none. */
    uint64_t start_time; /* In clock ticks since boot, as reported by /proc. */
};

enum proc_state {
    PROC_GONE, /* Exited, replaced by another process, or a zombie. */
    PROC_RUNNING,
    PROC_STOPPED, /* Stopped by SIGSTOP. */
};

/* Identify the process that currently has this pid. Return -ESRCH if there is none. */
int proc_identify(pid_t pid, struct proc *out);

enum proc_state proc_state(const struct proc *proc);

/* Send a signal. Return -ESRCH if the process is gone. */
int proc_signal(const struct proc *proc, int signal);

/* Send SIGKILL, and wait up to `timeout_ms` for the last thread to exit. Only then are the
 * process's locks and ports free; proc_state() reflects only the first thread. Return -ESRCH if the
 * process is gone. */
int proc_kill(const struct proc *proc, unsigned timeout_ms);

/* Read a process's arguments, each followed by a NUL, with three more NULs at the end. A longer
 * command line is truncated. May return -ESRCH. */
enum { PROC_COMMAND_SIZE = 4096 };
int proc_command(pid_t pid, char out[PROC_COMMAND_SIZE]);

/* Send a signal to all descendants of a process, in any session or group, but not to the process
 * itself. Return how many were alive. This finds all of them if the process is stopped (SIGSTOP)
 * and is a child subreaper, like a task's supervisor. */
size_t proc_signal_descendants(const struct proc *proc, int signal);

/* ---- a snapshot of all processes, for signalling many at once */

struct proc_row {
    struct proc proc;
    pid_t parent;
    char state; /* As in /proc/PID/stat. */
    bool is_marked;
};

struct proc_table {
    struct proc_row *rows;
    size_t count;
};

void proc_table_init(struct proc_table *table); /* Reads /proc. */
void proc_table_fini(struct proc_table *table);

/* Mark all descendants of a process. The search does not descend below a process that is already
 * marked. */
void proc_table_mark_descendants(struct proc_table *table, pid_t ancestor);

/* Signal the marked processes. Return how many were alive, or for SIGSTOP how many were running. */
size_t proc_table_signal(const struct proc_table *table, int signal);

/* Call each(context, pid) for a process and all its descendants. */
void proc_each_in_tree(pid_t root, void (*each)(void *context, pid_t pid), void *context);
