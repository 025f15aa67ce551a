/*
 * restic's environment: the repository and its secret, which are never in arguments, and a few of
 * the worker's own variables.
 *
 * A secret is the password, or a JSON object of variables. It may set credentials and options, but
 * no variable that makes restic or its helpers run a program.
 */
#pragma once

#include <stddef.h>

struct environment {
    char **variables; /* NAME=VALUE, NULL-terminated. */
    size_t count;
    size_t secret_count; /* The first variables are from the secret. */
};

/* Call environment_fini() also after a failure. Error messages quote no value. */
char *environment_init(struct environment *environment, const char *repository, const char *secret,
                       const char *temporary_dir);
void environment_fini(struct environment *environment);

/* Copies both strings. */
void environment_add(struct environment *environment, const char *name, const char *value);

/* Return a copy of `text` with the secret's values and the credentials of URLs hidden. The caller
 * frees the result. */
char *environment_hide(const struct environment *environment, const char *text);
