/*
 * What a worker's agent supports, by the version that it registered with (state.Worker.version).
 * Agents may be older than the cluster's level, and ignore the fields that they do not know.
 */
#pragma once

#include <stdbool.h>

/* The first release whose agent supports members, leases and volume jobs. For messages. */
#define AGENT_STATEFUL_RELEASE "0.3.0"

/* Return whether the agent supports members, leases and volume jobs. False for NULL, and for a
 * string that does not start with MAJOR.MINOR. */
bool agent_is_stateful(const char *version);

/* The same for writing and restoring the archives of volumes. */
#define AGENT_ARCHIVE_RELEASE "0.4.0"
bool agent_archives(const char *version);

/* The same for shared volumes in the file system pool. */
#define AGENT_POOL_RELEASE "0.4.0"
bool agent_pools_volumes(const char *version);
