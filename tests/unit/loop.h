/*
 * A libuv loop for tests that runs until a condition holds, with a timeout.
 */
#pragma once

#include <check.h>
#include <uv.h>

#include "tests/unit/cases.h"
#include "tests/unit/idle_clock.h"

enum { LOOP_STEP_MS = 20, LOOP_STEPS_MAX = HANG_MS / LOOP_STEP_MS };

static uv_loop_t loop;
/* Bounds the delay in noticing a change made just before the loop blocks. */
static uv_timer_t loop_step;
static int loop_steps;

static inline void loop_stepped(uv_timer_t *timer)
{
    (void)timer;
    loop_steps++;
}

static void loop_set_up(void)
{
    ck_assert_int_eq(uv_loop_init(&loop), 0);
    ck_assert_int_eq(uv_timer_init(&loop, &loop_step), 0);
}

/* Like loop_set_up(), for a test in which only this loop has work to do. See idle_clock.h. */
static inline void loop_set_up_alone(void)
{
    idle_clock_start();
    loop_set_up();
}

/* Close the loop. Everything that the test opened must already be closing. */
static void loop_tear_down(void)
{
    uv_close((uv_handle_t *)&loop_step, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
}

/* Run until the condition holds; the test fails if that takes HANG_MS. */
#define loop_until(condition)                                                                      \
    do {                                                                                           \
        loop_steps = 0;                                                                            \
        uv_timer_start(&loop_step, loop_stepped, LOOP_STEP_MS, LOOP_STEP_MS);                      \
        while (!(condition) && loop_steps < LOOP_STEPS_MAX)                                        \
            uv_run(&loop, UV_RUN_ONCE);                                                            \
        uv_timer_stop(&loop_step);                                                                 \
        ck_assert_msg(condition, "it did not come true: %s", #condition);                          \
    } while (0)

/* Return how long the last loop_until() waited. A stall of the machine counts as one step. */
static inline unsigned loop_waited_ms(void)
{
    return (unsigned)loop_steps * LOOP_STEP_MS;
}
