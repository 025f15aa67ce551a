/*
 * A node's totals of HAProxy's counters, for one target group, one listener, or HAProxy as a whole.
 *
 * The counters start at 0 in each HAProxy process, and every reload starts a new process, so the
 * totals add up each process's increase since the last poll. Whatever a replaced process counts
 * between its last poll and its exit is lost.
 */
#pragma once

#include "proto/balancer.pb-c.h"
#include "server/worker/balancer/haproxy/proxy_poll.h"

struct traffic_process {
    pid_t pid;
    struct traffic_row last;
};

/* Must be zero-initialised. */
struct traffic {
    struct traffic_row sum;
    uint64_t measured_connections, measured_bytes; /* The part of `sum` that has been reported. */
    bool has_baseline; /* False until the first poll, whose counts are only a baseline. */
    struct traffic_process *processes;
    size_t count;
};

/* Add a poll's counters for this group or listener. For TRAFFIC_OF_PROCESS, `seq` is 0. */
void traffic_observe(struct traffic *traffic, enum traffic_of of, uint64_t seq,
                     const struct poll_result *polled);

/* Fill in the open connections, and the new connections and bytes since the last call. */
void traffic_measure(struct traffic *traffic, Balancer__Measurement *out);

/* Append a group's totals to the request. */
void traffic_report(const struct traffic *traffic, uint64_t group,
                    Balancer__BalanceRequest *request);

void traffic_fini(struct traffic *traffic);
