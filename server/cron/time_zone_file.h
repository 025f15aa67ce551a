/*
 * Loads a time zone from those that Debian's tzdata package installs.
 *
 * Machines may have different tzdata versions, so code that applies commands must never call this.
 */
#pragma once

#include "server/cron/time_zone.h"

/* Load a zone such as "Europe/Berlin"; NULL and "" mean UTC. Returns NULL if this machine has no
 * such zone. The caller frees the result. */
struct time_zone *time_zone_open(const char *name);
