/*
 * What a role allows that a service uses for somebody, and not a caller: ECS fetches a task's
 * secrets as its execution role.
 */
#pragma once

#include "server/api/access.h"
#include "server/api/iam/principal.h"

/* The role of this ARN or name; NULL: none. Outcomes as table_identity(): what a role that nobody
 * has made allows is not judged. One that was deleted is found, and allows nothing. Gives *out. */
int service_role_find(struct txn *txn, const State__Settings *settings, const char *asked,
                      struct principal **out);

/* Why the role may not do all that access says, as a text for users; NULL: it may. Gives. */
char *service_role_refusal(const struct principal *role, struct access *access);
