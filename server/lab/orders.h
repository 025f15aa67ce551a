/*
 * Handles the commands' requests in the lab's daemon.
 *
 * A request is {"verb": NAME, "args": [...], flags...}. The answer is {"ok": true, ...} with
 * "said", lines for the user, or with "status"; or {"ok": false, "error": sentence}.
 *
 * `inject` has a statement of faults/fault.h as its one argument, and may have "seed" and "old";
 * its answer may have "chosen" (faults/ledger.h). `withdraw` ends the faults that begin with its
 * words, or the one that "number" names. `faultLog` is answered with a member of that name
 * (faults/fault_log.h). `admit` has the "count" of daemon_admit_workers().
 */
#pragma once

#include <jansson.h>

struct daemon;
struct control_call;

/* Handle a request and answer the call: at once, or when its errands (faults/errands.h) or `down`
 * are done. Borrows the question. */
void orders_take(struct daemon *daemon, struct control_call *call, const json_t *question);
