/*
 * What the tables say about the vault (docs/dev/rds.md#the-vault): who may use it, and which of its
 * folders are needed. Both functions read this manager's own tables, on any thread.
 */
#pragma once

#include <stdbool.h>

#include "storage/env/env.h"

#define VAULT_LOGIN_SCHEME "Basic "

/* Return whether this Authorization header, of that scheme, has the login of a current order. */
bool vault_admits(struct env *env, const char *authorization);

/* Get the prefix of the folders that are in use. *out stays NULL if none is. The caller frees it.
 */
int vault_used_prefix(struct env *env, char **out);
