/*
 * A lane is one kernel queue (nfnetlink_queue) whose packets all get the same effect. This process
 * receives only their IDs and lengths. Packets leave in the order in which they arrived.
 */
#pragma once

#include <stdint.h>

#include "server/worker/impair/packets/packets.h"

struct lane;

/* Bind a free queue in this thread's network namespace. Close *out with lane_close(). */
int lane_open(const struct packets_effect *effect, uint64_t seed, struct lane **out);

/* Release all waiting packets and free `lane`, which may be NULL. */
void lane_close(struct lane *lane);

uint16_t lane_queue(const struct lane *lane);
int lane_fd(const struct lane *lane);

/* Receive a batch of queued packets. Return whether there may be more. */
bool lane_receive(struct lane *lane);

/* Pass or drop the packets that are due. Return when the next one is due, or UINT64_MAX if none is
 * waiting. */
uint64_t lane_release(struct lane *lane, uint64_t now_ns);

bool lane_is_empty(const struct lane *lane);

/* Add the lane's counters to *sum. Thread-safe. */
void lane_count(const struct lane *lane, struct packets_counts *sum);

/* The clock that lanes use: CLOCK_MONOTONIC. */
uint64_t lane_now_ns(void);

SCOPED(struct lane *, lane_close);
