/*
 * Decides which tasks run as plain processes on a worker that runs both kinds (`cais worker
 * --runtime mixed`). Has no side effects.
 *
 * A plain task's definition names no real image, only a bare word such as `none` or `web` that has
 * no registry, tag or digest and is not one of Docker's official images. `busybox` counts as a bare
 * word, because the host has that program. Each container needs a command, and the task must not
 * use container-only features. This keeps definitions for plain-process workers working.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"

/* Return whether a container's `image` is more than a bare word. */
bool task_names_image(const char *image);

/* `has_addresses` means that a process can have its own address on this host (loopback.h). */
bool task_is_plain(const Ecs__RegisterTaskDefinitionRequest *definition, bool has_addresses);
