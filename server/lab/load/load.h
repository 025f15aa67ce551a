/*
 * Load generator: sends requests to a service at a fixed rate from its own thread, and records the
 * outcome of each.
 *
 * The load is open-loop: a request is sent when it is due, regardless of earlier ones. Each request
 * has its own connection, like a new user. If a connection fails before the first byte of the
 * response and there are several addresses, the next one is tried, as a load balancer would do. A
 * request that hangs or gets an error status is never retried.
 *
 * Through a load balancer, a plain GET follows the load balancer's own redirects, and is answered
 * only if the last response is from a task of the service (entry.h).
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/lab/load/entry.h"
#include "server/lab/load/load_stats.h"

enum {
    LOAD_RATE_MAX = 5000,
    LOAD_IN_FLIGHT_MAX =
        8192, /* Requests in flight; any further ones count as LOAD_STATS_UNSENT. */
    LOAD_PATHS_MAX = 8,
    LOAD_METHOD_SIZE = 24,
    LOAD_REQUEST_BYTES_MAX = 8 << 10, /* Of headers and body; a new socket accepts them at once. */
};

struct load;

struct load_options {
    int64_t start_ms; /* Time 0 of the statistics, on CLOCK_MONOTONIC. */
    /* Pick an address round-robin by `turn`, and return the number of addresses, which may be 0.
     * Runs on the load's thread and must not block. Unused for an entry that is not contested. */
    size_t (*pick_address)(void *owner, size_t turn, struct sockaddr_in *out);
    void *owner;
    /* If nonzero, each request is `PUT /KEY`, where KEY is this value plus the request's due_us. */
    uint64_t first_key;
};

/* What to send instead of a plain GET. It may change data, so it is never sent twice. */
struct load_request {
    bool is_tcp;                   /* Only `body` is sent. */
    char method[LOAD_METHOD_SIZE]; /* "" means POST with a body, and GET without. */
    struct buffer headers;         /* Lines that end with CRLF. */
    bool has_host;                 /* They include Host, which may be empty. */
    char host[ENTRY_HOST_SIZE];    /* Its value without a port, or "". */
    struct buffer body;
    struct buffer expected; /* How a TCP response must start. */
};

void load_request_free(struct load_request *request);

static inline bool load_is_tcp(const struct load_request *request)
{
    return request && request->is_tcp;
}

struct load_plan {
    unsigned rate; /* Requests per second; 0 sends nothing. */
    unsigned timeout_ms;
    /* Requests take these in turn; the unused ones are "". Without any, the path is the entry's, or
     * else "/". */
    char paths[LOAD_PATHS_MAX][LOAD_PATH_SIZE];
    struct load_request *request; /* NULL for a plain GET. Borrowed until load_close(). */
    struct service_entry entry;
};

size_t load_path_count(const struct load_plan *plan);

/* Create a load generator that sends nothing yet. Borrows the owner until load_close(). The caller
 * closes *out. */
int load_open(const struct load_options *options, struct load **out);

/* Stop and free the load, and move its statistics to *out. Requests still in flight are not
 * counted. */
void load_close(struct load *load, struct load_stats *out);

/* Switch to `plan` now, and return the current time. Requests of earlier plans were due before that
 * time, and this plan's first request is due at it. Blocks until the previous plan has started. */
uint64_t load_set_plan(struct load *load, const struct load_plan *plan);

/* Return the current time on the clock of the statistics. */
uint64_t load_now_us(const struct load *load);

/* Return whether all requests that were due before `until_us` have finished. */
bool load_is_done_until(struct load *load, uint64_t until_us);

/* Return a copy of the statistics so far. The caller frees it. */
struct load_stats load_copy_stats(struct load *load);
