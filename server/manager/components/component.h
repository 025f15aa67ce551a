/*
 * A component is what a feature of the core, or an optional service, adds to a running manager:
 * controllers, metrics, and requests that it serves itself. Each describes itself in one struct, in
 * which every field may be NULL. catalog.c lists them all, and the manager always visits them in
 * that order.
 */
#pragma once

#include <microhttpd.h>

#include "proto/operator_doctor.pb-c.h"
#include "server/manager/controllers/runner.h"
#include "server/manager/http/http_server.h"
#include "server/manager/manager_options.h"

struct change;
struct gateway_service;
struct http_exchange;
struct manager;
struct file_keys;
struct measurement;
struct turn;

struct component_start {
    const struct manager_options *options; /* Valid until the manager exits. */
    struct runner *runner;
    const struct member *self;
    const struct file_keys *file_keys; /* Valid until the manager exits. */
    struct manager *manager;           /* For the core's components (manager_internal.h). */
    struct api_settings *api;          /* For the requests that arrive after this start. */
    /* The component's state from its last start, or NULL. start() may replace it. Requests in
     * progress may still use the old one, so each is freed only when the manager exits. */
    void *state;
};

struct component {
    /* ---- Its life (lifecycle.h) */

    /* Create its only controller, if that needs no configuration. Otherwise use start(). */
    struct controller *(*controller)(void);
    /* Add its controllers to the runner, in place of those of an earlier start. Return NULL, or an
     * error message that the caller frees; the earlier start then stays in effect. */
    char *(*start)(struct component_start *start);
    /* It starts again when a setting changes whose name has one of these prefixes. */
    const char *settings[4];
    /* Or it starts whenever this earlier component has started, because it borrows from that. */
    const struct component *follows;
    /* Return the error that start() would return for these options, or NULL. Thread-safe. */
    char *(*probe)(const struct manager_options *options);
    void (*free)(void *state);

    /* ---- The HTTP front end, on the API's threads */

    /* For requests that it proxies to a server of the operator's. */
    const struct gateway_service *gateway;
    /* It answers each GET whose path starts with `path`, without authentication. */
    const char *path;
    enum MHD_Result (*answer)(struct http_exchange *exchange);
    /* Append lines for /metrics. On the operator's socket, `state` is NULL. */
    int (*print_metrics)(const struct api_config *config, const void *state, struct buffer *out);

    /* ---- Data that each manager stores locally, on any thread and also before start() */

    /* As a peer_query_handler (peer_query.h). `self` is this manager's id. */
    int (*handle_query)(const char *manager_dir, const struct file_keys *keys, uint64_t self,
                        const struct peer_query *query, struct buffer *out);

    /* ---- Metrics for CloudWatch, on the measurer's thread */

    /* Take a reading on the leader. *memory is NULL at the start of each term, and is passed to
     * forget() at its end. */
    int (*measure)(const struct measurement *measurement, void **memory);
    void (*forget)(void *memory);
    /* Take a reading of what only this manager knows. Followers do so too. */
    void (*measure_local)(const struct measurement *measurement);

    /* ---- On the leader */

    /* Log a condition that apply has detected. Called within the core's turn for every change,
     * without a lock, so a component that has this must start only once. */
    int (*log_change)(void *state, const struct turn *turn, const struct change *change);
    /* Add findings for `cais doctor` that depend on the manager's options. */
    int (*inspect)(const struct manager_options *options, struct txn *txn,
                   Operator__Inspection *inspection);
};

extern const struct component *const component_catalog[];
extern const size_t component_count;

/* Return its position in the catalog, which is also that of its state in api_settings. */
size_t component_index(const struct component *component);

/* Return the component that answers a GET of this path, or NULL. */
const struct component *component_of_path(const char *path);
