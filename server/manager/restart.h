/*
 * Restarts this program in place with exec, keeping only the pid, arguments and environment. This
 * is for a process whose memory can no longer be trusted and that may have no supervisor.
 *
 * All other threads end and all files are closed, so storage, ports and locks are released as if
 * the process had exited.
 */
#pragma once

/* Look up what restart_now() needs. Call once per process. Returns 0 or -errno. */
int restart_prepare(void);

/* Async-signal-safe. Returns only if restart_prepare() was not called or exec fails. */
void restart_now(void);
