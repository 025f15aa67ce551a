/*
 * Computes what `cais setup` will do, from its request and the machine's state, before anything is
 * changed. Harmful requests are refused here: a different value for a setting that is already in
 * the file, and a token for a different cluster than the one the directory belongs to.
 */
#pragma once

#include <stdbool.h>

#include "server/setup/config_file.h"
#include "server/setup/request.h"

/* File in a worker's directory with the digest of its cluster's authority, in the form that tokens
 * carry. The certificate itself is in the worker's database, which only the worker can read. */
#define SETUP_AUTHORITY_FILE "authority"

struct setup_plan {
    char *old_text;           /* Current content of the settings file; NULL if it does not exist. */
    char *old_dir;            /* The `dir` setting in `old_text`, or NULL. */
    char *final_text;         /* Content of the settings file once the node has joined. */
    struct config_file *file; /* `final_text` plus the temporary settings needed to join. */
    const char *dir;
    char token[TOKEN_TEXT]; /* To be written to request->token_file; "" if no token is needed. */
    bool is_new;            /* The directory holds no node yet. */
    bool is_changed;        /* A running node must be restarted. */
};

/* Return NULL, or an error message that the caller frees. Call setup_plan_fini() even on
 * failure. */
char *setup_plan_init(struct setup_plan *plan, const struct setup_request *request);
void setup_plan_fini(struct setup_plan *plan);

/* Return whether `dir` holds a manager that a cluster has certified. */
bool setup_holds_manager(const char *dir);
