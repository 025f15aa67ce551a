/*
 * The leader's aggregate of what load balancer nodes count per target group (balancer.Traffic):
 * totals over all nodes, and requests per minute. Their measurements (balancer.Measurements) also
 * accumulate here until they are collected for CloudWatch.
 *
 * The data is only in memory, so a new leader starts from 0. Nodes report running totals and only
 * the increase is added, so a node whose agent restarted adds what it has counted since. All
 * functions are thread-safe. Times are on one monotonic clock, except for those that nodes report.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/balancer.pb-c.h"
#include "server/base/scope.h"

struct group_traffic;

enum {
    /* The period of CloudWatch's metrics; shorter if scaling decisions must come sooner. */
    TRAFFIC_SPAN_MS = 60000,
    TRAFFIC_CLASSES = 4, /* Response status classes: 2xx to 5xx. */
    /* A node that has been silent for longer counts as having no requests. */
    TRAFFIC_FRESH_MS = 10000,
    /* Nodes and groups are forgotten after this long without a report. */
    TRAFFIC_KEPT_MS = 3600000,
};

struct traffic_sums {
    uint64_t requests;
    uint64_t responses[TRAFFIC_CLASSES];
    uint64_t connection_errors;
    uint64_t failed; /* All 5xx responses, including the load balancer's own. */
};

/* `span_ms` is the minimum period over which the request rate is measured. */
struct group_traffic *group_traffic_new(uint64_t span_ms);
void group_traffic_free(struct group_traffic *traffic);

/* Add a node's report. */
void group_traffic_put(struct group_traffic *traffic, const Balancer__BalanceRequest *request,
                       uint64_t now_ms);

/* Clear everything, because this manager is no longer the leader. */
void group_traffic_forget(struct group_traffic *traffic);

/* Get a target group's requests per minute over all nodes. Returns false if no node has measured
 * them yet. */
bool group_traffic_rate(struct group_traffic *traffic, uint64_t group_seq, uint64_t now_ms,
                        double *out);

/* Returns all zeroes if no node has reported anything. */
struct traffic_sums group_traffic_sums(struct group_traffic *traffic, uint64_t group_seq);

/* Return all nodes' measurements since the last call, with their open connections. The caller frees
 * the result. */
Balancer__Measurements *group_traffic_take(struct group_traffic *traffic, uint64_t now_ms);

SCOPED(struct group_traffic *, group_traffic_free);
