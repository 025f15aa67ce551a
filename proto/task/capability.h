/*
 * Linux capabilities, and which of them a container gets. Pure.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"

/* All capabilities, as "CAP_SYS_PTRACE"; ends with NULL. */
const char *const *capability_all(void);

/* Whether a container definition may use the name: "SYS_PTRACE", "CAP_SYS_PTRACE" or "ALL". */
bool capability_is_known(const char *name);

/* Whether a container gets a capability, as in Docker: 14 by default, all if privileged. One that
 * `add` names is given even if `drop` names it, too. */
bool capability_is_given(const Ecs__ContainerDefinition *definition, const char *capability);

/* Whether `add` has a capability that root in a user namespace cannot fully use: SYS_ADMIN,
 * SYS_TIME, MKNOD, "ALL". Others, such as NET_ADMIN, work on the container's own namespaces. */
bool capability_is_of_machine(const Ecs__ContainerDefinition *definition);

/* Whether `add` gives it a capability that is not among Docker's 14. */
bool capability_is_added(const Ecs__ContainerDefinition *definition, const char *capability);

/* "SYS_PTRACE", for each spelling of that; NULL if it is "ALL" or unknown. */
const char *capability_short_name(const char *name);
