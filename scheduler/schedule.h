/*
 * The scheduler's entry point: decides what to do for the services that have changed. Pure.
 *
 * schedule() processes queued services in rounds, in ascending seq; a service that is queued again
 * waits for the next round. It compares each service's desired state with the observed state, and
 * adds items to the plan. An item's changes count as in flight until its token is released
 * (view_release). The same view and time give the same plan. Unchanged services cost nothing.
 *
 * Guarantees, however items are applied or refused:
 *   1. Missing tasks are started immediately, but not before the deployment's start_after_ms.
 *   2. While a new revision rolls out, tasks desired RUNNING never exceed
 *      floor(desired * maximum percent), and no task is stopped if fewer than
 *      ceil(desired * minimum percent) healthy ones would be left.
 *      (Exception: workers that must be empty by a deadline, see evict.h.)
 *      Neither this nor scaling down stops a task before its protection ends.
 *   3. No worker is overcommitted: cpu, memory, fixed ports.
 *   4. Scaling down keeps the zones' counts within one of each other, if they were before.
 *
 * The event "unable to place" is written when a shortage starts, and every five minutes while it
 * lasts. Placement is retried at those times, and when a worker changes so that a task would fit.
 * If the service has stopping tasks, which will free capacity, the event is delayed by 30 seconds.
 * Only the view remembers which events were written, so a new leader repeats them once.
 */
#pragma once

#include <stdint.h>

#include "scheduler/plan.h"
#include "scheduler/view/view.h"

/* Interval between attempts and events during a shortage, and how long to wait for the service's
 * own stopping tasks. */
#define SCHEDULE_REPEAT_MS    300000u
#define SCHEDULE_STOP_WAIT_MS 30000u

/* Smaller differences between readings of wall clocks are ignored. */
#define SCHEDULE_SKEW_MS 1000u

/* Append to *out what to do at now_ms (the leader's wall clock), and set out->next_wakeup_ms, which
 * is now_ms if the budget ran out. `budget` limits the work: each service costs 1, as does each
 * task started or stopped and every 16 workers searched for capacity. At least one service is
 * always handled. A budget of 4,096 takes a few milliseconds. */
void schedule(struct view *view, uint64_t now_ms, uint32_t budget, struct plan *out);

/* Forget the times of retries and wake-ups, which would otherwise wait for the clock to catch up.
 * Call schedule() afterwards. */
void schedule_on_clock_set_back(struct view *view);
