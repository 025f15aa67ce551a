/*
 * Service-linked roles, which AWS services use in AWS. Nothing in Cais needs them, but scripts and
 * Terraform create them before the first cluster.
 *
 * Apply reads this list, so adding a service needs a new level (proto/level/level.h).
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"

/* The prefix of their paths, as in "/aws-service-role/ecs.amazonaws.com/". */
#define LINKED_ROLE_PATH "/aws-service-role/"

/* Return the static name of a service's role, such as "AWSServiceRoleForECS", or NULL if Cais has
 * none for it. */
const char *linked_role_of(const char *service);
/* Return the service at `index`, or NULL past the end. */
const char *linked_role_service(size_t index);

bool is_linked_role(const State__Identity *record);
