/*
 * Puts workers' task reports into the log. Reports that arrive together are proposed together,
 * because they update the same services and counts.
 */
#pragma once

#include "server/manager/dispatch/dispatch.h"

/* Add a Report to this turn's list, or answer it immediately if it has nothing new or is too large.
 * Takes ownership of `rpc`. */
int dispatch_report_add(struct dispatch *dispatch, const struct session *session, struct rpc *rpc,
                        struct list *reports);

/* Propose the turn's reports, and remove them from the list. */
void dispatch_report(struct dispatch *dispatch, struct list *reports);
