/*
 * Ensures that each task subnet belongs to one worker: the peer that proposed it first, until that
 * peer proposes another or is deregistered.
 */
#pragma once

#include "proto/network.pb-c.h"
#include "storage/env/env.h"

/* Compute the host that the map grants a worker: a copy of `reported`, without its subnet if that
 * belongs to another worker or is not a valid part of 10.64.0.0/10. *out borrows from
 * `reported`. */
int map_host_granted(struct txn *txn, uint64_t worker_seq, const Network__Host *reported,
                     Network__Host *out);

/* For apply: record that a worker's granted subnet changes. Either value may be 0. */
int map_update_subnet(struct txn *txn, uint64_t worker_seq, uint32_t before, uint32_t after);
