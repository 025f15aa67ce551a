/*
 * Sends DNS queries to the managers with the Resolve call, over a separate connection. It uses the
 * leader while the worker has one, and the other managers in turn when that fails.
 */
#pragma once

#include "server/worker/session/manager_link.h"
#include "server/worker/session/manager_list.h"

struct manager_queries;

struct manager_queries_config {
    struct manager_link *link; /* Borrowed until manager_queries_close(), as is `managers`. */
    const struct manager_list *managers;

    /* Receives the answer to a query, or SERVFAIL if no manager gave one. Borrows `answer`. */
    void (*answered)(void *context, struct bytes answer);
    void *context;
};

struct manager_queries *manager_queries_new(const struct manager_queries_config *config);

/* Send a query; answered() may be called before this returns. `has_leader` means that the
 * directory's current manager is the leader. */
void manager_queries_send(struct manager_queries *queries, struct bytes query, bool has_leader);

/* Close and free `queries`. No more answers are delivered. */
void manager_queries_close(struct manager_queries *queries);
