/*
 * Tasks' resource usage, as their workers measure it. The leader stores each worker's last two
 * reports as received and unpacks them only on demand, so accepting a report costs one copy.
 *
 * Kept in memory only: a new leader has only the reports since it was elected. All functions are
 * thread-safe; all times come from one monotonic clock.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/ask.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/scope.h"
#include "storage/env/env.h"

struct usages;

enum {
    USAGES_BYTES_MAX = 512 << 10, /* Per report: about 8,000 tasks. */
    /* An older report is from a worker that is gone, or that reports to another leader. */
    USAGES_FRESH_MS = 30000,
};

struct usages *usages_new(void);
void usages_free(struct usages *usages);

/* Store a copy of a worker's report. A report above USAGES_BYTES_MAX is ignored. */
void usages_put(struct usages *usages, const char *worker_id, struct bytes usage, uint64_t now_ms);

/* Return whether there is a fresh report from this worker. */
bool usages_has(struct usages *usages, const char *worker_id, uint64_t now_ms);

/* Return why the replicated pool cannot spare this worker's machine now, or NULL. The caller frees
 * the result. */
char *usages_pool_obstacle(struct usages *usages, const char *worker_id, uint64_t now_ms);

/* Request that workers report at this interval; 0 for no preference. usages_wanted_ms() returns the
 * shortest requested interval, or 0. */
enum usages_for { USAGES_FOR_SCALING, USAGES_FOR_METRICS, USAGES_FOR_ALL };
void usages_want(struct usages *usages, enum usages_for what, unsigned every_ms);
unsigned usages_wanted_ms(struct usages *usages);

/* Drop the workers whose last report is no longer fresh. */
void usages_sweep(struct usages *usages, uint64_t now_ms);

/* List the tasks with the highest usage. `env` provides the workers' names. The caller frees
 * *out. */
int usages_top(struct usages *usages, struct env *env, const Ask__Question *question,
               uint64_t now_ms, Ask__Usages **out);

/* Append each task group's usage as lines for /metrics. Appends nothing if no report is fresh. */
void usages_metrics(struct usages *usages, uint64_t now_ms, struct buffer *out);

SCOPED(struct usages *, usages_free);
