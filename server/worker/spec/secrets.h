/*
 * Reads the secrets and environment files that task definitions refer to by name. The managers
 * store secrets. The operator of this host can also provide secrets, which take precedence, and
 * files in these directories:
 *
 *   --secrets DIR             `secrets` and `repositoryCredentials`:
 *     DIR/NAME                  from valueFrom, parsed by server/model/task/secret.h; its STAGE and
 *                               VERSION are ignored
 *   --environment-files DIR   `environmentFiles`, and FireLens's configuration files:
 *     DIR/BUCKET/KEY            arn:aws:s3:::BUCKET/KEY
 *
 * Environment files may also be in an object store behind the managers; runtime/held_starts.h
 * fetches those before they are read here.
 *
 * Names cannot escape these directories. Each function returns NULL, or an error message for the
 * task's owner that contains no secret value and that the caller frees.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/worker.pb-c.h"
#include "server/base/bytes.h"

enum {
    SECRET_MAX_BYTES = 64 << 10, /* As in AWS Secrets Manager. */
    ENVIRONMENT_FILE_MAX_BYTES = 1 << 20,
};

/* Secrets that the managers sent with a task. Borrowed. */
struct given_secrets {
    Worker__Secret *const *items;
    size_t count;
};

struct secret_sources {
    const char *dir; /* The directory of --secrets; NULL: none. */
    struct given_secrets given;
    /* The task's execution role, which some given secrets are tied to; or NULL. */
    const char *execution_role;
};

/* Read a secret: its text without a trailing newline or, if valueFrom has a KEY, that member of its
 * JSON object. A file must have the full name, including the six-character suffix that Secrets
 * Manager adds in an ARN: "db-tokens" does not match "db". The caller frees *out. */
char *secret_read(const struct secret_sources *sources, const char *value_from, char **out);

/* Append the exact bytes of a secret, which may be binary. */
char *secret_read_bytes(const struct secret_sources *sources, const char *value_from,
                        struct buffer *out);

/* Return the login that the managers sent for this image's registry, or NULL if it is not one of
 * theirs. Borrowed from `sources`. */
const Worker__Secret *secret_login(const struct secret_sources *sources, const char *image);

/* Read a secret of the form {"username": ..., "password": ...}. The caller frees both strings. */
char *secret_read_login(const struct secret_sources *sources, const char *value_from,
                        char **out_username, char **out_password);

/* How to pull an image. Members that are not needed are NULL. */
struct image_login {
    char *username, *password;
    char *address;  /* HOST:PORT to contact instead of the registry. */
    char *identity; /* The secret or role that the login is from. It outlasts the password. */
};

/* Return the identity of a task that has no login. The caller frees it. */
char *image_family_identity(const Ecs__RegisterTaskDefinitionRequest *definition);

/* `credentials` is NULL, or the secret of repositoryCredentials. Without
 * it, an image in the managers' registry is pulled through `api`, the local URL of their API, which
 * may be NULL. *out must be zeroed. */
char *secret_image_login(const struct secret_sources *sources, const char *image,
                         const char *credentials, const char *api, struct image_login *out);
void image_login_fini(struct image_login *login);

static inline void image_login_fini_scoped(struct image_login *login)
{
    image_login_fini(login);
}

/* Return whether this environment file is in the operator's directory `dir`, which may be NULL. */
bool environment_file_is_local(const char *dir, const char *arn);

/* Read the text file named by an S3 ARN. `what` names the kind of file in error messages. The
 * caller frees *out. */
char *object_read(const struct secret_sources *sources, const char *dir, const char *what,
                  const char *arn, char **out);

/* Call each(context, text) for each NAME=VALUE line of the file; each() takes ownership of `text`.
 * Empty lines and lines that start with # are skipped. There is no quoting or escaping. */
char *environment_file_read(const struct secret_sources *sources, const char *dir, const char *arn,
                            void (*each)(void *context, char *text), void *context);
