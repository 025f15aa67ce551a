/*
 * Runs a worker as a load balancer node. Keeps a long-polling Balance call open to the leader,
 * passes the configuration it returns to the node (node.h), and reports the health of the targets.
 * Changes are reported at once, by a new call that replaces the pending one.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/worker.pb-c.h"
#include "server/model/doctor/findings.h"
#include "server/worker/session/manager_link.h"
#include "server/worker/session/manager_list.h"

struct balancer;

struct balancer_config {
    struct manager_link *link; /* Borrowed until balancer_close(), as are the next two. */
    const Worker__RegisterRequest *identity;
    const struct manager_list *managers;
    const char *dir;     /* The worker's directory; the node uses DIR/balancer. */
    bool keys_in_memory; /* Keep certificates' private keys off the disk. */
    bool has_containers; /* The worker runs containers, which matters in a lab (source.h). */
};

/* Open the balancer, adopting any HAProxy that a previous agent left running. Close *out with
 * balancer_close(). */
int balancer_open(uv_loop_t *loop, const struct balancer_config *config, struct balancer **out);

/* Call on each turn. `is_refused`: the managers have refused to register the worker. */
void balancer_turn(struct balancer *balancer, bool is_registered, bool is_refused);

/* See node_problem(). */
const char *balancer_problem(const struct balancer *balancer);

/* Close `balancer`, which may be NULL; HAProxy keeps running. Floating addresses are handed over
 * first (floating/addresses.h). */
void balancer_close(struct balancer *balancer);

/* Stop any HAProxy, UDP relay and keepalived left running for `dir`, for a worker that is no longer
 * a balancer node. Does not wait for them. */
void balancer_leave(uv_loop_t *loop, const char *dir);
/* Remove the certificates' private keys from such a worker's directory. */
void balancer_remove_keys(const char *dir);

/* Return NULL if this machine can be a balancer node, or else the reason and a remedy, which the
 * caller frees. */
char *balancer_impaired(void);

/* Add a finding for each listener that the node cannot serve. */
void balancer_inspect(struct balancer *balancer, Operator__Inspection *inspection);
