/*
 * IAM quotas, the same as AWS's. Document sizes exclude whitespace.
 */
#pragma once

#include <stddef.h>

#include "proto/state.pb-c.h"

enum {
    QUOTA_USERS = 5000,
    QUOTA_GROUPS = 300,
    QUOTA_ROLES = 1000,
    QUOTA_FORMER_ROLES = 10000, /* Deleted roles that are remembered. */
    QUOTA_POLICIES = 1500,
    QUOTA_KEYS = 2, /* Per user, like the memberships. */
    QUOTA_MEMBERSHIPS = 10,
    QUOTA_ATTACHED = 10, /* Per user, group or role. */
    QUOTA_VERSIONS = 5,  /* Per managed policy. */
    QUOTA_POLICY_CHARS = 6144,
    QUOTA_TRUST_CHARS = 2048,
    IAM_ARN_CHARS = 2048,
    SESSION_S = 3600, /* A role's default maximum session duration. */
    SESSION_MIN_S = 3600,
    SESSION_MAX_S = 43200,
    IAM_PAGE = 100, /* The default page size. */
    IAM_PAGE_MAX = 1000,
};

/* Return the maximum number of identities of a kind. */
static inline size_t identity_quota(State__IdentityKind kind)
{
    static const size_t quotas[] = {[STATE__IDENTITY_KIND__IDENTITY_USER] = QUOTA_USERS,
                                    [STATE__IDENTITY_KIND__IDENTITY_GROUP] = QUOTA_GROUPS,
                                    [STATE__IDENTITY_KIND__IDENTITY_ROLE] = QUOTA_ROLES};

    return quotas[kind];
}

/* Return the maximum total size, in characters, of one identity's inline policies. */
static inline size_t inline_quota(State__IdentityKind kind)
{
    static const size_t quotas[] = {[STATE__IDENTITY_KIND__IDENTITY_USER] = 2048,
                                    [STATE__IDENTITY_KIND__IDENTITY_GROUP] = 5120,
                                    [STATE__IDENTITY_KIND__IDENTITY_ROLE] = 10240};

    return quotas[kind];
}
