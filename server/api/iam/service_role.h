/*
 * Checks the permissions of a role that a service, rather than a caller, uses on someone's behalf.
 * For example, ECS fetches a task's secrets as its execution role.
 */
#pragma once

#include "server/api/access.h"
#include "server/api/iam/principal.h"

/* Find the role with this ARN or name, which may be NULL. Returns the same outcomes as
 * table_get(). A role that was never created is absent, and is not enforced. A deleted role is
 * found, and allows nothing. The caller frees *out. */
int service_role_find(struct txn *txn, const State__Settings *settings, const char *requested,
                      struct principal **out);

/* Check that the role allows everything in `access`. Return NULL, or an error message for users
 * that the caller frees. */
char *service_role_refusal(const struct principal *role, struct access *access);
/* The same without a role. Only a Deny in a resource's policy refuses, which sees the account. */
char *service_without_role_refusal(struct access *access);
