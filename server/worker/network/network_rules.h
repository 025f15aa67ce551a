/*
 * Renders the packet filter rules for a worker's bridge, as one nftables table.
 *
 * The rules are computed from the networks of all tasks and replaced in one transaction, so they
 * are never half applied:
 *
 *   * A published port is forwarded to its task, from this machine and from outside, and only at
 *     the worker's address, even if that is a loopback address.
 *   * Tasks reach each other, and everything that the machine can reach. They appear with the
 *     machine's address, but with their own to tasks of other workers on this machine. awsvpc
 *     tasks also keep their address towards other machines' workers and tasks
 *     (routes/route_rules.h).
 *   * A public address is forwarded to its task, and is the task's source address
 *     (public/public.h).
 *   * Other connections to tasks are rejected, unless the task has its own address (awsvpc).
 *   * Tasks cannot reach the machine itself, except its DNS server and its load balancers:
 *     managers, workers and the API trust local callers more than a task should be trusted. Nor
 *     can they reach the managers' API elsewhere, or cloud instance metadata at 169.254.169.254.
 *     A task with HOST_GATEWAY reaches the machine at the gateway's address, but not that API.
 *   * An unprivileged task cannot call NFS servers from a privileged port.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/supervise.pb-c.h"
#include "server/base/bytes.h"
#include "server/worker/network/network_subnet.h"
#include "server/worker/network/nft.h"

/* Matches a call that an NFS server would attribute to the machine's root: masquerading keeps a
 * source port below 1024, and any container may bind one. */
#define RULES_NFS_AS_ROOT                                                                          \
    "ct direction original meta l4proto { tcp, udp } th sport < 1024 th dport 2049"

/* Append the nft commands that create the worker's table (replacing an old one), that empty its
 * sets, and that fill the sets from the networks. */
void rules_write_table(const struct worker_net *net, struct buffer *out);
void rules_write_flush(const struct worker_net *net, struct buffer *out);
void rules_write_sets(const struct worker_net *net, Supervise__Network *const *networks,
                      size_t count, struct buffer *out);

/* Append the addresses that tasks must not reach. Goes after the sets. */
void rules_write_blocked(const struct worker_net *net, const Supervise__Apis *apis,
                         struct buffer *out);

/* Append the host ports that tasks may reach (network_listeners.h). Goes after the sets. */
void rules_write_listeners(const struct worker_net *net, const char *list, struct buffer *out);

/* Append the forwarding of a task's public address, or of the worker's ports that it has borrowed.
 * Goes after the sets. */
void rules_write_public(const struct worker_net *net, const Supervise__Public *public,
                        const char *task_address, struct buffer *out);

/* Append the rule by which a host program that listens on a port gets external traffic, even if the
 * port is lent to a task. Goes after the table. A kernel without nft_socket refuses it. */
void rules_write_precedence(const struct worker_net *net, struct buffer *out);

/* Append the destination for port 53 of the bridge's address. Goes after the sets. */
void rules_write_dns_server(const struct worker_net *net, const char *server, struct buffer *out);

/* Append the rules inside a container's namespace: port 80 is redirected to the metadata endpoint
 * and port 4510 to the API. With a short loopback (network_namespace.h), nothing outside can send
 * to its loopback addresses. */
void rules_write_netns(bool short_loopback, struct buffer *out);

/* Append the redirection of port 53 of the gateway and of 127.0.0.11 to the worker's DNS server
 * (name_port.h). Goes
 * after rules_write_netns(). */
void rules_write_netns_dns(uint32_t gateway, struct buffer *out);

/* Append the command that removes the worker's table, if it exists. */
void rules_write_removal(const struct worker_net *net, struct buffer *out);
