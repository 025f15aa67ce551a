/*
 * Lists and deletes conntrack entries, so that flows follow changed port mappings. The kernel
 * applies port mappings (NAT) only to the first packet of a flow, and a UDP flow lasts as long as
 * packets keep coming. So when a mapping changes, its flows must be deleted.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/base/bytes.h"

enum network_flows_outcome {
    FLOWS_REFUSED = 1,
};

#define FLOWS_PROGRAM "/usr/sbin/conntrack"

/* Delete older UDP flows to the network's ports, which now belong to its task. Does nothing without
 * UDP ports. On FLOWS_REFUSED the caller frees *out_problem. */
int flows_delete_on_publish(const Supervise__Network *network, char **out_problem);

/* Like flows_delete_on_publish(), for one binding. */
int flows_delete_binding(const State__Binding *binding, char **out_problem);

/* flows_delete_to() deletes the flows of all protocols to a public address that are forwarded to
 * `task_address`, or all of them if that is NULL. flows_delete_from() deletes the flows that tasks
 * have opened from that address. */
int flows_delete_to(const char *address, const char *task_address, char **out_problem);
int flows_delete_from(const char *address, char **out_problem);

/* Delete UDP flows to ports that are no longer forwarded to this task. */
int flows_delete_on_unpublish(const Supervise__Network *network, char **out_problem);

/* Append the TCP and UDP flows to this port, as `conntrack -L` prints them. */
int flows_list_to_port(uint32_t port, struct buffer *out, char **out_problem);
