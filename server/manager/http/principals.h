/*
 * A cache of the users and roles that called recently, with their parsed policies. Shared by all
 * API threads.
 *
 * The user of an entry must check whether it is still current (principal.h), and otherwise read it
 * again and replace it.
 */
#pragma once

#include "server/api/iam/principal.h"

struct principals;

struct principals *principals_new(void);
void principals_free(struct principals *principals); /* Accepts NULL. */

/* Return the cached principal with this name (case-insensitive), or NULL. The caller frees the
 * result. */
struct principal *principals_find(struct principals *principals, State__IdentityKind kind,
                                  const char *name);

/* Cache `principal` for the next call. The caller must still free its own reference. */
void principals_put(struct principals *principals, struct principal *principal);
