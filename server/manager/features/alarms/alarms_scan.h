/*
 * One scan of all metric alarms: finds those that are due, evaluates their points
 * (server/api/cloudwatch/alarms/evaluate.h), and lists the state changes. Composite alarms follow
 * when a change is applied.
 *
 * An alarm is evaluated over the periods before the last full minute, or before the last ten
 * seconds if its period is shorter than a minute. It is evaluated again within the minute if its
 * newest point is missing or it was changed.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "server/base/scope.h"
#include "server/manager/features/metrics/metric_reader.h"
#include "storage/env/env.h"

enum { ALARMS_INTERVAL_MS = 10000 };

enum alarms_scan_outcome {
    /* Nothing was evaluated, because this manager may be missing samples that others have. */
    ALARMS_SCAN_LATER = 1,
};

struct alarms_memory; /* What earlier scans have evaluated. */

struct alarms_memory *alarms_memory_new(void);
void alarms_memory_free(struct alarms_memory *memory);

/* Runs on any thread. `wall_ms` is since the epoch. The caller frees *out and each command in it,
 * even on failure. */
int alarms_scan(struct alarms_memory *memory, struct env *env, struct metrics *metrics,
                uint64_t wall_ms, Command__MoveAlarm ***out, size_t *out_count);

SCOPED(struct alarms_memory *, alarms_memory_free);
