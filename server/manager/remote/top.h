/*
 * Answers `cais top` (usage.h) and lists a service's tasks (service_tasks.h). It runs on the loop's
 * thread pool, since that is slow with many thousands of tasks.
 */
#pragma once

#include <stdint.h>
#include <uv.h>

#include "proto/ask.pb-c.h"
#include "proto/base/bytes.h"
#include "server/manager/remote/usage.h"

struct ask_top;

enum ask_top_outcome {
    ASK_TOP_NONE = 1, /* For logs: the request is about a single task. */
};

struct ask_top_config {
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
struct ask_top *ask_top_begin(const struct ask_top_config *config);

/* Cancel the call to `found`. */
void ask_top_cancel(struct ask_top *top);
