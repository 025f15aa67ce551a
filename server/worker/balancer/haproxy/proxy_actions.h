/*
 * Renders a listener's actions as HAProxy configuration. Each list of actions has a number: 0 for
 * the listener's default, and 1 and up for its rules. The variable txn.do holds the number that
 * applies to a request.
 *
 * The weights of multiple target groups are kept in a map, which can be changed without a reload.
 */
#pragma once

#include "proto/balancer.pb-c.h"
#include "server/base/bytes.h"

#define WEIGHTS_FILE "weights.map"

/* Each stickiness cookie has a twin for cross-site requests. These are the suffixes of its name and
 * of its Set-Cookie header. */
#define CORS            "CORS"
#define CORS_ATTRIBUTES ";\\ SameSite=None;\\ Secure"

struct actions {
    const Balancer__Configuration *configuration;
    const Balancer__Listener *listener;
    Elbv2__Action *const *items;
    size_t count;
    size_t number; /* 0 for the default actions. */
};

struct share {
    const Balancer__TargetGroup *group;
    uint32_t weight;
};

/* actions_shares() fills in the configuration's groups that the actions forward to, and returns
 * their count. */
enum { MAX_SHARES = 16 };
size_t actions_shares(const struct actions *actions, struct share out[MAX_SHARES]);

/* Append the lines that record the rule and its action for the access log (proxy_log.h). */
void actions_append_log_vars(struct buffer *out, const struct actions *actions);

/* Append the lines that respond to a request or modify it. */
void actions_append_response(struct buffer *out, const struct actions *actions);

/* For a TCP or TLS listener with group stickiness, append the line that replaces the random choice
 * of a group by a hash of the client's address, which all nodes compute alike. */
void actions_append_source_pick(struct buffer *out, const struct actions *actions);

/* Append the lines that choose a backend. They must come after all actions_append_response()
 * lines. */
void actions_append_forward(struct buffer *out, const struct actions *actions);

/* actions_each_weight() calls each(context, key, value) for every map entry: each group's
 * cumulative share of WEIGHTS_TOTAL, and its own weight. */
enum { WEIGHTS_TOTAL = 1000000 };
typedef void weight_each(void *context, const char *key, uint32_t value);
void actions_each_weight(const struct actions *actions, weight_each *each, void *context);
