/*
 * A simulated worker's link to a manager (server/worker/session/manager_link.h), over the simulated
 * network. It replaces manager_link_grpc.c and behaves the same way: calls time out, and a lost
 * connection first fails all of its calls.
 */
#pragma once

#include "server/worker/session/manager_link.h"
#include "tests/sim/net.h"
#include "tests/sim/sim_clock.h"

struct sim_link;

struct sim_link_config {
    struct sim *sim;
    struct net *net;
    size_t host;
    const struct sim_clock *clock; /* Measures call timeouts. Borrowed. */
    size_t (*find)(void *context, const char *host_name);
    void (*called)(void *context, enum manager_call call, const ProtobufCMessage *request);
    struct manager_link_owner owner;
    void *context;
};

struct sim_link *sim_link_new(const struct sim_link_config *config);
struct manager_link *sim_link_ops(struct sim_link *link); /* Its close() frees the whole link. */

/* Drop all outgoing traffic from now on. */
void sim_link_mute(struct sim_link *link);

/* Pause the process. Incoming packets are queued, and calls that expire meanwhile time out when it
 * resumes. */
void sim_link_pause(struct sim_link *link);
void sim_link_resume(struct sim_link *link);

/* The process has died, and net_stop has already been called. */
void sim_link_abandon(struct sim_link *link);
