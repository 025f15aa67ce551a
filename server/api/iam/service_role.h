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

/* The needs that a role is checked for. All members are borrowed. */
struct role_use {
    const char *role; /* An ARN or name; may be NULL. */
    use_collector *collect;
    const void *subject;
};

/* Evaluate the use with the role's policies. Returns TABLE_ABSENT if the role was never created.
 * Otherwise *out_error is set as by service_role_refusal(). `now_ms` may be 0. */
int service_role_evaluate(struct txn *txn, const State__Settings *settings, uint64_t now_ms,
                          struct role_use use, char **out_error);

/* A role that does not exist limits nothing, so require the use of the caller who names it. */
int access_without_role(struct access *access, struct role_use use);

/* ECS's advice when its role lacks a permission. Terraform retries on it, in case the role's
 * policies are still being attached. */
#define VERIFY_SERVICE_ROLE                                                                        \
    "Please verify that the ECS service role being passed has the proper permissions."
