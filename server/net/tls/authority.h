/*
 * The cluster's certificate authority (CA). Nodes with a certificate from it belong to the cluster.
 *
 * It has one self-signed EC P-256 certificate, valid for 20 years, and signs nodes' certificates
 * directly. All input and output is PEM, for tables, files and messages. A node generates its own
 * key and sends a certificate request (PKCS #10). Only the request's public key and proof of
 * possession are used; the authority decides the certificate's content.
 *
 * Random numbers come from OpenSSL's generator, which the kernel seeds. Times are seconds since the
 * epoch.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/net/tls/identity.h"

struct authority;

enum {
    AUTHORITY_YEARS = 20,
    /* Lifetime of nodes' certificates, which are renewed before they expire. */
    AUTHORITY_LIFE_S = 90 * 24 * 3600,
    AUTHORITY_LIFE_MIN_S = 5, /* For tests of renewal. */
    AUTHORITY_LIFE_MAX_S = 3650 * 24 * 3600,
    AUTHORITY_BACKDATE_S = 3600, /* Allows for clock skew; at most a tenth of the lifetime. */
};

/* A DNS name (subjectAltName) in every manager's certificate, for gRPC clients that check server
 * names. */
#define AUTHORITY_MANAGER_NAME "cais-manager"

enum authority_outcome {
    AUTHORITY_MALFORMED = 1, /* Invalid, an unsupported key type, or not signed with that key. */
};

/* Create an authority for a new cluster. Append its certificate and private key as PEM. */
void authority_create(const char *cluster, int64_t now_s, struct buffer *out_certificate,
                      struct buffer *out_key);

/* Load an authority. The caller frees *out. Return AUTHORITY_MALFORMED if the input is invalid or
 * the key does not match. */
int authority_open(struct bytes certificate, struct bytes key, struct authority **out);
void authority_free(struct authority *authority); /* Accepts NULL. */

/* Generate a node's key and certificate request, and append both as PEM. */
void authority_request(struct buffer *out_key, struct buffer *out_request);

/* Create another request for an existing key. Return AUTHORITY_MALFORMED if the key is invalid. */
int authority_request_again(struct bytes key, struct buffer *out_request);

/* Compute the digest of the request's public key, as in struct identity. May return
 * AUTHORITY_MALFORMED. */
int authority_request_key(struct bytes request, char out[IDENTITY_KEY_CHARS + 1]);

struct authority_grant {
    const char *cluster; /* The caller has validated all fields. */
    enum identity_role role;
    uint64_t id;           /* For a manager. */
    const char *worker_id; /* For a worker: 32 hex digits. */
    int64_t now_s;
    int64_t life_s;  /* Time until it expires; 0 means AUTHORITY_LIFE_S. */
    int64_t from_s;  /* An earlier start than its lifetime implies, or 0. */
    int64_t until_s; /* A later end, or 0. */
};

/* Return the total validity period of a certificate with this lifetime, including the
 * backdating. */
int64_t authority_span(int64_t life_s);

/* Sign a request and append the certificate as PEM. Return AUTHORITY_MALFORMED if the request is
 * invalid. */
int authority_issue(const struct authority *authority, const struct authority_grant *grant,
                    struct bytes request, struct buffer *out);

/* Append a signature of `text`: ECDSA over its SHA-256, in DER. The text must not look like a
 * certificate, so make it start with a letter. */
void authority_sign(const struct authority *authority, struct bytes text, struct buffer *out);

/* Return whether this is a comma-separated list of host names and IP addresses for an HTTPS
 * server. */
bool authority_names_are_valid(const char *names);

/* Create a key and certificate for an HTTPS server with these valid names, and append both as PEM.
 * The certificate grants no rights in the cluster. */
void authority_issue_https(const struct authority *authority, const char *names, int64_t now_s,
                           int64_t life_s, struct buffer *out_certificate, struct buffer *out_key);

/* Like authority_issue_https(), for a DB instance. The certificate is valid exactly as long as the
 * authority, because nothing can hand a new one to a running engine. */
void authority_issue_database(const struct authority *authority, const char *names,
                              struct buffer *out_certificate, struct buffer *out_key);

/* ---- certificates for users' sites. Users choose their names, so they come from a separate
 * authority that no node trusts. */

struct authority_site {
    struct bytes key;   /* The caller has validated all fields. */
    char *const *names; /* Host names. The first is the common name, of at most 64 characters. */
    size_t name_count;
};

/* Like authority_create(), for that separate authority. */
void authority_create_for_sites(const char *cluster, int64_t now_s, struct buffer *out_certificate,
                                struct buffer *out_key);

/* Append the site's certificate as PEM. */
void authority_issue_site(const struct authority *authority, const struct authority_site *site,
                          int64_t now_s, int64_t life_s, struct buffer *out);

/* Append a request for it to another authority, as PEM. */
void authority_request_site(const struct authority_site *site, struct buffer *out);

SCOPED(struct authority *, authority_free);
