/*
 * Handles fatal signals by logging one line that says what killed the manager and what to do.
 *
 * The state is memory-mapped, so an unreadable page causes SIGBUS instead of an error code, and a
 * corrupt page can make LMDB crash with SIGSEGV or abort with SIGABRT. After the line is logged,
 * the signal terminates the process as usual. The line has no timestamp, because few functions are
 * async-signal-safe.
 *
 * Before that, the signalled thread runs its crash hook, if it has set one. The hook can record
 * what the thread was doing, or leave with siglongjmp(), in which case the process survives.
 */
#pragma once

#include <signal.h>

/* Install the handlers. Their log line contains `dir`, which is copied, and the name given to
 * log_setup(). May be called again with another directory. */
void crash_handler_prepare(const char *dir);

/* Runs in the signal handler, on the thread's alternate stack if it has one, with no signal
 * blocked. If it returns, the process terminates. */
typedef void crash_hook(int signal, const siginfo_t *info);

/* Set this thread's crash hook, or clear it with NULL. Returns the previous hook. */
crash_hook *crash_handler_set_hook(crash_hook *hook);
