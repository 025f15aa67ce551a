/*
 * One target group on a node: its targets, their health checks and their slots in HAProxy.
 */
#pragma once

#include <uv.h>

#include "proto/balancer.pb-c.h"
#include "server/worker/balancer/haproxy/proxy_poll.h"
#include "server/worker/balancer/slots.h"
#include "server/worker/balancer/traffic.h"

struct target_checks;

struct node_group {
    struct slots slots;
    struct target_checks **checks; /* Per slot: the health checks of its target, or NULL. */
    size_t checks_count;
    size_t *slot_indexes; /* Per target in the configuration: the index of its slot. */
    struct traffic traffic;
};

struct node_group_config {
    uv_loop_t *loop;
    const char *dir, *source;       /* As in target_checks_config. */
    void (*changed)(void *context); /* Called when a target's health has changed. */
    void *context;
};

/* Update the group to have exactly the targets of `wanted`. */
void node_group_use(struct node_group *group, const struct node_group_config *config,
                    const Balancer__TargetGroup *wanted);

/* Decide which targets get requests, and which have their sessions cut. Call whenever the targets
 * or their health may have changed. If no target is healthy on this node, requests go to targets
 * that are healthy on other nodes and not yet checked here, or else to the unhealthy ones. Among
 * equals, targets in other zones come last. */
void node_group_decide(struct node_group *group, const Balancer__TargetGroup *wanted);

/* Return the same decisions in the UDP relay's format. The caller frees the result. */
Balancer__UdpGroup *node_group_for_relay(const struct node_group *group,
                                         const Balancer__TargetGroup *wanted);

/* Return whether the sessions at this server of a replaced process must be cut. */
bool node_group_cuts(const struct node_group *group, const Balancer__TargetGroup *wanted,
                     const struct server_row *row);

/* Update the group's slots and counters from a poll. */
void node_group_observe(struct node_group *group, const struct poll_result *polled);

/* Return whether sessions are expected to end soon, so that it is worth polling again. */
bool node_group_is_draining(const struct node_group *group, const Balancer__TargetGroup *wanted);

/* The state of HAProxy on this node. */
enum node_proxy_state {
    NODE_PROXY_DOWN,     /* It is not running, so no target has sessions. */
    NODE_PROXY_STARTING, /* It is not serving yet. */
    NODE_PROXY_SERVING,
};

/* Append a report on each target to `request`. Unless the node is serving, health is reported as
 * unknown, because no client can reach the targets through it. */
void node_group_report(const struct node_group *group, const Balancer__TargetGroup *wanted,
                       enum node_proxy_state service, Balancer__BalanceRequest *request);

void node_group_fini(struct node_group *group);
