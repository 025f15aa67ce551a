/*
 * A member's PostgreSQL server, and its WAL receiver. The functions perform the actions of step.h,
 * and die on errors. Only those that stop something wait, and never for work that grows with the
 * data.
 */
#pragma once

#include <sys/types.h>

#include "server/services/rds/member/setup.h"
#include "server/services/rds/member/step.h"

/* The caller sets the pointers, and zeroes the rest. */
struct engine {
    const struct setup *setup;
    const struct member *member;
    pid_t pid;           /* Of the postmaster, or 0. */
    char *password_file; /* NULL while the WAL receiver must not connect. */
    uint64_t work;       /* Grows with each progress of the start. */
};

void engine_start_primary(struct engine *engine);

/* Start the server as a standby, unless it runs. It connects only after engine_start_receiver(). */
void engine_start_standby(struct engine *engine);

/* Allow a fast shutdown this long. No process of PostgreSQL remains. */
void engine_stop(struct engine *engine, unsigned timeout_ms);

/* `history` is that of the inspected primary's timeline. */
void engine_start_receiver(struct engine *engine, const char *history);
void engine_drain_receiver(struct engine *engine);
void engine_stop_receiver(struct engine *engine);

/* Return whether the server has ended by itself. */
bool engine_has_exited(const struct engine *engine);

/* Return whether its start or replay has advanced since the last call, and to where. */
bool engine_has_advanced(struct engine *engine, struct member_progress *out);

/* Wait until postmaster.pid has this status: "standby" or "ready". */
void engine_await_status(const struct setup *setup, const char *status);
