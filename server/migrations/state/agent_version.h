/*
 * What a worker's agent supports, by the version that it registered with (state.Worker.version).
 * Old agents can no longer register, but apply still meets them in old logs.
 */
#pragma once

#include <stdbool.h>

/* Return whether `version` starts with a MAJOR.MINOR that is lower than that of `release`. */
bool version_is_before(const char *version, const char *release);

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

/* The first release whose worker leaves when it is removed. */
#define AGENT_LEAVING_RELEASE "0.5.0"

/* The first release whose worker allows containers nothing of its machine by default. */
#define AGENT_CONFINING_RELEASE "0.5.0"

/* Return whether the agent sets up a tunnel to a neighbour before it is used. */
bool agent_tries_tunnels(const char *version);
