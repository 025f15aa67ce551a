/*
 * Shrinks a failing seed (fewer faults, nodes and clients, a shorter run, less link noise) as long
 * as the same checker still finds a violation.
 */
#pragma once

#include "tests/sim/trial.h"

/* Run at most `tries` trials. *out is the smallest reduction that still fails, and `last` is its
 * result. */
void shrink(const struct trial_config *config, const struct trial *first, unsigned tries,
            struct swarm_reduction *out, struct trial *last);
