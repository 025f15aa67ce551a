/*
 * A load balancer node: makes HAProxy serve a configuration, and tracks the health of its targets.
 *
 *   configuration ──> targets ──> slots ──┬─> commands ──> HAProxy ──> polled state ─┐
 *                        ▲                └─> a reload, if the file's shape changed  │
 *                  health checks                                ▲                    │
 *                                                               └── compared ────────┘
 *
 * Commands are sent to HAProxy in batches, and their responses are checked. HAProxy's state is
 * polled every few seconds, and more often while sessions are expected to end. HAProxy outlives the
 * agent: the next node on the same directory continues from the state that it finds. The same holds
 * for the relay, which serves UDP listeners (udp/udp_relay.h).
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/balancer.pb-c.h"
#include "server/base/bytes.h"

struct node;

struct node_config {
    const char *dir;                /* The node's own directory; created if missing. Copied. */
    const char *worker_dir;         /* Has the access log queue and the packet filter. Copied. */
    const char *source;             /* As in source.h; may be NULL. Copied. */
    bool keys_in_memory;            /* Keep certificates' private keys off the disk. */
    void (*changed)(void *context); /* Called when the node's report may have changed. */
    void *context;
};

enum { NODE_START_DELAY_MS = 2000 };

/* Open a node, continuing with the configuration saved by the last node on this directory. If
 * HAProxy is not running, the saved targets may be long gone, so the node waits up to
 * NODE_START_DELAY_MS for node_use() before starting it. Close *out with node_close(). */
int node_open(uv_loop_t *loop, const struct node_config *config, struct node **out);

/* Serve `configuration`, and take ownership of it. Equal versions imply equal configurations.
 * Listeners whose security groups are not in force yet stay closed until a later call. */
void node_use(struct node *node, uint64_t version, Balancer__Configuration *configuration);

/* Return the version of the last configuration that was fully applied. */
uint64_t node_version(const struct node *node);

/* Fill in the applied version and the state of targets and listeners. */
void node_report(struct node *node, Balancer__BalanceRequest *request);

/* What a node could serve at a floating address. The pointers are borrowed until its next turn. */
struct node_fitness {
    const Balancer__Configuration *configuration;
    bool is_applied; /* That configuration has been applied. */
    bool is_down;    /* HAProxy should be serving, and is not. Its very first start is excused. */
    const char *missing_listener; /* Why a listener is not served; NULL if all are. */
};

/* Return false while the node has no configuration, or does not know HAProxy's state. */
bool node_fitness(const struct node *node, struct node_fitness *out);

/* Return why HAProxy does not serve all of its listeners, or NULL. Valid until the next turn. */
const char *node_problem(const struct node *node);

/* Append a line for each address and port that the node listens on (network_listeners.h), omitting
 * ports held by another program. Return false if the node has no configuration yet. */
bool node_list_listeners(const struct node *node, struct buffer *out);

/* Fill in each target group's counters, and the measurements since the last call. */
void node_report_traffic(struct node *node, Balancer__BalanceRequest *request);

/* Stop HAProxy, which cuts all connections. */
void node_stop_proxy(struct node *node);

/* Close `node`, which may be NULL. HAProxy keeps running. */
void node_close(struct node *node);
