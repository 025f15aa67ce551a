/*
 * The clocks of a simulated machine: a monotonic (steady) clock, which drifts slightly and restarts
 * at boot, and a wall clock, which may jump.
 */
#pragma once

#include <stdint.h>

struct sim_clock {
    int64_t drift_ppm; /* Positive is fast, negative is slow; must be above -500,000. */
    int64_t steady_us; /* Reading of the steady clock at simulation time 0. */
    int64_t wall_us;   /* Offset of the wall clock from simulation time. */
};

/* Read the clocks, in milliseconds. */
uint64_t sim_clock_steady_ms(const struct sim_clock *clock, uint64_t now_us);
uint64_t sim_clock_wall_ms(const struct sim_clock *clock, uint64_t now_us);

/* Return the simulation time at which the steady clock reaches steady_ms. UINT64_MAX maps to
 * UINT64_MAX. */
uint64_t sim_clock_when_us(const struct sim_clock *clock, uint64_t steady_ms);

/* Boot the machine: reset its steady clock to 1 s. */
void sim_clock_boot(struct sim_clock *clock, uint64_t now_us);
