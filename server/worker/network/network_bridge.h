/*
 * A worker's bridge and the interfaces on it. The CNI plugin `host-local` (Debian package
 * containernetworking-plugins) assigns their addresses, and network_veth.h connects them.
 *
 * Namespaces may join and leave concurrently. Their task must have a directory in the worker
 * network's directory; the plugin inherits `held_fd`, the lock on the task's directory (program.h).
 * A lease is the name that an address is assigned to, and must be unique.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/worker/network/network_subnet.h"

enum network_bridge_outcome {
    BRIDGE_REFUSED = 1,
};

#define PLUGINS        "/usr/lib/cni"
#define ADDRESS_PLUGIN PLUGINS "/host-local"

/* Give the namespace an interface on the bridge, with an address and a default route. Creates the
 * bridge if necessary. The caller frees *out, or *out_problem on BRIDGE_REFUSED. */
int bridge_join(const struct worker_net *net, const char *lease, const char *netns_path,
                int held_fd, State__NetworkInterface **out, char **out_problem);

/* Delete the host's neighbour entries for the interface's addresses, left from when nothing had
 * them. Packets queued for such a neighbour have not passed the task's rules, and are dropped. The
 * next packet starts a new resolution, instead of failing with the old one. Call once the task's
 * rules are in force. */
int bridge_flush_neighbours(const struct worker_net *net, const State__NetworkInterface *interface);

/* Release the lease's address, if any. Call when nothing uses it any more; the interface disappears
 * with the namespace. */
int bridge_leave(const struct worker_net *net, const char *lease, int held_fd, char **out_problem);

/* Remove the bridge, if it exists, and what is left of its tasks' interfaces. `net` must be locked
 * and have no tasks. */
int bridge_remove(const struct worker_net *net);
