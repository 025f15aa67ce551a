/*
 * The network map. Tasks have addresses, workers report their hosts and change them, and a client
 * creates security groups. Each worker keeps a copy of the map, which it updates every few seconds
 * with map_read() on the leader's tables and map_merge().
 *
 * The Watch call itself is not simulated, only its worst outcomes: a worker cannot reach the
 * leader, loses its copy, or gets a response from the previous leader, whose tables may be older
 * than the copy.
 */
#pragma once

#include "tests/sim/workload.h"

struct workload *workload_map_new(struct world *world);

/* Return the first of the addresses that a worker gives to its tasks. */
static inline uint32_t worker_subnet(uint32_t number)
{
    return 0x0a400000 + number * 1024;
}
