/*
 * Reads process information from /proc. A process may exit at any moment and its pid be reused; to
 * signal one safely, see server/worker/supervisor/process.h.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

#include "server/base/bytes.h"

enum {
    PROCFS_NAME_SIZE = 16, /* The kernel truncates longer names. */
    PROCFS_BOOT_ID_SIZE = 40,
};

/* Fields of /proc/PID/stat; see proc(5). */
struct procfs_stat {
    pid_t pid, parent, group;
    char state;     /* 'T': stopped by a signal. */
    bool has_ended; /* The process is a zombie. */
    char name[PROCFS_NAME_SIZE];
    uint64_t start_time; /* In clock ticks since boot. With the pid, it identifies the process. */
    uint64_t cpu_ticks;  /* User and system time, including that of reaped children. */
    uint64_t resident_pages;
};

/* Return -ESRCH if there is no such process. */
int procfs_read_stat(pid_t pid, struct procfs_stat *out);

/* Call each(context, pid) for every process. */
void procfs_each(void (*each)(void *context, pid_t pid), void *context);

/* Read the start of /proc/PID/name and NUL-terminate it. Return false, with `out` empty, if the
 * file is empty or unreadable, or the process has exited. */
bool procfs_read_text(pid_t pid, const char *name, char *out, size_t size);

/* Open /proc/PID/name for reading; NULL on failure. The caller closes it. */
FILE *procfs_open(pid_t pid, const char *name);

/* Read the environment that a process was started with. It is empty on failure. */
void procfs_read_environment(pid_t pid, struct buffer *out);

/* Return the NAME=VALUE after `variable` (the first one if that is NULL), or NULL at the end. */
const char *procfs_next_variable(const struct buffer *environment, const char *variable);

/* Read the id of this boot; "" if there is none. Processes of another boot are gone. */
void procfs_read_boot_id(char out[PROCFS_BOOT_ID_SIZE]);
