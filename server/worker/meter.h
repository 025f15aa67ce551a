/*
 * Measures the resource usage of this worker's tasks, checks whether the worker can start more
 * tasks, and reports both to the leader.
 *
 * Measurements run in the loop's thread pool. At most one measurement or report is in progress. A
 * failed report is not retried; the next measurement replaces it.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/worker.pb-c.h"
#include "server/worker/session/manager_link.h"

struct meter;
struct oci_choice;
struct prefetch;

struct meter_config {
    struct manager_link *link;       /* Borrowed until meter_close(), as are `dir` and `choice`. */
    const char *dir;                 /* The worker's directory. */
    const struct oci_choice *choice; /* The OCI runtime in use; NULL without containers. */
    const struct prefetch *prefetch; /* Borrowed too; may be NULL. */
    bool has_pool;                   /* Its replica of the pool is measured too. */
    const Worker__RegisterRequest *identity;
    /* Called after each check with the reason why the worker cannot start tasks, or "". The string
     * is borrowed. May be NULL. */
    void (*on_checked)(void *context, const char *impairment);
    void *context;
};

/* Free the result with meter_close(). */
struct meter *meter_new(uv_loop_t *loop, const struct meter_config *config);

/* Call on each turn. Measuring starts once the worker is registered with a leader. */
void meter_turn(struct meter *meter, bool is_registered);

/* Close `meter`, which may be NULL. It is freed in a later iteration of the loop. */
void meter_close(struct meter *meter);
