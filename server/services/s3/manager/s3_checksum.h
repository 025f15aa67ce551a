/*
 * The body checksums that S3 clients send ("Checking object integrity" in the S3 User Guide).
 */
#pragma once

#include <openssl/evp.h>
#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

struct s3_algorithm;

/* A zeroed struct means that no checksum is wanted. */
struct s3_checksum {
    const struct s3_algorithm *algorithm;
    uint64_t crc;
    EVP_MD_CTX *digest;
};

/* Start the named checksum: "crc32", "crc32c", "crc64nvme", "sha1" or "sha256". Return false if the
 * name is unknown. */
bool s3_checksum_begin(struct s3_checksum *checksum, const char *name);
void s3_checksum_add(struct s3_checksum *checksum, struct bytes bytes);
/* Return whether the checksum of all added bytes equals `expected` (base64). Call this only
 * once. */
bool s3_checksum_matches(struct s3_checksum *checksum, const char *expected);
void s3_checksum_fini(struct s3_checksum *checksum);

/* Append the value of Content-MD5 for a body. */
void s3_append_md5(struct bytes body, struct buffer *out);
