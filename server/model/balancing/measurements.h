/*
 * CloudWatch measurements of load balancer nodes (balancer.Measurements). A node accumulates into
 * one message until its next call to the leader, and the leader sums the messages of all nodes.
 *
 * Times form a histogram. They are exact below 128 ms, and rounded by less than 1 % above that.
 */
#pragma once

#include <stdint.h>

#include "proto/balancer.pb-c.h"
#include "server/base/scope.h"

/* Responses that the load balancer generated itself, as CloudWatch counts them. A 502 also counts
 * as a 5XX. */
enum local_response {
    LOCAL_3XX,
    LOCAL_4XX,
    LOCAL_5XX,
    LOCAL_500,
    LOCAL_502,
    LOCAL_503,
    LOCAL_504,
    LOCAL_RESPONSE_KINDS
};

Balancer__Measurements *measurements_new(void);
void measurements_free(Balancer__Measurements *all); /* Accepts NULL. */

/* Return the measurement for a listener or target group, adding it if missing. The result is owned
 * by `all`. */
Balancer__Measurement *measurements_listener(Balancer__Measurements *all, uint64_t seq);
Balancer__Measurement *measurements_group(Balancer__Measurements *all, uint64_t seq);

/* Record `count` target responses that took `ms`. */
void measurement_add_time(Balancer__Measurement *group, uint32_t ms, uint64_t count);

/* Record a response that the load balancer generated itself. */
void measurement_add_local_response(Balancer__Measurement *listener, unsigned status);

/* Add the counters, or the open connections, from an unvalidated message. At most MEASUREMENTS_MAX
 * listeners and as many groups are stored; further ones are dropped. */
enum { MEASUREMENTS_MAX = 16384 };
void measurements_add_counts(Balancer__Measurements *to, const Balancer__Measurements *from);
void measurements_add_open(Balancer__Measurements *to, const Balancer__Measurements *from);

SCOPED(Balancer__Measurements *, measurements_free);
