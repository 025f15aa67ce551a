/*
 * The state machine of deployments that shift traffic: BLUE_GREEN, LINEAR and CANARY. Pure.
 *
 * The green revision is started alongside the blue one. When it is complete, traffic moves to it in
 * steps, both keep running for the bake time, and then blue is stopped. Up to that point, rolling
 * back is immediate; afterwards blue has to be scaled up again first.
 *
 *     stage                          blue  green  ends when
 *     RECONCILE_SERVICE              runs  -      no third revision has a task left
 *     PRE_SCALE_UP                   runs  -      at once
 *     SCALE_UP                       runs  runs   green is complete
 *     POST_SCALE_UP                  runs  runs   at once
 *     TEST_TRAFFIC_SHIFT             runs  runs   at once; green has the test traffic
 *     POST_TEST_TRAFFIC_SHIFT        runs  runs   at once
 *     PRE_PRODUCTION_TRAFFIC_SHIFT   runs  runs   at once, before each step
 *     PRODUCTION_TRAFFIC_SHIFT       runs  runs   the step's bake time is over: next step, or stage
 *     POST_PRODUCTION_TRAFFIC_SHIFT  runs  runs   at once
 *     BAKE_TIME                      runs  runs   the bake time is over
 *     CLEAN_UP                       -     runs   blue has no task left
 *
 * "At once" means as soon as the stage's lifecycle hooks allow it. Green only gets more traffic,
 * and blue is only stopped, while green is complete. A service's first deployment has no blue
 * revision: green gets all traffic in one step, without a bake time.
 *
 * The caller stores a deployment's state; this module only computes the next state.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SHIFT_ALL   1000u      /* Weights are in tenths of a percent. */
#define SHIFT_NEVER UINT64_MAX /* Waiting will not change anything. */

/* A stage that waits longer for tasks fails, as in ECS. */
#define SHIFT_TIMEOUT_MS (UINT64_C(24) * 60 * 60 * 1000)

/* In the order of a successful deployment. */
enum shift_stage {
    SHIFT_RECONCILE_SERVICE,
    SHIFT_PRE_SCALE_UP,
    SHIFT_SCALE_UP,
    SHIFT_POST_SCALE_UP,
    SHIFT_TEST_TRAFFIC_SHIFT,
    SHIFT_POST_TEST_TRAFFIC_SHIFT,
    SHIFT_PRE_PRODUCTION_TRAFFIC_SHIFT,
    SHIFT_PRODUCTION_TRAFFIC_SHIFT,
    SHIFT_POST_PRODUCTION_TRAFFIC_SHIFT,
    SHIFT_BAKE_TIME,
    SHIFT_CLEAN_UP,
    SHIFT_STAGES,
};

/* The strategy. BLUE_GREEN: one step. LINEAR: equal steps. CANARY: a small step, then the rest. */
struct shift_config {
    uint32_t first_step; /* Share of all traffic: 1 to SHIFT_ALL, as for `later_step`. */
    uint32_t later_step;
    uint64_t step_bake_ms; /* After each step but the last. */
    uint64_t bake_ms;      /* After the last step. */
    uint64_t timeout_ms;   /* How long a stage may wait for tasks. 0: SHIFT_TIMEOUT_MS. */
};

/* The state of a deployment. */
struct shift_at {
    enum shift_stage stage;
    uint64_t since_ms;
    uint32_t production; /* Green's share of the traffic; blue has the rest. */
    uint32_t test;
    bool back; /* Rolling back, which has only the stages SCALE_UP (blue) and CLEAN_UP (green). */
};

enum shift_hook_state {
    SHIFT_HOOK_WAITS,
    SHIFT_HOOK_CONTINUES,
    SHIFT_HOOK_ROLLS_BACK,
};

/* A lifecycle hook that pauses the current stage. */
struct shift_hook {
    enum shift_hook_state state;
    enum shift_hook_state on_timeout; /* SHIFT_HOOK_CONTINUES or SHIFT_HOOK_ROLLS_BACK. */
    uint64_t expires_ms;
};

struct shift_revision {
    uint32_t healthy; /* Healthy tasks. */
    uint32_t left;    /* Tasks not STOPPED. */
};

struct shift_now {
    uint64_t now_ms;
    struct shift_config config;
    struct shift_at at;
    uint32_t desired_count;
    struct shift_revision blue;
    struct shift_revision green;
    uint32_t others_left; /* Tasks of all other revisions. */
    bool first;           /* There is no blue revision. */
    bool give_up;         /* The user or the circuit breaker requested a rollback. */
    /* Earliest time of the next step, after one that could not be taken. 0: any time. */
    uint64_t held_until_ms;
    const struct shift_hook *hooks;
    size_t hook_count;
};

enum shift_end {
    SHIFT_IN_PROGRESS,
    SHIFT_SUCCEEDED,
    SHIFT_ROLLED_BACK,
    SHIFT_ROLLBACK_FAILED, /* Blue did not become complete again; green keeps its traffic. */
    SHIFT_STOPPED,         /* It failed, and there is no blue revision to roll back to. */
};

struct shift_next {
    bool moves; /* `at` is a new state that the caller must store. */
    struct shift_at at;
    /* If not SHIFT_IN_PROGRESS, the deployment has ended and `at` is unchanged. */
    enum shift_end end;
    uint64_t wake_ms; /* Call again by then even if nothing changes. SHIFT_NEVER: no need. */
};

/* Compute the next state, at most one step ahead. Store it, then call again. */
void shift_decide(const struct shift_now *now, struct shift_next *out);

/* Whether the revision should have the service's desired count of tasks; otherwise it should have
 * none. */
bool shift_blue_runs(const struct shift_at *at);
bool shift_green_runs(const struct shift_at *at);
