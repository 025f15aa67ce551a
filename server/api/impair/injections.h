/*
 * Injections: the faults that running actions have put on machines (proto/impair.proto). This file
 * has the reads, and inject.h has apply's writes.
 *
 * Managers go first: workers get no orders until every manager that must go silent has agreed. So
 * if a manager refuses, no task is affected.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/impair.pb-c.h"
#include "server/api/kit/table.h"
#include "server/base/scope.h"

enum { INJECTION_BEGIN_MS = 15000 }; /* A part that has not started by then has failed. */

static inline void injection_free(Impair__Injection *injection)
{
    impair__injection__free_unpacked(injection, NULL);
}

SCOPED(Impair__Injection *, injection_free);

extern const struct record_table injection_table; /* Scans give the oldest first. */

/* Return whether all parts have started and the duration is over. If a part has failed, set
 * *out_error to a message that the caller frees. */
bool injection_is_done(const Impair__Injection *injection, uint64_t now_ms, char **out_error);

/* Return whether machines may inject the fault now: all managers have agreed, and no part has
 * failed. */
bool injection_may_proceed(const Impair__Injection *injection);

/* Set *out to whether an injection simulates a power loss on this worker. */
int injections_cut_power(struct txn *txn, const char *worker_id, bool *out);

uint64_t injection_remaining_ms(const Impair__Injection *injection, uint64_t now_ms);

/* Return the reporting machine's part if this outcome would change it, or NULL. */
Impair__Part *injection_part_changed(const Impair__Injection *injection,
                                     const Impair__Report *report, const Impair__Outcome *outcome);
