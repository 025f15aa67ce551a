/*
 * Chooses the signal that asks a container to stop.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

/* Parse an image's stop signal, such as "SIGQUIT", "3" or "SIGRTMIN+3". Defaults to SIGTERM. */
int stop_signal_parse(const char *text);

/* Whether the process catches, blocks or ignores the signal. */
bool stop_signal_is_handled(pid_t pid, int number);

/* Return whether the signal can affect a container's PID 1. The kernel drops signals that PID 1 of
 * a namespace does not handle, and Docker then waits for the whole stop timeout. False only if that
 * process also has no child that could handle it. */
bool stop_signal_has_effect(pid_t pid, int number);
