/*
 * The tables of users, groups and roles, keyed by kind and name, and of managed policies, keyed by
 * name. Names in keys are in lower case. AWS-managed policies are not in any table (server/policy).
 */
#pragma once

#include "server/api/kit/table.h"
#include "server/api/render.h"

RECORD(Identity, identity);
RECORD(ManagedPolicy, managed_policy);

extern const struct record_table identity_table, managed_policy_table;

/* These accept any name, like key_text(). */
struct key identity_key(State__IdentityKind kind, const char *name);
struct key managed_policy_key(const char *name);

/* Find a user, group or role by its ARN, including the path. Return TABLE_ABSENT for any other
 * string and for NULL. */
int table_identity_by_arn(struct txn *txn, const char *arn, State__Identity **out);
/* Like table_identity_by_arn(). */
int table_managed_policy_by_arn(struct txn *txn, const char *arn, State__ManagedPolicy **out);

/* Scan the identities of a kind after `after_name` ("" for all). */
struct scan scan_identities(struct txn *txn, State__IdentityKind kind, const char *after_name);

bool identity_is_member(const State__Identity *user, const char *group);

/* Deleted roles are last in the table, so a scan of all users, groups and roles ends at the first
 * of them. */
static inline bool is_former_role(const State__Identity *record)
{
    return record->kind == STATE__IDENTITY_KIND__IDENTITY_FORMER_ROLE;
}
