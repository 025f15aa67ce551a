/*
 * Availability zone rebalancing: moves tasks of steady services from the fullest zone to the
 * emptiest.
 *
 * A zone that was lost or closed is empty when it returns, and would stay empty while services are
 * steady. So when a service has been steady for a while, its zones' counts differ by more than one,
 * and the emptier zone has capacity, a few of its tasks are marked to move (command.MoveTasks).
 * They are replaced before they are stopped, whatever the minimum percent is. When the service is
 * steady again, the next few follow.
 *
 * This terminates, since each move reduces the difference between two zones. If replacements ended
 * up elsewhere, there is a long pause before the next attempt.
 */
#pragma once

#include "scheduler/plan.h"
#include "scheduler/view/view_internal.h"

/* How long zones must differ before a move; the retry interval without capacity; and the pause
 * after a move that did not help. */
#define BALANCE_DELAY_MS  5000u
#define BALANCE_REPEAT_MS 30000u
#define BALANCE_PAUSE_MS  600000u

/* Append the tasks to move. Only for a steady service without flights. Returns the cost in
 * schedule()'s units. */
uint32_t balance_zones(struct view *view, struct service *service, uint64_t now_ms,
                       struct plan *plan);

/* Return whether all tasks to be replaced are marked to move. If so, none is stopped before its
 * replacement is healthy, whatever the minimum percent is. */
bool balance_is_moving(const struct service *service);

/* Whether the task may be moved for balance. */
bool balance_may_move(const struct task *task, uint64_t now_ms);

/* How many tasks above the desired count the service may have for a while. */
uint64_t balance_headroom(const struct service *service);

/* Call when a worker's state has changed. If its zone now accepts tasks, queues the services that
 * rebalance. */
void balance_on_worker_changed(struct view *view, struct worker *worker);
void balance_cluster_fini(struct cluster *cluster);
