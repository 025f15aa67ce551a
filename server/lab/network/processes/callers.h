/*
 * Determines the owner of a thread that a worker's tap has intercepted: a task, the load balancer,
 * or otherwise the agent. The owner is found from the thread's ancestor processes.
 */
#pragma once

#include <stddef.h>
#include <sys/types.h>

#include "server/lab/network/conditions/conditions.h"
#include "server/lab/proc.h"

struct caller {
    pid_t thread;
    pid_t process;
    int pidfd;
    struct traffic_peer peer; /* TRAFFIC_PEER_NODE means the agent or one of its helpers. */
    bool is_kept_from_aws;    /* Its task must not reach AWS, and DNS does not see to that. */
    struct proc owner; /* The ancestor that identified the caller, such as a task's supervisor. */
};

struct callers;

/* Borrows `layout` and the lab's directory permanently. The result is never freed. */
struct callers *callers_new(const struct layout *layout, const char *dir);

/* Return the container port of the task's mapping that has this host port, or else `port`. */
uint16_t callers_container_port(const struct callers *callers, const struct traffic_peer *peer,
                                uint16_t port);

/* *out is valid until the next call. Returns -ESRCH if the thread has exited. */
int callers_find(struct callers *callers, size_t node, pid_t thread, const struct caller **out);
