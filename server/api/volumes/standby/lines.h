/*
 * Tells which states a volume's present data stems from.
 *
 * A *line* is the states that one worker takes between two moves or restores (volume.Switch). Each
 * continues from some time of an earlier line, whose later states are then *abandoned*. A return to
 * one of those makes them part of the volume's past again.
 */
#pragma once

#include <stdbool.h>

#include "proto/volume.pb-c.h"

/* Return the line of a state. `taker_seq` is the worker that took it, or 0 if that is unknown. It
 * matters because a worker that is cut off goes on with its line after a failover. */
uint64_t lines_find(const Volume__Volume *volume, uint64_t state_ms, uint64_t taker_seq);

/* Record a new line, and forget the oldest if there are too many. Copies `line`. */
void lines_add(Volume__Volume *volume, const Volume__Switch *line);

bool lines_is_abandoned(const Volume__Volume *volume, uint64_t state_ms, uint64_t taker_seq);
