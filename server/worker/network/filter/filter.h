/*
 * Keeps the kernel's packet filter in sync with the network map and a worker's tasks
 * (filter_rules.h). The agent updates it when the map changes, and so does every process that
 * creates or removes a task's network, even while no agent is running.
 *
 *   DIR/filter/      locked during a change. A worker without this directory does not filter
 *     worker           its id, and the groups that it was started with
 *     node             exists while it may have load balancer listeners (filter_listeners.h)
 *     hosts/ID         the ports of a task in host mode
 *     applied          the kernel's rules. If absent, there are none; if empty, they are unknown
 *   DIR/unfiltered   exists if the worker may serve without a filter
 *
 * A process that also locks the worker network must lock that first. All calls may block.
 */
#pragma once

#include <stdbool.h>

#include "proto/network.pb-c.h"
#include "proto/supervise.pb-c.h"
#include "server/base/bytes.h"
#include "server/worker/network/network_record.h"

enum filter_outcome {
    FILTER_REFUSED = 1, /* *out_problem is the reason. */
};

enum {
    FILTER_WAIT_MS = 10000, /* Timeout for a map that has a task's subnet and groups. */
};

/* Return NULL if this process can filter, or else the reason and a fix, which the caller frees.
 * Queries the kernel. */
char *filter_impaired(void);

/* ---- for the agent */

/* Enable filtering for the worker. Copies `worker`, of which only the id and groups are used. */
int filter_enable(const char *dir, const Network__Peer *worker, bool serves_balancers);

/* Record that the worker cannot filter, so that its tasks do not try. Rules that are already in
 * force are still maintained. */
int filter_disable(const char *dir);

bool filter_is_on(const char *dir);

/* Record whether the worker may serve without a filter (its setting require-filter). */
int filter_set_waived(const char *dir, bool is_waived);
bool filter_is_waived(const char *dir);

/* Apply the differences. A NULL `map` means the saved one. With `verifies`, also restore what other
 * programs have removed. On FILTER_REFUSED the caller frees *out_problem. */
int filter_update(const char *dir, const Network__Map *map, bool verifies, char **out_problem);

/* Stop filtering the worker's listeners, which have closed. */
int filter_end_listeners(const char *dir, char **out_problem);

/* Remove the tables of a worker whose directory is gone. `dir` must be a resolved path. */
void filter_remove(const char *dir);

/* ---- for a task */

/* Refuse if the worker does not filter, unless that is waived. On FILTER_REFUSED the caller frees
 * *out_problem. */
int filter_require(const char *dir, char **out_problem);

/* Wait until the saved map has everything that a new task's rules need. `attachment` may be NULL.
 * On FILTER_REFUSED the caller frees *out_problem. */
int filter_await(const char *dir, const Network__Attachment *attachment, unsigned timeout_ms,
                 char **out_problem);

/* Fill in the bridge port of each container that has an interface but no port yet. */
int filter_find_ports(Supervise__Network *network);

/* Start and stop filtering the ports of a task in host mode. Both do nothing for other tasks. */
int filter_add_host(const char *dir, const Supervise__Network *network, char **out_problem);
int filter_remove_host(const char *dir, const char *task_id, char **out_problem);

/* ---- a change, for callers that run nft anyway */

struct filter_change;

/* Lock the filter and compute its desired rules. `net` must be locked, and `records` must be all of
 * its records. The caller closes *out, which is NULL if the worker does not filter; the functions
 * below accept that. */
int filter_change_open(const struct worker_net *net, const struct records *records,
                       struct filter_change **out);

/* Append the nft commands for the differences or, with `replaces` (after nft has refused those),
 * the commands that replace everything. */
void filter_change_write(const struct filter_change *change, bool replaces, struct buffer *out);

/* Record that nft has executed the commands. */
void filter_change_done(struct filter_change *change);

void filter_change_close(struct filter_change *change);
SCOPED(struct filter_change *, filter_change_close);
