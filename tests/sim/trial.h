/*
 * Runs one seed in a child process and returns the result, even if the child crashes.
 */
#pragma once

#include "tests/sim/swarm.h"

enum { TRIAL_TEXT = 600 };

struct trial {
    char finding[24]; /* "S4", or "died"; "" if nothing was found. */
    char checker[32]; /* "check_one_place"; "" if no checker found anything. */
    char text[TRIAL_TEXT];
    uint64_t at_us;
    uint64_t hash;
    uint64_t sim_us;
    uint64_t events, turn_count, facts, calls, done;
    uint64_t undecided; /* Call histories whose linearizability is undecided (check.h). */
};

struct trial_config {
    uint64_t seed;
    struct swarm_overrides overrides;
    struct swarm_reduction reduction;
    const char *dir;   /* The trial creates its state directory in here, and removes it. */
    const char *trace; /* A file for the trace, "-" for standard output, NULL for none. */
    const char *facts; /* Likewise for the facts. */
    unsigned cpu_s;    /* CPU time limit, after which it is killed. */
};

/* Catch SIGINT and SIGTERM, so that they only make trial_is_stopped() true. The caller then stops
 * and cleans up. */
void trial_catch_signals(void);
bool trial_is_stopped(void);

/* Start a trial in a new process. The caller waits for *out_pid and then passes *out_fd to
 * trial_end. Returns -errno on failure. */
int trial_begin(const struct trial_config *config, int *out_pid, int *out_fd);

/* Collect the result of a trial that exited with `status`. Closes `fd`. Always fills in *out. */
void trial_end(const struct trial_config *config, int pid, int fd, int status, struct trial *out);

/* Start a trial and wait for its result. */
void trial_run(const struct trial_config *config, struct trial *out);
