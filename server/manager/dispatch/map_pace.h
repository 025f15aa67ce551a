/*
 * When a worker is told that the map of the network has changed.
 *
 * Each worker that joins is a change for all others, so a thousand that join one by one would cost
 * a million answers. After a change the pace therefore pauses, the longer the more workers it was
 * told to. Meanwhile news of peers waits, except for the worker that it is about. Any other
 * change, such as a rule or a task's address, is told at once, with all that has waited.
 */
#pragma once

#include <stdbool.h>

#include "server/api/ec2/map/map.h"

enum {
    MAP_PAUSE_PER_ANSWER_MS = 2,
    MAP_PAUSE_MAX_MS = 2000,
};

/* All zeroes at first. */
struct map_pace {
    uint64_t due_number; /* All workers are told of the changes up to this one. */
    uint64_t since_ms;   /* When that was decided, and the pause began. */
    uint64_t pause_ms;
    struct map_peer_changes held;
};

void map_pace_fini(struct map_pace *pace);

/* Decide about the changes that have not been told yet, up to the one with this number. */
int map_pace_look(struct map_pace *pace, struct txn *txn, uint64_t number, uint64_t now_ms);

/* A worker has been told. */
void map_pace_count(struct map_pace *pace);

/* Whether news waits for the end of a pause. */
bool map_pace_holds(const struct map_pace *pace);

/* Whether a worker that has the version with this number has to wait. */
bool map_pace_holds_for(const struct map_pace *pace, uint64_t worker_seq, uint64_t number);
