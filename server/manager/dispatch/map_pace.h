/*
 * Decides when a worker is notified that the network map has changed.
 *
 * Each joining worker is a change for all others, so a thousand that join one by one would cost a
 * million responses. After a change, notifications therefore pause, for longer the more workers
 * were notified. During the pause, changes to peers are held back, except from the worker that they
 * concern. Any other change, such as a rule or a task's address, is sent immediately, with
 * everything that was held back.
 */
#pragma once

#include <stdbool.h>

#include "server/api/ec2/map/map.h"

enum {
    MAP_PAUSE_PER_ANSWER_MS = 2,
    MAP_PAUSE_MAX_MS = 2000,
};

/* Initialize to all zeroes. */
struct map_pace {
    uint64_t due_number; /* All workers are notified of the changes up to this one. */
    uint64_t since_ms;   /* When that was decided and the pause started. */
    uint64_t pause_ms;
    struct map_peer_changes held;
};

void map_pace_fini(struct map_pace *pace);

/* Decide about the unsent changes up to the one with this number. */
int map_pace_update(struct map_pace *pace, struct txn *txn, uint64_t number, uint64_t now_ms);

/* Count one notified worker. */
void map_pace_count(struct map_pace *pace);

/* Return whether changes are held back until the pause ends. */
bool map_pace_holds(const struct map_pace *pace);

/* Return whether a worker that has version `number` must wait. */
bool map_pace_holds_for(const struct map_pace *pace, uint64_t worker_seq, uint64_t number);
