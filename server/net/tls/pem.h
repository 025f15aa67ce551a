/*
 * Converts OpenSSL objects to and from PEM, and frees them with scope(). For the files in
 * server/net that use OpenSSL. Invalid input returns NULL and leaves OpenSSL's error queue empty.
 * Input above IDENTITY_PEM_BYTES, and keys with a passphrase, are invalid.
 */
#pragma once

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include "server/base/bytes.h"

/* Return the first object of that type in `pem`, or NULL. The caller frees the result. */
X509 *pem_certificate(struct bytes pem);
X509_REQ *pem_request(struct bytes pem);
EVP_PKEY *pem_private_key(struct bytes pem);

/* Append as PEM. These fail only if memory runs out, which aborts the process. */
void pem_put_certificate(struct buffer *out, X509 *certificate);
void pem_put_request(struct buffer *out, X509_REQ *request);
void pem_put_private_key(struct buffer *out, EVP_PKEY *key);

/* Overwrite and free a buffer that holds a private key. */
void pem_wipe(struct buffer *secret);

#define PEM_SCOPED(type, name, release)                                                            \
    static inline void name##_scoped(type **held)                                                  \
    {                                                                                              \
        release(*held);                                                                            \
    }                                                                                              \
    struct scoped_needs_semicolon

PEM_SCOPED(X509, x509_free, X509_free);
PEM_SCOPED(X509_REQ, x509_req_free, X509_REQ_free);
PEM_SCOPED(EVP_PKEY, pkey_free, EVP_PKEY_free);
PEM_SCOPED(BIO, bio_free, BIO_free);
PEM_SCOPED(ASN1_TIME, asn1_time_free, ASN1_TIME_free);

static inline void pem_wipe_scoped(struct buffer *secret)
{
    pem_wipe(secret);
}
