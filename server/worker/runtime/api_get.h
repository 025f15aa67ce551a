/*
 * A single GET request to the managers' API, over the same path as tasks' requests
 * (metadata/api_proxy.h). It is retried after transient failures, such as a restart of a manager or
 * the object store.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/net/response_parser.h"

struct api_get;

struct api_get_config {
    const char *api; /* http://ADDRESS:PORT on this host, as in struct spec_source. */
    const char *uri; /* Path and query. */
    size_t max_bytes;
    uint64_t timeout_ms; /* Total for all attempts. */

    /* Called once from the loop when the request finishes. `problem` is an error message for users,
     * or NULL. Borrows `body` and `problem`. The request then frees itself. */
    void (*done)(void *context, struct bytes body, const char *problem);
    void *context;
};

/* Start the request. Copies `config`. */
struct api_get *api_get_start(uv_loop_t *loop, const struct api_get_config *config);

/* Cancel and free the request; done() will not be called. Must not be called from within done() or
 * after it. */
void api_get_cancel(struct api_get *get);

enum api_get_result {
    API_GET_DONE,
    API_GET_INCOMPLETE, /* More data is expected. */
    API_GET_RETRY,      /* A transient failure. */
    API_GET_DENIED,     /* Transient only if the manager is lagging. */
};

/* Add `received` to the response and evaluate it. A NULL `received.base` means that the connection
 * has closed. On failure the caller frees *out_problem. */
enum api_get_result api_get_evaluate(struct response_parser *response, struct bytes received,
                                     struct bytes *out_body, char **out_problem);
