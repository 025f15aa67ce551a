/*
 * Typed reads of users, groups, roles and managed policies. The conventions are in state/tables.h.
 *
 * Name lookups ignore case. AWS-managed policies are not in any table (server/policy).
 */
#pragma once

#include "server/api/render.h"

RECORD(Identity, identity);
RECORD(ManagedPolicy, managed_policy);

int table_identity(struct txn *txn, State__IdentityKind kind, const char *name,
                   State__Identity **out);
/* Find a user, group or role by its ARN, including the path. Return TABLE_ABSENT for any other
 * string and for NULL. */
int table_identity_by_arn(struct txn *txn, const char *arn, State__Identity **out);
/* Walk the identities of a kind after `after_name` ("" for all), ordered by lowercased name. */
int table_identities(struct txn *txn, State__IdentityKind kind, const char *after_name,
                     int (*each)(void *context, const State__Identity *record), void *context);
int table_identity_count(struct txn *txn, State__IdentityKind kind, size_t *out);

int table_managed_policy(struct txn *txn, const char *name, State__ManagedPolicy **out);
/* Like table_identity_by_arn(). */
int table_managed_policy_by_arn(struct txn *txn, const char *arn, State__ManagedPolicy **out);
/* Like table_identities(). */
int table_managed_policies(struct txn *txn, const char *after_name,
                           int (*each)(void *context, const State__ManagedPolicy *record),
                           void *context);
int table_managed_policy_count(struct txn *txn, size_t *out);
