/*
 * The listeners of the load balancers on this machine. These are the host ports that tasks may
 * connect to (network_rules.h), so each node records its listeners in its worker network's
 * directory. None of these functions block.
 *
 * A list has one line per listener: "ADDRESS:PORT" or "udp ADDRESS:PORT". An IPv6 address is in
 * brackets.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

/* Replace the list of the worker in `dir`. Does nothing if the worker has no network. */
int network_listeners_write(const char *dir, const struct buffer *list);

/* Return whether the worker in `dir` has a network without a list. */
bool network_listeners_are_missing(const char *dir);

/* Append the lists of all workers on this machine. */
void network_listeners_read(struct buffer *out);
