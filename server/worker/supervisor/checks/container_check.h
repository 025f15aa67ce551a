/*
 * Runs a container's health checks when health.h says so. Part of container.c.
 */
#pragma once

#include "server/worker/supervisor/container.h"

/* Start or kill a check when due. Returns true if the container's health changed. */
bool container_check_tick(struct container *container, uint64_t now_ms);

/* Call when the check's process, or the OCI runtime that starts it, has exited with `code`. Returns
 * true if the container's health changed. */
bool container_check_exited(struct container *container, int code);
