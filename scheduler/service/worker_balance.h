/*
 * Rebalances tasks among workers, for services with the tag cais:rebalance.
 *
 * A task is placed only once: a worker that joins later gets none of the existing tasks, and packed
 * workers get gaps when tasks leave. So a steady service with the tag occasionally moves a few
 * tasks, as zone_balance.h does between zones:
 *   - if it spreads its tasks over workers: one task, from a worker with many to one with at least
 *     two fewer;
 *   - if it packs them: all its tasks on a lightly used worker, if they are few, to workers that
 *     are used at least as much, so that a worker eventually becomes free.
 *
 * The replacements are first placed as a trial, by the usual rules, and nothing is moved if that
 * would not help. This terminates: each move makes the counts per worker more even, or the workers'
 * utilisation less even, and no move makes the zones less even. If the replacements ended up where
 * the old tasks were, there is a long pause.
 */
#pragma once

#include "scheduler/plan.h"
#include "scheduler/view/view_internal.h"

/* Minimum interval between moves, and interval between checks when there was nothing to do. */
#define REBALANCE_DELAY_MS  5000u
#define REBALANCE_REPEAT_MS 60000u

/* Append the tasks to move. Only for a steady service without flights. Returns the cost in
 * schedule()'s units. */
uint32_t rebalance_workers(struct view *view, struct service *service, uint64_t now_ms,
                           struct plan *plan);
