/*
 * The parent of a plain process's health check. It is a subreaper, so everything that the check
 * starts stays below it, and is killed when the check exits or on SIGTERM.
 */
#pragma once

#include <sys/types.h>

/* Call in a child of the supervisor. That process becomes the subreaper: it never returns, and
 * exits with the check's status (128 + n for signal n). The call returns the subreaper's pid in a
 * new child, which runs the check. Returns -1 with errno set on failure. */
pid_t check_subreaper_start(void);
