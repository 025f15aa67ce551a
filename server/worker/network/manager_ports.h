/*
 * The sockets of the managers, as the leader last sent them. A task or listener that took one while
 * its manager restarts would lock that manager out, and receive its traffic.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"
#include "proto/network.pb-c.h"
#include "server/base/scope.h"

/* Replace the list in the worker's directory, unless it is the same. */
int manager_ports_save(const char *dir, Network__Listener **ports, size_t count);

/* The caller frees the result, which is never NULL. */
Network__Node *manager_ports_read(const char *dir);
void manager_ports_free(Network__Node *ports);
SCOPED(Network__Node *, manager_ports_free);

/* Return whether one of the `count` ports from `first` on, at this address of this machine, is a
 * manager's. 0.0.0.0 stands for all addresses. */
bool manager_ports_have(const Network__Node *ports, const char *address, uint32_t first,
                        uint32_t count, bool udp);

/* Return why a task of this definition cannot have its fixed ports at the worker's `address`, or
 * NULL. The caller frees the result. */
char *manager_ports_refusal(const char *dir, const char *address,
                            const Ecs__RegisterTaskDefinitionRequest *definition);
