/*
 * `cais sabotage TASK_DIR`: the process that injects one fault into one task
 * (docs/reference/fis.md).
 *
 * Its standard input is a socket to the agent, from which it reads an impair.Order and to which it
 * sends a result. It exits when that socket is closed, when the order's time is up, or when the
 * task ends. Everything that it creates belongs to the process, so the kernel undoes the fault even
 * after SIGKILL.
 */
#pragma once

#include <stdlib.h>
#include <sys/types.h>

#include "proto/impair.pb-c.h"
#include "proto/supervise.pb-c.h"

enum { FAULT_PROCESS_MESSAGE_BYTES = 4096 };

/* The first byte of the response. Unless the fault has started, an error message follows. */
enum fault_process_result {
    FAULT_PROCESS_STARTED = '+',
    FAULT_PROCESS_FAILED = '-',
    FAULT_PROCESS_NO_TASK = '?',
};

/* The running task that a fault targets. */
struct victim {
    const char *dir;
    const Supervise__Spec *spec;
    pid_t supervisor;
    const State__Container *const *containers; /* The running containers; at least one. */
    size_t container_count;
};

static inline pid_t victim_pid(const struct victim *victim, size_t container)
{
    return (pid_t)strtol(victim->containers[container]->runtime_id, NULL, 10);
}

int fault_process_main(int argc, char **argv);
