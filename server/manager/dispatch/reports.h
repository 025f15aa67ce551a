/*
 * Puts workers' task reports into the log. Reports that arrive together are proposed together,
 * because they update the same services and counts.
 */
#pragma once

#include "server/manager/consensus/core/core_internal.h"

/* Add a Report to this turn's list, or answer it immediately if it has nothing new or is too large.
 * Takes ownership of `rpc`. */
int dispatch_report_add(struct core *core, const struct session *session, struct rpc *rpc,
                        struct list *reports);

/* Propose the turn's reports, and remove them from the list. */
void dispatch_report(struct core *core, struct list *reports);
