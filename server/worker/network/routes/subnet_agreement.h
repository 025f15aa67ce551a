/*
 * Agreement on a subnet that no other worker has. The worker proposes the subnet that it holds, and
 * the managers grant it unless it is taken. In that case the worker moves to a free subnet as soon
 * as it has no tasks. Until then, marker files in its network directory keep new tasks out.
 */
#pragma once

#include <stdbool.h>

#include "proto/network.pb-c.h"
#include "server/worker/network/network_subnet.h"

enum agreement_outcome {
    AGREEMENT_PENDING = 1,   /* The managers have not granted the subnet yet. */
    AGREEMENT_CONTESTED = 2, /* The subnet belongs to another worker, and this one cannot move. */
};

/* Call when the worker starts. Unless it has tasks, new tasks wait for agreement_update(). */
int agreement_begin(struct worker_net *net);

/* The worker's current knowledge of the cluster. */
struct agreement_input {
    const Network__Map *map;  /* NULL if there is none yet. */
    const Network__Peer *own; /* Points into `map`, or is NULL. */
    const char *zone, *address;
};

/* Move to another subnet if necessary, and admit or block new tasks. Returns 0 if the resulting
 * subnet is granted. */
int agreement_update(struct worker_net *net, const struct agreement_input *input);

/* Return 0 if the locked `net` accepts new tasks. It may move while the result is
 * AGREEMENT_PENDING, so a caller that waits must look it up again. */
int agreement_admits(const struct worker_net *net);

/* Return why the worker in `dir` cannot start tasks with networks, or NULL if it can. The caller
 * frees the result. */
char *agreement_refusal(const char *dir);
