/*
 * Host ports: finds free ones for tasks, and reads which ports have listeners.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/limits/ports.h"
#include "server/base/rng.h"
#include "server/base/scope.h"

enum port_outcome {
    PORT_NONE_FREE = 1,
};

/* Whether a port could be bound at this numeric address right now. */
bool port_is_free(const char *address, uint32_t port, bool udp);

/* Choose a free dynamic port for which is_taken(context, port) is false. The search starts at a
 * random port, so that ports are not reused soon. Returns PORT_NONE_FREE if there is none. */
int port_choose(struct rng *rng, const char *address, bool udp,
                bool (*is_taken)(const void *context, uint32_t port), const void *context,
                uint32_t *out);

/* A snapshot of the listening TCP ports in a process's network namespace. Empty if the process has
 * exited. */
struct listeners;

struct listeners *listeners_read(pid_t pid);
void listeners_free(struct listeners *listeners);

#define PORT_ANY UINT32_MAX

/* Return whether a connection to this numeric address and port would reach a listener that is bound
 * to the address or to all addresses. A NULL `address` matches any, and so does PORT_ANY. */
bool listeners_reach(const struct listeners *listeners, const char *address, uint32_t port);

SCOPED(struct listeners *, listeners_free);
