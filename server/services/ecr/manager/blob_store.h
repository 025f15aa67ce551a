/*
 * The blobs of stored images (api/stored.h) on one manager's disk: a directory with a file for
 * each. A file gets its name only when it is complete, durable and has its digest. Repositories
 * share no files, because a digest must not give access to another repository's content.
 *
 * The store has no state in memory, and any thread may use it.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"

/* A name is a hash of the repository's name, a hyphen, and the digits of the blob's digest. */
enum { BLOB_NAME_CHARS = 32 + 1 + 64 };

struct blob_name {
    char text[BLOB_NAME_CHARS + 1];
};

/* `digest` must be valid. */
struct blob_name blob_name_of(const char *repository, const char *digest);
bool blob_name_is_valid(const char *text);

/* Return the store's directory. The caller frees the result. */
char *blob_store_dir(const char *manager_dir);

/* Open a complete blob for reading. Return its descriptor, which the caller closes, or -errno. */
int blob_open(const char *dir, const char *name, uint64_t *out_size);

/* Return whether the blob is complete. If so, blob_store_sweep() treats it as new. */
bool blob_claim(const char *dir, const char *name);

struct blob_part {
    const char *name;
    uint64_t size, offset;
    struct bytes data; /* Must lie within `size`. */
};

/* Store a part, and complete the blob if it is the last one. Parts may be repeated. Return NULL, or
 * a static error message. */
const char *blob_write(const char *dir, const struct blob_part *part);

/* Remove the files that are older than an hour and not among the sorted names `wanted`. Verify one
 * of the others that is older than a day, and remove it if it is damaged. */
void blob_store_sweep(const char *dir, const struct blob_name *wanted, size_t count,
                      uint64_t wall_ms);
