#include "tests/sim/sim_clock.h"

enum { MILLION = 1000000, FIRST_US = 1000000 };

static int64_t run_us(const struct sim_clock *clock, uint64_t now_us)
{
    return (int64_t)now_us + (int64_t)now_us / 1000 * clock->drift_ppm / 1000;
}

uint64_t sim_clock_steady_ms(const struct sim_clock *clock, uint64_t now_us)
{
    return (uint64_t)(run_us(clock, now_us) + clock->steady_us) / 1000;
}

uint64_t sim_clock_wall_ms(const struct sim_clock *clock, uint64_t now_us)
{
    return (uint64_t)(run_us(clock, now_us) + clock->wall_us) / 1000;
}

uint64_t sim_clock_when_us(const struct sim_clock *clock, uint64_t steady_ms)
{
    int64_t us = (int64_t)(steady_ms * 1000) - clock->steady_us;
    uint64_t at;

    if (steady_ms >= UINT64_MAX / 2000)
        return UINT64_MAX;
    if (us <= 0)
        return 0;
    at = (uint64_t)((__int128)us * MILLION / (MILLION + clock->drift_ppm));
    while (sim_clock_steady_ms(clock, at) < steady_ms) /* Compensate for rounding down. */
        at += 50;
    return at;
}

void sim_clock_boot(struct sim_clock *clock, uint64_t now_us)
{
    clock->steady_us = FIRST_US - run_us(clock, now_us);
}
