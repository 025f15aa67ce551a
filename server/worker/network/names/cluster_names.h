/*
 * Answers queries for the cluster's own domains from the managers' answers, and from their last
 * answers while none of them responds (RFC 8767). It uses no clock and no socket.
 *
 * An answer is reused for only CLUSTER_FRESH_MS, whatever its TTL. That bounds the queries to the
 * managers, while a task that is about to stop still leaves the answers in time.
 */
#pragma once

#include "server/worker/network/names/name_request.h"

enum {
    CLUSTER_FRESH_MS = 100,
    CLUSTER_STALE_MS = 800,    /* How long a query waits before it gets a stale answer. */
    CLUSTER_GIVE_UP_MS = 4000, /* How long a query waits if there is no stale answer. */
    /* Concurrent queries to the managers per client; its others wait here. */
    CLUSTER_QUESTIONS = 8,
    /* Interval between background queries to managers that are not responding. */
    CLUSTER_PROBE_MS = 250,
};

struct cluster_names;

/* send_query() sends a query to the managers, and returns false if they are currently
 * unreachable. */
struct cluster_names *cluster_names_new(bool (*send_query)(void *context, struct bytes query),
                                        void *context);

/* No request may still be waiting. */
void cluster_names_free(struct cluster_names *names);

/* Answer the request, now or later. */
void cluster_names_resolve(struct cluster_names *names, struct name_request *request,
                           uint64_t now_ms);

/* Handle a manager's answer, which is SERVFAIL if none has responded. Borrows `answer`. */
void cluster_names_receive(struct cluster_names *names, struct bytes answer, uint64_t now_ms);

/* Call when the connection to the managers was lost or replaced: earlier queries will not be
 * answered. */
void cluster_names_reset(struct cluster_names *names, uint64_t now_ms);

/* Answer the requests that have waited long enough. Return whether others are still waiting. */
bool cluster_names_turn(struct cluster_names *names, uint64_t now_ms);
