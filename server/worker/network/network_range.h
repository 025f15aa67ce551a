/*
 * Rejects packets to unused addresses in a worker's subnet with "no route to host"; otherwise they
 * would leave the machine by its default route. The reject route has a lower priority than the
 * bridge's.
 *
 * A running worker holds a lock, which is released however the worker exits. While the lock is
 * held, the worker network stays, even without tasks. It also stays for users of the worker's
 * routes in the host network: tasks in host mode, and load balancers.
 */
#pragma once

#include <stdbool.h>

#include "server/worker/network/network_subnet.h"

/* Add the route and acquire the running worker's lock. `net` must be locked. Close *out_fd to
 * release the lock. */
int range_hold(const struct worker_net *net, int *out_fd);

/* Return whether the network that `fd` from range_hold() holds has been removed nevertheless. */
bool range_is_removed(int fd);

/* range_pin() keeps `net` for `user` as long as `path` exists in the worker's directory.
 * range_unpin() ends that, and returns whether it was pinned. */
int range_pin(const struct worker_net *net, const char *user, const char *path);
bool range_unpin(const struct worker_net *net, const char *user);
void range_unpin_all(const struct worker_net *net);

/* Return whether `net` is held by a running worker or pinned by a user. */
bool range_is_held(const struct worker_net *net);

/* Add and remove the reject route. Both are idempotent. */
int range_reject(const struct worker_net *net);
int range_release(const struct worker_net *net);
