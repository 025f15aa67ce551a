/*
 * Converts what earlier releases stored to today's form, when the cluster's level rises.
 *
 * Afterwards no record shows at which level it was created. Behaviour that must survive becomes an
 * ordinary tag, rule or setting, which users can see and change.
 *
 * Migrations are part of apply. So once a level is released, its steps must not change.
 */
#pragma once

#include "server/api/state/timers.h"

/* Prepare the empty tables of a cluster that starts at this level. */
int migrations_bootstrap(struct apply *a, uint32_t level);

/* Apply RaiseLevel: run the steps of every level up to the new one. */
int apply_raise_level(struct apply *a, const void *message);

/* Convert more records of a large table (TIMER_MIGRATION). */
int migration_resume(struct apply *a, const struct state_timer *timer);
