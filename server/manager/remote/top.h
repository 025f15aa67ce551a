/*
 * Answers `cais top` (usage.h) and lists a service's tasks (service_tasks.h). It runs on the loop's
 * thread pool, since that is slow with many thousands of tasks.
 */
#pragma once

#include <stdint.h>
#include <uv.h>

#include "proto/ask.pb-c.h"
#include "server/base/bytes.h"
#include "server/manager/remote/usage.h"

struct remote_top;

enum remote_top_outcome {
    REMOTE_TOP_NONE = 1, /* For logs: the request is about a single task. */
};

struct remote_top_config {
    uv_loop_t *loop;
    struct env *env; /* This and `usages` are borrowed until the loop has nothing left to do. */
    struct usages *usages;
    const Ask__Question *question; /* Copied. */
    uint64_t now_ms;
    /* Borrows `frames`. `r` is 0, an outcome or -errno. */
    void (*found)(void *context, int r, struct bytes frames);
    void *context;
};

/* Start the work. `found` is called once, later; the returned handle is valid until then. */
struct remote_top *remote_top_begin(const struct remote_top_config *config);

/* Cancel the call to `found`. */
void remote_top_cancel(struct remote_top *top);
