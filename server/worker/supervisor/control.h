/*
 * Operators' requests to a supervisor about a container's main process (Control in ask.proto).
 *
 * A request is one datagram to CONTROL_SOCKET in the task's directory. Its first descriptor is a
 * pipe, to which the supervisor writes why it refuses, and which it closes when the request is
 * complete. With `attach`, the container's three standard streams follow. A container with a
 * terminal does not use those: its runtime sends the master end to CONSOLE_SOCKET in the bundle.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"

#define CONTROL_SOCKET "shim.sock"
#define CONSOLE_SOCKET "console.sock"

struct container;

/* A container's state of requests. Unused descriptors are -1. */
struct control {
    int streams[3];        /* The attached client's. */
    int completion;        /* The pipe of an attach or a restart. */
    uint64_t attach_by_ms; /* When to stop waiting for a client; 0: it does not wait. */
    bool is_restarting;
};

void control_init(struct control *control);

/* Complete the pending request, if there is one. `problem` is NULL if it has succeeded. */
void control_complete(struct control *control, const char *problem);

/* Return whether the container starts only with a client (server/model/task/attach.h). */
bool control_needs_client(const Supervise__Container *spec);

/* Call before starting the container. Return true if it must wait for its client. If that has not
 * come in time, the container has failed. */
bool control_awaits_client(struct container *container, uint64_t now_ms);

/* Handle one request from the non-blocking socket. Return false if there is none. */
bool control_receive(int socket, struct container *containers, size_t count);
