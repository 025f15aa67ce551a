/*
 * Waits until a task behind a virtual address listens, if no health check shows when it is ready
 * (docs/reference/virtual-addresses.md). Reads the kernel's list of sockets, so the task sees no
 * connections.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"

struct listen_wait;

/* Return NULL if there is nothing to wait for. Borrows `spec` until listen_wait_close(). */
struct listen_wait *listen_wait_open(const Supervise__Spec *spec,
                                     const Supervise__Network *network);
void listen_wait_close(struct listen_wait *wait); /* Accepts NULL. */

/* Return whether the task listens or the wait has timed out. If not, lower *next_ms to the time of
 * the next check. The timeout starts with the first call. */
bool listen_wait_is_over(struct listen_wait *wait, uint64_t now_ms, uint64_t *next_ms);
