/*
 * Volumes with an efsVolumeConfiguration: their ids and paths, and the attributes with which
 * workers advertise them. Pure.
 *
 *   cais.efs.fs-1              the worker has this file system
 *   cais.efs.fs-1.encrypted    it is reached over an encrypted connection (transitEncryption)
 *   cais.efs.fs-1.any-role     every role may use it (iam)
 *   cais.efs.fsap-1            the worker has this access point
 *   cais.efs.any               a lab worker, which has any file system that a task names
 *   cais.efs.pool              it has the pool, and so all file systems of the EFS API
 *   cais.efs.pool.encrypted-at-rest   the pool's disks are encrypted
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/ecs.pb-c.h"

#define EFS_FILE_SYSTEM  "fs-" /* Id prefixes. */
#define EFS_ACCESS_POINT "fsap-"
/* Ids from the EFS API have this mark, so that placement needs no lookup. AWS's start with 0. */
#define EFS_POOLED       EFS_FILE_SYSTEM "ca15"

#define EFS_ATTRIBUTE     "cais.efs."
#define EFS_ANY_ATTRIBUTE EFS_ATTRIBUTE "any"
#define EFS_ENCRYPTED     "encrypted"
#define EFS_ANY_ROLE      "any-role"
#define EFS_POOL          "pool"
#define EFS_AT_REST       "encrypted-at-rest"

enum {
    EFS_ID_CHARS = 32, /* AWS's ids have up to 22 characters. */
    EFS_POOLED_CHARS = 20,
    EFS_PATH_CHARS = 1024,
    EFS_ATTRIBUTES_MAX = 16, /* Per task definition: they must fit into one expression. */
    EFS_ATTRIBUTE_BYTES = sizeof EFS_ATTRIBUTE + EFS_ID_CHARS + sizeof EFS_ENCRYPTED,
};

/* Return whether an id is the prefix followed by letters, digits, - and _. id may be NULL. */
bool efs_id_is_valid(const char *id, const char *prefix);

/* Return whether a file system id is of the kind that CreateFileSystem returns. */
bool efs_id_is_pooled(const char *id);

/* Normalise a path to "/a/b", or "" for the root, removing extra slashes and ".". A NULL path is
 * the root. Returns NULL if it contains ".." or is too long. The caller frees the result. */
char *efs_path_normalize(const char *path);

/* Returns NULL if there is none. */
const char *efs_access_point(const Ecs__EFSVolumeConfiguration *efs);
bool efs_wants_encryption(const Ecs__EFSVolumeConfiguration *efs);
bool efs_wants_iam(const Ecs__EFSVolumeConfiguration *efs);

/* Format the attribute name for an id. `suffix` is NULL, EFS_ENCRYPTED or EFS_ANY_ROLE. */
void efs_attribute(const char *id, const char *suffix, char out[EFS_ATTRIBUTE_BYTES]);

struct efs_attributes {
    char names[EFS_ATTRIBUTES_MAX][EFS_ATTRIBUTE_BYTES];
    size_t count;
    /* More attributes are needed than fit. Such a definition cannot be registered. */
    bool overflows;
};

/* List the worker attributes that a definition's volumes require, without duplicates. */
void efs_attributes_of(const Ecs__RegisterTaskDefinitionRequest *spec, struct efs_attributes *out);
