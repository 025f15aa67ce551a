/*
 * The supervisor's support for a container's log driver, beyond the log files: the connection to
 * the task's log router, and notes in the container's log about lines that were not delivered. Part
 * of container.h.
 */
#pragma once

#include <poll.h>

#include "server/worker/supervisor/container.h"

/* Call once, when the container's logs are open. */
void container_driver_open(struct container *container);

/* Send queued lines, and note how many were dropped. Call after the container's logs were read. */
void container_driver_run(struct container *container);

/* Return the descriptor and the time (0: none) that the next run waits for. */
struct pollfd container_driver_poll(const struct container *container);
uint64_t container_driver_due_ms(const struct container *container, uint64_t now_ms);

/* Flush any unterminated line. Call when the main process has exited. */
void container_driver_flush(struct container *container);

/* Return whether the router has not yet read all of the container's lines. */
bool container_driver_is_behind(const struct container *container);

/* Note how many lines the router never got. Call when the task has stopped. */
void container_driver_end(struct container *container);
