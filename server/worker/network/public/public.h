/*
 * Public addresses (assignPublicIp). An awsvpc task gets an address from the worker's pool
 * (public_pool.h) or, failing that, ports on the worker's own address (public_ports.h). The NAT
 * rules are derived from the records (network_rules.h). Security groups decide who may connect.
 *
 * These functions may block, like those in network.h.
 */
#pragma once

#include "server/worker/network/map/map_watch.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_record.h"

/* Return whether the task requests a public address and its subnet has a route to an internet
 * gateway. `attachment` may be NULL. */
bool public_is_needed(const char *dir, const Network__Attachment *attachment);

/* Choose and record the public address of a task that requests one. The task's directory must exist
 * in `net`, which must be locked. If no address is available, the record's notice says why. */
int public_choose(const struct worker_net *net, const struct network_request *request,
                  const struct records *others, const Supervise__Network *network);

/* Reclaim a task's fixed ports on the worker from the tasks that borrowed them. `net` must be
 * locked. On RECORDS_REFUSED the caller frees *out_problem. */
int public_reclaim_ports(const struct worker_net *net, const struct network_request *request,
                         const Supervise__Network *network, char **out_problem);

/* Copy the chosen public address into the task's interface. */
int public_fill_interface(const struct worker_net *net, const char *task_id,
                          State__NetworkInterface *interface);

/* Start attracting the address's traffic to the task. Call after its rules are installed. */
int public_open(const struct worker_net *net, const char *task_id);

/* Release the address and delete its conntrack flows. Call after the task's rules are removed.
 * Works from any state. */
int public_close(const struct worker_net *net, const char *task_id);

/* Return a reconciler that checks every MAP_CHECK_MS for programs that need lent ports, and
 * restores the kernel state of pool addresses that is lost when an interface goes down. Copies
 * `dir`. */
struct map_reconciler public_reconciler(const char *dir);
