/*
 * Stop reasons that say nothing about the task: its machine went down, or was cut off. Such a stop
 * is not a failure, so it neither delays new tasks nor counts against a deployment or a service.
 *
 * Apply compares these texts and released workers send them, so they must not be reworded.
 */
#pragma once

#include <stdbool.h>

#include "server/base/text.h"

#define REBOOTED_REASON          "The worker's machine was restarted"
#define SHUTDOWN_REASON          "The worker's machine is shutting down"
#define LEASE_EXPIRED_PREFIX     "Lease expired: "
/* Without a new boot, as after a lab's power cut, or the restart of a worker's own container. It
 * starts with the reason that 0.3.0 gave. */
#define KILLED_WITH_AGENT_REASON "The task's supervisor was killed while the worker was down"

/* Part of a lost worker's reason, if its machine has stopped answering. */
#define LOSS_UNREACHABLE "no manager has reached its machine"

/* `text` starts with a task's stop reason. */
static inline bool is_interruption(const char *text)
{
    return text_starts_with(text, REBOOTED_REASON) || text_starts_with(text, SHUTDOWN_REASON) ||
           text_starts_with(text, LEASE_EXPIRED_PREFIX) ||
           text_starts_with(text, KILLED_WITH_AGENT_REASON);
}
