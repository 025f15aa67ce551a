/*
 * Timeouts of workers' heartbeats. A worker that is not heard of for worker_lost_ms is declared
 * lost, by a command; when a zone is lost, its workers are given up as fast as that can be applied.
 *
 * Silence is counted anew when this manager begins to lead, and when it was itself asleep: a fault
 * in the control plane must never cost a healthy task. So it is, too, while hundreds of workers
 * are still finding their way to a new leader. A manager that went on alone, from a backup
 * or after the majority was lost, waits for minutes: workers must find it first. It tells its
 * followers, and one that leads next goes on waiting.
 */
#pragma once

#include "server/manager/core/core_internal.h"

/* At opening: does the disk say that workers have minutes to return? */
int worker_timeouts_load(struct core *core, struct txn *txn);

/* How long workers may still take to return; and (turn) take over what the leader says of that. */
uint32_t worker_timeouts_left_ms(const struct core *core);
int worker_timeouts_hear(struct core *core, uint32_t left_ms);

/* This manager begins to lead: count silence from now on. */
void worker_timeouts_begin(struct core *core);

/* Is worker_timeouts_check due? */
bool worker_timeouts_are_due(const struct core *core);
uint64_t worker_timeouts_deadline(const struct core *core);

/* Propose to declare silent workers lost, and answer Pulls that have waited as long as they may. */
int worker_timeouts_check(struct core *core);

/* Was a zone lost, it seems, whose workers are still being declared lost? Then replacing tasks
 * waits a little: a few at a time would take longer. */
bool zone_loss_suspected(const struct core *core);
