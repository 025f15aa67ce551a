/*
 * Provides what other nodes need to join through this machine's manager: a token and the join
 * command.
 */
#pragma once

#include <jansson.h>

#include <stdbool.h>

#include "server/net/tls/join_token.h"
#include "server/setup/config_file.h"

/* Create a join token at the manager in `dir`. It lasts an hour and a few joins, because it is
 * pasted into command lines, and is not saved. Return NULL, or an error message that the caller
 * frees. */
char *invitation_token(const char *dir, const char *role, char out[TOKEN_TEXT]);

/* Revoke the tokens in DIR/ROLE.token, and delete those files. `are_due`: the manager has just
 * created its cluster, and may not have written them yet. */
void invitation_withdraw_files(const char *dir, bool are_due);

/* Print the next steps for the manager configured by `file`. */
void invitation_print(const struct config_file *file);

/* Call an operator action on the local manager. Takes ownership of `request`. Return the response,
 * or NULL with an error message in *out_problem; the caller frees either. */
json_t *setup_call_manager(const char *dir, const char *action, json_t *request,
                           char **out_problem);
