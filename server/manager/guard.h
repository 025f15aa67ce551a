/*
 * Runs work for one client, so that a mistake of this program costs that client's answer, and not
 * the process.
 *
 * What reads, checks and prints for a client runs in guard_run(). If a must() in it fails, or it
 * gets SIGSEGV, SIGBUS, SIGFPE, SIGILL or SIGABRT, it is left where it stands, by a long jump. One
 * line is logged (answer.failed), and the caller answers that the request failed. Signals are
 * handled on a stack of their own (crash_handler.h), so a stack overflow is survived as well.
 *
 * What the abandoned work held:
 * - Memory is lost. When the process has grown by 512 MiB since the first loss, or after 10,000 of
 *   them, guard_is_worn(): the manager hands on leadership and ends, to be started anew
 *   (retire.h).
 * - A read transaction is ended, if guard_read() began it: its reader's slot would keep LMDB from
 *   using pages again. Its cursors are memory.
 * - A lock would stay locked. So guarded work takes none but within guard_read() and
 *   guard_read_end(); a signal in there, or in the allocator, ends the process. Nor does guarded
 *   work suspend connections or queue answers: its caller does.
 *
 * The process ends as ever when libc finds memory damaged, when somebody sent the signal, and when
 * the disk does not give a page of the state: other managers have it. On the core's thread, whose
 * memory holds what was applied, GUARD_CORE survives only faults that damaged memory does not
 * cause: a must(), a null pointer, a stack overflow.
 *
 * Guarded are all that the API does with a request between libmicrohttpd and the core, and answers
 * by DNS. Not guarded, since they hold locks or what outlives them, are /metrics, backups, calls of
 * workers, operators' questions about tasks, and the core's turn. A loop without end is not left:
 * it costs its thread, one of ENTRANCE_LANES, with the clients that share it. Renderers look at a
 * bounded number of records (listing_goes_on).
 */
#pragma once

#include <stdbool.h>

#include "storage/env/env.h"

enum guard_place { GUARD_THREAD, GUARD_CORE };

/* Call work(context). False: it was left, and whatever it had made or changed must be forgotten,
 * not freed. `what` names it in the log. Calls do not nest. */
bool guard_run(enum guard_place place, const char *what, void (*work)(void *context),
               void *context);

/* read_stale() and txn_abort() for work that may be guarded; one transaction at a time. NULL is
 * fine.
 */
int guard_read(struct env *env, struct txn **out);
void guard_read_end(struct txn *txn);

/* Was too much memory lost? From any thread. */
bool guard_is_worn(void);

SCOPED(struct txn *, guard_read_end);
