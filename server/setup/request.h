/*
 * The command line of `cais setup`: which node to set up, and its settings.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/net/tls/join_token.h"

struct setup_setting {
    const char *name; /* A static string. */
    char *value;
};

struct setup_request {
    const char *program; /* Program name, for messages. */
    enum token_role role;
    const char *role_name;
    const char *instance; /* Instance name of an additional worker, or NULL. */
    char *id;   /* "manager", "worker" or "worker-INSTANCE"; the base name of the node's files. */
    char *file; /* Path of the settings file. */
    char *token_file; /* Path of the file that holds the token while the node joins. */

    const char *join; /* Managers only; a worker's --join becomes its `managers` setting. */
    const char *restore, *recovery_key; /* Managers only, or NULL. */
    char token[TOKEN_TEXT];             /* A token that matches `role`, or "". */
    bool force, plain, no_balancer, json;
    int64_t wait_s; /* 0 if not given. */

    struct setup_setting *settings; /* Only repeatable settings appear more than once. */
    size_t setting_count;
    char **arguments; /* Owns the strings that the other fields borrow. */
};

/* Parse the arguments of `cais setup ROLE` and of `cais setup stop`. On error, print a message and
 * exit with EXIT_USAGE. */
void setup_request_parse(enum token_role role, int argc, char **argv, struct setup_request *out);
void setup_request_parse_stop(int argc, char **argv, struct setup_request *out);
void setup_request_fini(struct setup_request *request);
