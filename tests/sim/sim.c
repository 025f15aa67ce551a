#include "tests/sim/sim.h"

#include <stdarg.h>
#include <stdlib.h>

#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/base/must.h"

void sim_init(struct sim *sim, uint64_t seed, FILE *trace)
{
    *sim = (struct sim){.seed = seed, .trace = trace, .hash = FNV_BASIS};
}

void sim_fini(struct sim *sim)
{
    for (size_t i = 0; i < sim->count; i++)
        sim->queue[i]->position = 0;
    free(sim->queue);
    sim->queue = NULL;
    sim->count = sim->capacity = 0;
}

/* ---- the queue, a binary heap whose elements store their position */

static bool before(const struct event *a, const struct event *b)
{
    return a->at_us != b->at_us ? a->at_us < b->at_us : a->order < b->order;
}

static void put(struct sim *sim, size_t position, struct event *event)
{
    sim->queue[position - 1] = event;
    event->position = position;
}

static void sift_up(struct sim *sim, struct event *event)
{
    size_t position = event->position;

    for (; position > 1 && before(event, sim->queue[position / 2 - 1]); position /= 2)
        put(sim, position, sim->queue[position / 2 - 1]);
    put(sim, position, event);
}

static void sift_down(struct sim *sim, struct event *event)
{
    size_t position = event->position;

    for (size_t child = 2 * position; child <= sim->count; child = 2 * position) {
        if (child < sim->count && before(sim->queue[child], sim->queue[child - 1]))
            child++;
        if (!before(sim->queue[child - 1], event))
            break;
        put(sim, position, sim->queue[child - 1]);
        position = child;
    }
    put(sim, position, event);
}

void sim_unset(struct sim *sim, struct event *event)
{
    struct event *last;

    if (!sim_is_set(event))
        return;
    last = sim->queue[--sim->count];
    if (last != event) {
        put(sim, event->position, last);
        sift_up(sim, last);
        sift_down(sim, last);
    }
    event->position = 0;
}

void sim_set(struct sim *sim, struct event *event, uint64_t at_us)
{
    sim_unset(sim, event);
    event->at_us = at_us > sim->now_us ? at_us : sim->now_us;
    event->order = ++sim->order;
    mem_reserve(sim->queue, sim->count, sim->capacity);
    put(sim, ++sim->count, event);
    sift_up(sim, event);
}

bool sim_step(struct sim *sim, uint64_t until_us)
{
    struct event *event = sim->count > 0 ? sim->queue[0] : NULL;

    if (!event || event->at_us > until_us) {
        if (until_us > sim->now_us)
            sim->now_us = until_us;
        return false;
    }
    must(event->at_us >= sim->now_us);
    sim->now_us = event->at_us;
    sim->events++;
    sim_unset(sim, event);
    event->due(event);
    return true;
}

/* ---- randomness */

void sim_stream(const struct sim *sim, enum sim_stream stream, uint64_t node, struct rng *out)
{
    struct rng mixed;

    rng_seed(&mixed, sim->seed);
    rng_seed(&mixed, rng_next(&mixed) ^ ((uint64_t)stream + 1) * 0x9e3779b97f4a7c15);
    rng_seed(out, rng_next(&mixed) ^ node);
}

uint64_t sim_between(struct rng *rng, uint64_t from, uint64_t to)
{
    return from >= to ? from : from + rng_below(rng, to - from + 1);
}

bool sim_chance(struct rng *rng, uint64_t per_million)
{
    return rng_below(rng, 1000000) < per_million;
}

/* The square of a uniform number resembles a delay: often small, rarely large. Avoids floating
 * point, so that every build draws the same values. */
uint64_t sim_around(struct rng *rng, uint64_t mean)
{
    uint64_t x = rng_below(rng, 1001);

    if (rng_below(rng, 64) == 0)
        return mean * (1 + rng_below(rng, 10));
    return mean * x / 1000 * x / 1000 * 3;
}

/* ---- hash and trace */

void sim_mix(struct sim *sim, uint64_t value)
{
    sim->hash = (sim->hash ^ value) * 0x9e3779b97f4a7c15;
    sim->hash ^= sim->hash >> 29;
}

void sim_mix_text(struct sim *sim, const char *text)
{
    sim->hash = fnv_text(sim->hash, text);
    sim_mix(sim, 0);
}

void sim_print(struct sim *sim, const char *format, ...)
{
    va_list args;

    fprintf(sim->trace, "[%4llu.%03llu] ", (unsigned long long)(sim->now_us / SIM_S),
            (unsigned long long)(sim->now_us / SIM_MS % 1000));
    va_start(args, format);
    vfprintf(sim->trace, format, args);
    va_end(args);
    fputc('\n', sim->trace);
}
