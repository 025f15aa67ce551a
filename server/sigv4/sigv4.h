/*
 * Parses the Authorization header of AWS Signature Version 4, or the equivalent query parameters of
 * a presigned request.
 *
 * Checks only the syntax. The signature itself is verified with signature.h.
 */
#pragma once

#include "server/base/bytes.h"

enum sigv4_outcome {
    SIGV4_MISSING = 1,    /* No header at all. */
    SIGV4_INCOMPLETE = 2, /* Malformed; out_why has the error message. */
};

/* Each part points into the header. */
struct sigv4 {
    struct bytes access_key;
    struct bytes date; /* The scope's date: YYYYMMDD. */
    struct bytes region;
    struct bytes service;
    struct bytes signed_headers;
    struct bytes signature;
};

enum { SIGV4_WHY_CHARS = 400 };

/* Parse `authorization`; date is the X-Amz-Date or Date header. Either may be NULL, and both are
 * borrowed. out_why gets a user-facing error message only with SIGV4_INCOMPLETE. */
int sigv4_parse(const char *authorization, const char *date, struct sigv4 *out,
                char out_why[SIGV4_WHY_CHARS]);

/* The query parameters of a presigned request, converted to the equivalent headers. */
struct presigned {
    char *authorization; /* NULL: the query has no X-Amz-Algorithm, and is not presigned. */
    char *date;          /* This and the following fields may be NULL. */
    char *expires;       /* Seconds. */
    char *token;         /* Session token. */
};

/* Parse a query as it was sent. Free *out with presigned_fini(). */
void presigned_read(struct bytes query, struct presigned *out);
void presigned_fini(struct presigned *presigned);
