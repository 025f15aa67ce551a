/*
 * The identity of a node, as stated in its certificate.
 *
 * The certificate's subject must be exactly O = cluster, OU = role, CN = id. A manager's id has 16
 * hex digits, a worker's 32. Only the cluster's authority signs such certificates
 * (server/net/tls/authority.h), so an identity can be trusted only if the certificate was verified
 * (server/net/tls/tls.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

struct x509_st;        /* OpenSSL's X509. */
struct X509_pubkey_st; /* OpenSSL's X509_PUBKEY. */

enum {
    IDENTITY_CLUSTER_CHARS = 64, /* X.520's limit for O. */
    IDENTITY_KEY_CHARS = 32,
    IDENTITY_WORKER_CHARS = 32,
    IDENTITY_PEM_BYTES = 16 << 10, /* Max size of PEM input. */
    IDENTITY_DIGEST_BYTES = 32,
};

enum identity_role {
    IDENTITY_MANAGER = 1,
    IDENTITY_WORKER = 2,
};

enum identity_outcome {
    IDENTITY_MALFORMED = 1, /* No certificate, or not a node's. */
};

struct identity {
    char cluster[IDENTITY_CLUSTER_CHARS + 1];
    enum identity_role role;
    uint64_t id;                               /* Nonzero for a manager, 0 for a worker. */
    char worker_id[IDENTITY_WORKER_CHARS + 1]; /* "" for a manager. */
    char key[IDENTITY_KEY_CHARS + 1];          /* First 16 bytes of the SHA-256 of its public key
                                                * (SubjectPublicKeyInfo, DER), in hex. */
    int64_t not_before, not_after;             /* Seconds since the epoch. */
};

/* Return whether this is a valid cluster name: 1 to 64 letters, digits, '-', '_' and '.'. */
bool identity_cluster_is_valid(const char *cluster);

/* Return "manager" or "worker". */
const char *identity_role_name(enum identity_role role);

/* Return the role with this name, or 0. */
enum identity_role identity_role_named(const char *name);

/* Read subject, key and times of a certificate, without verifying it. */
int identity_of(struct x509_st *certificate, struct identity *out);

/* Like identity_of(), for the first certificate in PEM text. */
int identity_of_pem(struct bytes pem, struct identity *out);

/* Compute the SHA-256 (of the DER) of the first certificate in PEM text. Join tokens hold this
 * digest of the authority's certificate. May return IDENTITY_MALFORMED. */
int identity_pem_digest(struct bytes pem, uint8_t out[IDENTITY_DIGEST_BYTES]);

/* Compute the digest of a public key, as in struct identity. */
int identity_key_digest(struct X509_pubkey_st *key, char out[IDENTITY_KEY_CHARS + 1]);

/* Return the Unix time at which to renew: after 50 to 80 % of the certificate's lifetime, chosen by
 * `randomness`, so that certificates issued together are not renewed together. */
int64_t identity_renewal(const struct identity *identity, uint64_t randomness);
