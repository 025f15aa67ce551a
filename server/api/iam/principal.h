/*
 * A user or role with the parsed policies that apply to it. Calls are authorized against this.
 *
 * It is valid as long as table_identity_version() is unchanged. It is immutable, so any number of
 * threads may use it.
 */
#pragma once

#include <stdatomic.h>

#include "server/api/iam/tables.h"
#include "server/policy/policy.h"

struct principal {
    atomic_uint ref_count;
    State__Identity *record;
    char *arn; /* The ARN of the user or role. */
    uint64_t version;
    struct policy_named *policies; /* Inline, attached and group policies. */
    size_t policy_count;
    struct policy_named boundary; /* .policy is NULL if there is no boundary. */
    char **keys;                  /* The condition keys that these policies use. */
    size_t key_count;
    /* Describes a policy that this version cannot parse although another version accepted it, or is
     * NULL. If set, nothing may be allowed, because that policy might deny it. */
    char *unparsed;
};

/* Load a principal. Returns the same outcomes as table_get(). The caller frees *out. */
int principal_read(struct txn *txn, const State__Settings *settings, State__IdentityKind kind,
                   const char *name, struct principal **out);
/* Add a reference, which must also be freed, and return `principal`. */
struct principal *principal_ref(struct principal *principal);
/* Drop a reference, and free the principal with the last one. Accepts NULL. */
void principal_free(struct principal *principal);

/* Get the default version's document of an AWS-managed or customer-managed policy. *out is NULL if
 * no policy has this ARN. The caller frees *out. */
int managed_policy_document(struct txn *txn, const char *arn, char **out);

SCOPED(struct principal *, principal_free);
