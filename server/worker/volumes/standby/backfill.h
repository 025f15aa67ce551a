/*
 * Sends a standby copy the earlier states that it lacks (docs/dev/volumes.md#rounds).
 */
#pragma once

#include "proto/volume_standby.pb-c.h"

/* Send them for each volume of a source's order, the newest first. It takes no lock, so rounds go
 * on meanwhile. Return NULL, or the first error message, which the caller frees. */
char *backfill_send(const Volume__StandbyPlan *plan, const Volume__StandbyOrder *order);
