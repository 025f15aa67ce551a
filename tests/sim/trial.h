/*
 * One seed, tried in a process of its own: what it comes to, even if it dies on the way.
 */
#pragma once

#include "tests/sim/swarm.h"

enum { TRIAL_TEXT = 600 };

struct trial {
    char finding[24]; /* "S4", or "died"; "" if nothing was found. */
    char text[TRIAL_TEXT];
    uint64_t at_us;
    uint64_t hash;
    uint64_t sim_us;
    uint64_t events, core_loop, facts, calls, done;
    uint64_t undecided; /* Histories of calls (check.h). */
};

struct trial_config {
    uint64_t seed;
    struct swarm_wish wish;
    struct swarm_less less;
    const char *dir;   /* Where it keeps its state; its own is made in it, and removed. */
    const char *trace; /* A file for the trace, "-" for standard output, NULL for none. */
    const char *facts; /* Likewise for the facts. */
    unsigned cpu_s;    /* It dies after so much. */
};

/* SIGINT and SIGTERM end no trial half-way from now on, but say so: whoever tries stops then, so
 * that nothing is left behind. */
void trial_catch_signals(void);
bool trial_is_stopped(void);

/* Begin in a new process. Gives *out_pid; fetch the outcome from the descriptor when it has ended.
 * -errno: there is none. */
int trial_begin(const struct trial_config *config, int *out_pid, int *out_fd);

/* It ended with this status. Takes the descriptor. Always fills *out. */
void trial_end(const struct trial_config *config, int pid, int fd, int status, struct trial *out);

/* Both. */
void trial_run(const struct trial_config *config, struct trial *out);
