/*
 * The power supply of the lab's machines, for faults that cut it.
 *
 * Several faults, and `fail-zone`, may keep a machine off at the same time. It starts when the last
 * of them has ended, if it was running before.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/lab/faults/fault.h"

struct power;

/* Borrows `daemon` until power_free(). The caller frees the result. */
struct power *power_new(struct daemon *daemon);
void power_free(struct power *power);

/* Cut the power of the marked nodes: their links go silent, their processes and tasks are
 * killed, and their disks lose what was not synced. Each call needs a power_restore() with the same
 * marks. Both copy `nodes`. */
void power_cut(struct power *power, struct fault *fault, const bool *nodes);
void power_restore(struct power *power, struct fault *fault, const bool *nodes);

/* Return whether a fault keeps the machine off. */
bool power_is_cut(const struct power *power, size_t node);

/* Start a node unless it is running, either now or when its power is restored. */
void power_start(struct power *power, size_t node);
