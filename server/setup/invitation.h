/*
 * Provides what other nodes need to join through this machine's manager: a token and the join
 * command.
 */
#pragma once

#include <stdbool.h>

#include "server/net/tls/join_token.h"
#include "server/setup/config_file.h"

/* Get a join token from the manager in `dir`. Reuses DIR/ROLE.token if it is valid for at least
 * another hour; otherwise creates a token and saves it there. Return NULL, or an error message that
 * the caller frees. */
char *invitation_token(const char *dir, const char *role, char out[TOKEN_TEXT]);

/* Print the next steps for the manager configured by `file`. */
void invitation_print(const struct config_file *file);
