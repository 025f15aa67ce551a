/*
 * Counts how often managed policies are attached to users, groups and roles, or used as their
 * permissions boundaries. The identities' records hold these references.
 */
#pragma once

#include "server/api/iam/tables.h"

enum policy_use { USE_ATTACHED, USE_BOUNDARY, USE_COUNT };

struct policy_uses {
    struct {
        char **arns; /* One entry per reference, sorted. */
        size_t count;
    } of[USE_COUNT];
};

/* Release `out` with policy_uses_fini(), even on failure. */
int policy_uses_read(struct txn *txn, struct policy_uses *out);
void policy_uses_fini(struct policy_uses *uses);

/* Count the uses of this kind of the policy with this ARN. */
size_t policy_uses_count(const struct policy_uses *uses, const char *arn, enum policy_use use);

/* Return whether the identity uses the policy in this way. */
bool identity_uses(const State__Identity *record, const char *arn, enum policy_use use);

/* Find out whether any identity uses the policy. This is cheaper than counting. */
int policy_is_used(struct txn *txn, const char *arn, bool *out);

static inline void policy_uses_fini_scoped(struct policy_uses *uses)
{
    policy_uses_fini(uses);
}
