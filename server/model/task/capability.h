/*
 * Linux capabilities, and which of them a container gets. Pure.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"

/* Return the NULL-terminated list of all capabilities, in the form "CAP_SYS_PTRACE". */
const char *const *capability_all(void);

/* Return the kernel's number of the capability at `index` in that list. */
unsigned capability_number(size_t index);

/* Whether a container definition may use the name: "SYS_PTRACE", "CAP_SYS_PTRACE" or "ALL". */
bool capability_is_known(const char *name);

/* Return whether a container gets a capability. As in Docker, it gets 14 by default and all if
 * privileged, and `add` overrides `drop`. */
bool capability_is_granted(const Ecs__ContainerDefinition *definition, const char *capability);

/* Whether `add` has a capability that root in a user namespace cannot fully use: SYS_ADMIN,
 * SYS_TIME, MKNOD, "ALL". Others, such as NET_ADMIN, work on the container's own namespaces. */
bool capability_needs_host(const Ecs__ContainerDefinition *definition);

/* Whether `add` gives it a capability that is not among Docker's 14. */
bool capability_is_added(const Ecs__ContainerDefinition *definition, const char *capability);

/* Return "SYS_PTRACE" for any spelling of that capability, or NULL for "ALL" and unknown names. */
const char *capability_short_name(const char *name);
