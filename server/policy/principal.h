/*
 * Whom a statement is about: its Principal or NotPrincipal.
 */
#pragma once

#include "server/policy/reading.h"

struct principal;

struct principals {
    const struct principal *items;
    size_t count;
    bool is_except; /* NotPrincipal */
};

/* How a resource's policy speaks of the one who asks. What allows a session's role is limited by
 * boundary and session policies. What allows an account leaves it to the account's own policies.
 */
enum consent {
    CONSENT_NONE,
    CONSENT_ACCOUNT,
    CONSENT_ROLE,
    CONSENT_DIRECT,
};

/* Parse the element of this name. Returns false if it was refused. */
bool principals_parse(struct reading *reading, const char *name, json_t *json,
                      struct principals *out);

/* The first unique id that stands for a deleted user or role, or NULL. Borrowed. */
const char *principals_deleted(const struct principals *principals);

/* How a statement is about the principal; CONSENT_NONE: not at all. */
enum consent principals_name(const struct principals *principals,
                             const struct policy_principal *principal);
