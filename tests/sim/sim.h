/*
 * Time and randomness of a simulated world: one event queue, many random number streams, and the
 * trace.
 *
 * Nothing else advances the clock or is random, so the same seed gives the same events in the same
 * order. Each concern has a separate stream for each node, so turning one fault off does not shift
 * all the others.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "server/base/list.h"
#include "server/base/rng.h"

enum {
    SIM_MS = 1000, /* Time is in microseconds since the simulation started. */
    SIM_S = 1000000,
    SIM_EPOCH_S = 1700000000, /* Unix time at which the simulation starts. */
};

/* A scheduled event, embedded in the object that it concerns. */
struct event {
    uint64_t at_us;
    uint64_t order;  /* Breaks ties: the event scheduled first fires first. */
    size_t position; /* Position in the queue, from 1; 0 if not scheduled. */
    void (*due)(struct event *event);
};

struct sim {
    uint64_t now_us;
    uint64_t seed;
    uint64_t order;
    uint64_t events; /* Number of events fired. */
    uint64_t hash;   /* Hash of everything passed to sim_mix. */
    struct event **queue;
    size_t count, capacity;
    FILE *trace;              /* NULL if tracing is off. */
    const char *current_node; /* The node whose code is running; log lines are attributed to it. */
};

/* Borrows the file until sim_fini. */
void sim_init(struct sim *sim, uint64_t seed, FILE *trace);
void sim_fini(struct sim *sim); /* Scheduled events are neither fired nor freed. */

/* Schedule or reschedule an event. A time in the past means now. */
void sim_set(struct sim *sim, struct event *event, uint64_t at_us);
void sim_unset(struct sim *sim, struct event *event); /* Accepts an event that is not scheduled. */
static inline bool sim_is_set(const struct event *event)
{
    return event->position != 0;
}

/* Fire the next event if it is due by until_us. Otherwise advance the clock to until_us and return
 * false. */
bool sim_step(struct sim *sim, uint64_t until_us);

/* ---- randomness */

/* The concerns that draw random numbers. Add new ones at the end, so that existing streams do not
 * change. */
enum sim_stream {
    SIM_PLAN,
    SIM_DELAY,
    SIM_LOSS,
    SIM_DUPLICATE,
    SIM_REORDER,
    SIM_LINK,
    SIM_CRASH,
    SIM_PAUSE,
    SIM_CLOCK,
    SIM_DISK,
    SIM_MANAGER,
    SIM_WORKER,
    SIM_TASK,
    SIM_CLIENT,
    SIM_PARTITION,
    SIM_MEMBERS,
    SIM_OTHERS,
    SIM_QUEUES,
    SIM_AUTOMATION,
    SIM_WORKLOAD,
};

/* Seed `out` with the stream for one concern and one node. */
void sim_stream(const struct sim *sim, enum sim_stream stream, uint64_t node, struct rng *out);

/* Common distributions. sim_between is uniform over from..to, inclusive. sim_chance is true
 * `per_million` times in a million. sim_around has roughly the given mean, is usually below it, and
 * is at most ten times the mean. */
uint64_t sim_between(struct rng *rng, uint64_t from, uint64_t to);
bool sim_chance(struct rng *rng, uint64_t per_million);
uint64_t sim_around(struct rng *rng, uint64_t mean);

/* ---- hash and trace */

/* Add a value to the hash. It must not depend on addresses or on the build. */
void sim_mix(struct sim *sim, uint64_t value);
void sim_mix_text(struct sim *sim, const char *text);

/* Print one line, prefixed with "[ seconds] ". Costs nothing if tracing is off. */
#define sim_trace(sim, ...)                                                                        \
    do {                                                                                           \
        if ((sim)->trace)                                                                          \
            sim_print((sim), __VA_ARGS__);                                                         \
    } while (0)
void sim_print(struct sim *sim, const char *format, ...) __attribute__((format(printf, 2, 3)));
