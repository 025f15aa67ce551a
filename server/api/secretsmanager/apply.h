/*
 * Secret versions, for apply only: adds values, and moves stages from one version to another.
 *
 * A secret's record is changed in memory, and the caller writes it. Values are written here, once
 * nothing can be refused any more.
 */
#pragma once

#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "server/api/secretsmanager/tables.h"

/* A new version and its value. All fields are borrowed. */
struct secret_put {
    const char *id;     /* The version id. */
    const char *string; /* NULL for a binary value. */
    ProtobufCBinaryData binary;
    char *const *stages; /* Defaults to AWSCURRENT if empty. */
    size_t stage_count;
};

/* Add a version, or find the existing one with this id and value. *out_version points into the
 * record. Refuse an id that already has a different value. */
int secret_put_value(struct apply *a, State__Secret *secret, const struct secret_put *put,
                     State__SecretVersion **out_version);

/* Set *out to whether the version with this id has exactly this value. */
int secret_has_value(struct apply *a, const State__Secret *secret, const struct secret_put *put,
                     bool *out);

int secret_move_stage(struct apply *a, State__Secret *secret,
                      const Secrets__UpdateSecretVersionStageRequest *request);
