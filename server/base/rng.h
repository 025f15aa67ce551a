/*
 * A seeded random number generator (xoshiro256++), so that runs can be repeated: the same seed
 * gives the same numbers everywhere. Not for secrets.
 */
#pragma once

#include <stdint.h>

struct rng {
    uint64_t state[4];
};

void rng_seed(struct rng *rng, uint64_t seed);
uint64_t rng_next(struct rng *rng);

/* Return a uniform value in 0..bound-1. bound must be positive. */
uint64_t rng_below(struct rng *rng, uint64_t bound);

/* Write 32 hex digits, or a UUID of version 4, and a NUL. */
void rng_id(struct rng *rng, char out[33]);
void rng_uuid(struct rng *rng, char out[37]);
