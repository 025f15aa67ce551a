/*
 * Checks the permissions of a role that a service, rather than a caller, uses on someone's behalf.
 * For example, ECS fetches a task's secrets as its execution role.
 */
#pragma once

#include "server/api/access.h"
#include "server/api/ecs/task/task_role.h"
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
    const char *role;       /* An ARN or name; may be NULL. */
    use_collector *collect; /* NULL if only the trust policy matters. */
    const void *subject;
    const char *service;    /* The principal that assumes the role. */
    const char *source_arn; /* For aws:SourceArn. NULL stands for ECS, which names no resource. */
};

/* The setting that lists the roles which an upgrade has exempted from checks of level 5. */
#define UNCHECKED_ROLES_SETTING "unchecked-roles"

/* Set *out to whether that setting names the role, or is "*". */
int service_role_is_unchecked(struct txn *txn, const struct principal *role, bool *out);

/* Return whether the role's trust policy allows the use. A deleted role has none to refuse it. */
bool service_role_trusts(const State__Settings *settings, const struct principal *role,
                         struct role_use use);

/* Evaluate the use with the role's trust policy, if the cluster enforces that, and with its other
 * policies. *out_error must be NULL, and is set as by service_role_refusal(). `now_ms` may be 0. */
int service_role_check(struct txn *txn, const State__Settings *settings, uint64_t now_ms,
                       const struct principal *role, struct role_use use, char **out_error);

/* The same for `use.role`. Returns TABLE_ABSENT if that was never created. */
int service_role_evaluate(struct txn *txn, const State__Settings *settings, uint64_t now_ms,
                          struct role_use use, char **out_error);

struct apply;

/* Refuse the command, as ECS does, if the role exists and does not allow the use. */
int service_role_require(struct apply *a, struct role_use use);

/* A role that does not exist limits nothing, so require the use of the caller who names it. */
int access_without_role(struct access *access, struct role_use use);

/* ECS's advice when its role lacks a permission. Terraform retries on it, in case the role's
 * policies are still being attached. */
#define VERIFY_SERVICE_ROLE                                                                        \
    "Please verify that the ECS service role being passed has the proper permissions."
