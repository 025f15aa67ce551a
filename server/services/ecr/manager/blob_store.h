/*
 * The blobs of stored images (api/stored.h) on one manager's disk: a directory with a file for
 * each. A file gets its name only when it is complete, durable and has its digest. Repositories
 * share no files, because a digest must not give access to another repository's content.
 * The name of an encrypted file ends with ".sealed".
 *
 * The store has no state in memory, and any thread may use it.
 */
#pragma once

#include <stdint.h>

#include "server/encryption/file_keys.h"
#include "server/services/ecr/manager/blob_file.h"

#define BLOB_SEALED_SUFFIX ".sealed"

struct blob_store {
    char *dir;
    struct file_keys keys;
};

/* `digest` must be valid. */
struct blob_name blob_name_of(const char *repository, const char *digest);
bool blob_name_is_valid(const char *text);

/* Return a manager's store, which borrows the keyring. The caller frees the result. */
struct blob_store *blob_store_new(const char *manager_dir, struct file_keys keys);
void blob_store_free(struct blob_store *store); /* Accepts NULL. */
SCOPED(struct blob_store *, blob_store_free);

/* Encrypt or decrypt the blobs, as the keys require, and remove drafts of the other kind. A blob
 * for which that fails stays readable. */
void blob_store_convert(const struct blob_store *store);

/* Open a complete blob for reading. The caller closes *out. Returns 0 or -errno. */
int blob_open(const struct blob_store *store, const char *name, struct blob_file *out);

/* Return whether the blob is complete. If so, blob_store_sweep() treats it as new. */
bool blob_claim(const struct blob_store *store, const char *name);

struct blob_part {
    const char *name;
    uint64_t size, offset;
    struct bytes data; /* Must lie within `size`. */
};

/* Store a part, and complete the blob if it is the last one. Parts may be repeated. Return NULL, or
 * a static error message. */
const char *blob_write(const struct blob_store *store, const struct blob_part *part);

/* Remove the files that are older than an hour and not among the sorted names `wanted`. Verify one
 * of the others that is older than a day, and remove it if it is damaged. */
void blob_store_sweep(const struct blob_store *store, const struct blob_name *wanted, size_t count,
                      uint64_t wall_ms);
