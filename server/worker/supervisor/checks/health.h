/*
 * Decides when to run a container's health check and whether the container is healthy, as Docker
 * and ECS do. Does no I/O: time and results are passed in, and the supervisor does what
 * health_tick() returns.
 *
 *   UNKNOWN, UNHEALTHY ──> HEALTHY    a check succeeded
 *   UNKNOWN, HEALTHY ──> UNHEALTHY    `retries` checks in a row failed
 *
 * ECS runs the first check after one interval. During the start period, failures do not count
 * unless a check has succeeded. Cais also runs early checks after 100 ms, 200, 400 and so on, of
 * which only successes count. So a container is known to be healthy sooner, and is never UNHEALTHY
 * sooner than in ECS.
 *
 * A check with `start_interval_ms` has Docker's timing instead, without early checks: a database
 * may pass its check while a temporary server sets it up. It runs at that interval while the start
 * period lasts and no check has succeeded.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"

enum { HEALTH_NEVER = 0 };

enum health_action {
    HEALTH_WAIT,
    HEALTH_CHECK, /* Start a check. */
    HEALTH_KILL,  /* The check has timed out: kill it, and call health_checked() at once. */
};

struct health {
    const Supervise__HealthCheck *check; /* Borrowed; NULL: there is none. */
    State__HealthState state;
    uint64_t due_ms;                 /* When to call health_tick() next, or HEALTH_NEVER. */
    uint64_t failures_count_from_ms; /* Failures count from this time on, whatever the state. */
    uint64_t started_ms;             /* Start of the last check. */
    uint32_t early_ms;               /* Interval between early checks; doubles each time. */
    uint32_t failures;               /* Consecutive failures that count. */
    bool checking;
    bool has_passed; /* A check has succeeded since the container started. */
};

/* Call when the container has started. Borrows check, which may be NULL. */
void health_begin(struct health *health, const Supervise__HealthCheck *check, uint64_t now_ms);

/* Call when the container is stopping or has exited. No more checks run, and the last state
 * stays. */
void health_end(struct health *health);

/* Return the action that is due. Each action is returned once. */
enum health_action health_tick(struct health *health, uint64_t now_ms);

/* Record that a check finished or could not be started. Returns true if the container's state
 * changed. */
bool health_checked(struct health *health, bool success, uint64_t now_ms);

/* The worse of two states, for a task's health; NONE is ignored. */
State__HealthState health_worse(State__HealthState a, State__HealthState b);
