/*
 * Describes an X.509 certificate in AWS Certificate Manager's terms.
 */
#pragma once

#include <openssl/x509.h>

#include "proto/acm.pb-c.h"

/* Return a static name such as "RSA_2048" or "EC_prime256v1", or NULL if ACM does not know the
 * key's algorithm or size. */
const char *x509_key_algorithm(X509 *certificate);

/* Return a static name such as "SHA256WITHRSA", or NULL if ACM does not know the algorithm. */
const char *x509_signature_algorithm(X509 *certificate);

/* Format a subject or issuer as one line. The caller frees the result. */
char *x509_name(const X509_NAME *name);

/* Fill in the members that come from the certificate. */
void x509_describe(X509 *certificate, Acm__CertificateDetail *out);
