/*
 * Handles orders, the requests that lab commands send to the daemon.
 *
 * A request is {"verb": NAME, "args": [...], flags...}. The response is {"ok": true, ...} with
 * either "said" (lines for the user) or "status", or else {"ok": false, "error": message}.
 *
 * `inject` takes a statement (faults/fault.h) as its only argument, and may have "seed" and "old";
 * its response may have "chosen" (faults/active_faults.h). `withdraw` ends the faults that start
 * with its argument, or the one given by "number". The response to `faultLog` has a member of that
 * name (faults/fault_log.h). `admit` has the "count" for daemon_admit_workers().
 */
#pragma once

#include <jansson.h>

struct daemon;
struct control_call;

/* Handle a request and respond to the call, either immediately or when its background jobs
 * (faults/fault_jobs.h) or `down` have finished. Borrows `request`. */
void orders_handle(struct daemon *daemon, struct control_call *call, const json_t *request);
