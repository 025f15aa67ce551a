/*
 * Validates and describes imported PEM certificates and their keys, which load balancers must be
 * able to serve.
 *
 * Only the file contents are checked. The validity period is reported here; apply compares it with
 * the current time.
 */
#pragma once

#include <stdbool.h>

#include "proto/acm.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/base/bytes.h"

/* The caller must limit the sizes of untrusted input. */
struct certificate_files {
    struct bytes certificate;
    struct bytes private_key;
    struct bytes chain; /* May be empty. */
};

enum { CERTIFICATE_PROBLEM_CHARS = 480 };

enum certificate_outcome { CERTIFICATE_REFUSED = 1 };

/* Refuse files that are corrupt, do not match each other, or that no client would accept. `out`
 * receives the reason and a suggested fix, and never quotes the key. */
int certificate_check(const struct certificate_files *files, char out[CERTIFICATE_PROBLEM_CHARS]);

/* Append a file's PEM blocks, omitting surrounding text and blocks that are neither a certificate
 * nor a key. Appends nothing for a file that certificate_check() refuses. */
void certificate_normalize(struct bytes file, struct buffer *out);

/* Fill in the members that come from the certificate; they must be unset in `out`. Return false if
 * it cannot be parsed. */
bool certificate_describe(struct bytes certificate, Acm__CertificateDetail *out);

/* Return the properties that apply needs, or NULL if the certificate cannot be parsed. The caller
 * frees the result. */
State__CertificateTerms *certificate_terms(struct bytes certificate);
