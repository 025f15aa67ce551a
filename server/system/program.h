/*
 * Runs another program to completion, with given input, captured output and a timeout.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "server/base/bytes.h"

enum program_outcome {
    PROGRAM_FAILED = 1, /* It could not be started, timed out, or did not exit with 0. */
};

struct program {
    const char *const *argv; /* NULL-terminated. argv[0] is looked up in PATH. */
    /* The complete NULL-terminated list of NAME=VALUE, or NULL to inherit. */
    const char *const *environment;
    struct bytes input;  /* Its standard input. */
    uint64_t timeout_ms; /* After this timeout, its process group is killed. */
    /* If above 0, a descriptor that the program and its children inherit, so that a flock() on it
     * lasts until they have all exited, even if this process dies. */
    int held_fd;
    /* The program was not written for Cais. It inherits no descriptors (LMDB's is not
     * close-on-exec) and no ignored signals, and is killed if it writes more than 16 MiB. Processes
     * that it leaves behind cannot write more output. */
    bool is_foreign;
    /* Called a few times per second while the program runs. Returning false kills it; the caller
     * must then report why. May be NULL. */
    bool (*should_continue)(void *context, pid_t pid);
    void *context;
    /* Optional outputs, for a caller that distinguishes failures: standard error is appended to
     * `errors`, and *exit_status is set if the program exited by itself. */
    struct buffer *errors;
    int *exit_status;
};

/* Run the program and wait for it. Append its standard output to `output` (optional), even on
 * failure. On PROGRAM_FAILED, *out_problem is a message that the caller frees, such as "nft: Error:
 * No such file or directory". */
int program_run(const struct program *program, struct buffer *output, char **out_problem);

/* Wait for a child that leads its own process group. Only timeout_ms and should_continue of
 * `program` are used; if either ends the wait, the group is killed. The child is always reaped.
 * Return whether it exited by itself. */
bool program_await(const struct program *program, pid_t pid, int *out_status);
