/*
 * One GET of the managers' API, the way that tasks' requests go (metadata/api_proxy.h). After a
 * failure that may pass, such as a manager's or the store's restart, it is tried again.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "proto/base/bytes.h"

struct api_get;

struct api_get_config {
    const char *api; /* http://ADDRESS:PORT of this machine, as in struct spec_source. */
    const char *uri; /* Path and query. */
    size_t max_bytes;
    uint64_t timeout_ms; /* For all attempts. */

    /* It is over; called once, from the loop. problem: what went wrong, for users, or NULL. Borrows
     * both. The request ends by itself then. */
    void (*done)(void *context, struct bytes body, const char *problem);
    void *context;
};

/* Begin. Copies. */
struct api_get *api_get_start(uv_loop_t *loop, const struct api_get_config *config);

/* done() is not called any more. Takes get; not from within done(), nor after it. */
void api_get_cancel(struct api_get *get);

enum api_get_verdict {
    API_GET_OVER,
    API_GET_INCOMPLETE, /* There has to be more. */
    API_GET_AGAIN,      /* A failure that may pass. */
    API_GET_DENIED,     /* The same, but only from a manager that is behind. */
};

/* An answer with status and body; is_over: no more comes. Gives *out_problem if it is a failure. */
enum api_get_verdict api_get_judge(struct buffer *answer, bool is_over, struct bytes *out_body,
                                   char **out_problem);
