/*
 * Keeps a load balancer node's listeners behind their security groups.
 *
 * The node's configuration and the map, which has the listeners' rules, arrive independently. So
 * the node opens a guarded socket only once its rule is in force, and lists it as open until it has
 * closed it again. The filter drops new connections to a listed socket that the map no longer has.
 * A socket that another program has, such as SSH, is marked in that list and gets no rule.
 */
#pragma once

#include <stdbool.h>

#include "proto/network.pb-c.h"
#include "server/base/bytes.h"

/* Return whether the worker in `dir` filters listeners at all. */
bool filter_has_listeners(const char *dir);

/* Append the listeners' rules that are in force, for listener_rules_guard(). While another process
 * changes the filter there are none, unless `waits` is set: then the call blocks. */
void filter_read_listener_rules(const char *dir, bool waits, struct buffer *out);

/* Return whether both have the same address, protocol and port. */
bool listener_is_at(const Network__Listener *listener, const Network__Listener *socket);

/* Return whether `rules` apply security groups to the socket. */
bool listener_rules_guard(const char *rules, const Network__Listener *socket);

/* Read and replace the list of open sockets, in `listeners`. The caller frees the result, which is
 * never NULL. These do not block. */
Network__Node *filter_read_sockets(const char *dir);
int filter_write_sockets(const char *dir, const Network__Node *sockets);

void filter_sockets_free(Network__Node *sockets);
SCOPED(Network__Node *, filter_sockets_free);
