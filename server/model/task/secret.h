/*
 * Names, ARNs and versions of secrets, which the managers store like AWS Secrets Manager.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"
#include "server/base/scope.h"

enum { SECRET_SUFFIX_CHARS = 6 };

#define SECRET_CURRENT  "AWSCURRENT"
#define SECRET_PREVIOUS "AWSPREVIOUS"

/* Clients cannot create secrets whose names start with SECRET_OF_RDS, or change those of RDS. */
#define SECRET_OF_RDS         "rds!"
#define SECRET_OF_RDS_MANAGED SECRET_OF_RDS "db-"     /* Prefix, with ManageMasterUserPassword. */
#define SECRET_OF_RDS_GIVEN   SECRET_OF_RDS "given-"  /* Prefix, with MasterUserPassword. */
#define SECRET_OF_RDS_BACKUPS SECRET_OF_RDS "backups" /* The generated password of snapshots. */

/* Error messages of Secrets Manager. */
#define SECRET_NOT_FOUND "Secrets Manager can't find the specified secret."
#define SECRET_DELETED                                                                             \
    "You can't perform this operation on the secret because it was marked for deletion."

/* Format arn:aws:secretsmanager:REGION:ACCOUNT:secret:NAME-SUFFIX, without "-SUFFIX" if suffix is
 * "". The caller frees the result. */
char *secret_arn(const State__Settings *settings, const char *name, const char *suffix);

/* Return whether only RDS is meant to read this secret. `name` may have an ARN's suffix. */
bool secret_is_internal(const char *name);

/* A parsed `valueFrom` of a task definition:
 *
 *   NAME
 *   arn:aws:ssm:REGION:ACCOUNT:parameter/NAME
 *   arn:aws:secretsmanager:REGION:ACCOUNT:secret:NAME[-SUFFIX][:KEY:STAGE:VERSION]
 *
 * Region and account are not compared: an installation has one of each. */
struct secret_reference {
    char *name; /* With the suffix, if there is one. */
    char *key;  /* `key`, `stage` and `version` are "" if absent. */
    char *stage;
    char *version;
    bool is_arn;       /* A Secrets Manager ARN. */
    bool is_parameter; /* A Parameter Store ARN. */
};

/* Parse any string; one that is not an ARN is a name. Free *out with secret_reference_fini(). */
void secret_reference_read(const char *text, struct secret_reference *out);
void secret_reference_fini(struct secret_reference *reference);

/* Return the version of a secret with this id and staging label; "" matches any. If both are "",
 * return the AWSCURRENT version. The result is borrowed from the secret, or NULL if there is
 * none. */
State__SecretVersion *secret_version(const State__Secret *secret, const char *id,
                                     const char *stage);
bool secret_version_has(const State__SecretVersion *version, const char *stage);

/* Return a member of the JSON object in `text`: a string without its quotes, anything else as JSON.
 * Returns NULL if `text` is not an object or has no such member. The caller frees the result. */
char *secret_member(const char *text, const char *key);

static inline void secret_reference_fini_scoped(struct secret_reference *reference)
{
    secret_reference_fini(reference);
}
