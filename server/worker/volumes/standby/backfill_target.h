/*
 * The target's side of backfill.h. A state is received in DIR/store/backfill/PID, and appears at
 * once. It is older than the standby copy, so no round or failover depends on it.
 */
#pragma once

#include <stdbool.h>

#include "proto/volume_standby.pb-c.h"

struct link;

/* Return the newest of the offer's earlier states that this worker lacks and would retain, or NULL.
 * The result is borrowed from `offer`. */
const Volume__HeldState *backfill_choose(const char *dir, const Volume__RoundOffer *offer);

/* Receive that state's stream. The process may get a mount namespace of its own. *out_has_refused
 * is as in btrfs_process_finish(). */
char *backfill_receive(struct link *link, const char *dir, const char *name,
                       const Volume__HeldState *state, bool *out_has_refused);

/* Delete what killed processes have left. */
void backfill_sweep(const char *dir);
