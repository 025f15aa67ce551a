/*
 * The files in DIR/identity that identify a manager to the others: key.pem, cert.pem and ca.pem,
 * readable only by their owner. After the first renewal, current.pem replaces the first two: it
 * holds both key and certificate, so that one rename replaces both.
 *
 * The key is EC P-256. It is generated once, before the cluster is contacted, so that a joining
 * manager that has to retry is recognized as the same one. authority.pem exists only until a new
 * cluster's first manager has stored the authority's key with the cluster's state.
 *
 * logs.pem holds the key for logs, metrics, the audit trail and stored images, if they are
 * encrypted.
 *
 * If the directory is encrypted, so are the files that contain a key (storage/env/seal.h, with the
 * file name as associated data).
 */
#pragma once

#include "server/base/bytes.h"
#include "server/consensus/members/member.h"
#include "server/net/tls/tls.h"
#include "storage/env/seal.h"

/* All in PEM format. */
struct credentials {
    struct buffer authority;
    struct buffer certificate;
    struct buffer key;
    struct keyring *keys; /* The directory's keyring, borrowed; NULL if it is not encrypted. */
};

/* Load the key, or generate it and create its directory. Fills credentials->key, appends a
 * certificate request for it to `out_request`, and sets `out_name` to the first 16 bytes, in hex,
 * of the public key's SHA-256. Returns -EUCLEAN if the file holds no such key. */
int credentials_prepare_key(const char *dir, struct credentials *credentials,
                            struct buffer *out_request, char out_name[MEMBER_KEY_CHARS + 1]);

/* Store the certificates, each atomically. */
int credentials_save(const char *dir, const struct credentials *credentials);

/* Atomically replace the stored key and certificate. */
int credentials_renew(const char *dir, const struct credentials *credentials);

void credentials_swap(struct credentials *one, struct credentials *other);

/* Load the key and both certificates. Returns -ENOENT if one is missing, or -EUCLEAN if current.pem
 * does not hold both a key and a certificate. */
int credentials_load(const char *dir, struct credentials *credentials);

/* Save, load (-ENOENT if there is none) and remove the key of a new authority. `keys` is as in
 * struct credentials. */
int credentials_save_authority_key(const char *dir, struct keyring *keys,
                                   struct bytes authority_key);
int credentials_load_authority_key(const char *dir, struct keyring *keys,
                                   struct buffer *out_authority_key);
void credentials_remove_authority_key(const char *dir);

/* Get the key in logs.pem. It stays the same when the directory's key changes. It is generated if
 * it is missing and `keys` is not NULL; otherwise a missing key returns -ENOENT. */
int credentials_log_key(const char *dir, struct keyring *keys, uint8_t out[SEAL_KEY_BYTES]);

/* Rewrite the files that contain a key, encrypted with `to`, or in plain text if that is NULL.
 * `from` is what they may currently be encrypted with. Files that are already correct are not
 * touched. */
int credentials_reencrypt(const char *dir, struct keyring *from, struct keyring *to);

void credentials_remove_keys(const char *dir); /* Removes the files that contain a key. */

/* The result borrows from `credentials`. */
struct tls_files credentials_files(const struct credentials *credentials);

void credentials_fini(struct credentials *credentials);
