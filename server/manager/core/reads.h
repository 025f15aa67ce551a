/*
 * Linearizable reads at the leader, by ReadIndex (Raft 6.4): the leader asks the other voters
 * whether it still leads. Reads that come together share such a round.
 */
#pragma once

#include "server/manager/core/core_internal.h"

/* Let this read wait for the next round. */
void reads_add(struct core *core, struct call *call);

/* Begin a round if any wait, and finish what is confirmed and applied. */
int reads_turn(struct core *core);

/* The index that this read needs is applied here: answer once readers can see it. */
void reads_finish(struct core *core, struct call *call);

/* This manager no longer leads: its reads look for a leader again. */
void reads_drop(struct core *core);
