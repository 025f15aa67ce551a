/*
 * Obtains and renews a worker's certificate.
 *
 * The worker generates its key once and keeps it, and managers recognize the worker by it. The
 * first certificate is issued for a join token. Later ones are issued for the key, after 50 to 80%
 * of the current one's lifetime or when it has expired. So a worker that was offline for long can
 * return without a token.
 *
 * Does no network I/O: the caller sends the Certify request and passes in the response. Times are
 * seconds since the epoch, or milliseconds of the monotonic clock.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"
#include "server/net/tls/tls.h"

struct enrolment;

struct enrolment_config {
    const char *worker_id;  /* This and the next two fields are borrowed until enrolment_free(). */
    const char *token;      /* Join token; NULL: none. */
    const char *token_file; /* File with the token, read when needed; or NULL. */
    /* The credentials last passed to save(), or NULL. Copied. */
    const Supervise__Credentials *saved;
    uint64_t seed;

    /* Store the credentials durably; they are only used afterwards. Returns < 0 on failure. */
    int (*save)(void *context, const Supervise__Credentials *credentials);
    void *context;
};

/* The caller frees *out. Returns -EUCLEAN if the saved credentials are damaged. */
int enrolment_new(const struct enrolment_config *config, struct enrolment **out);
void enrolment_free(struct enrolment *enrolment); /* Accepts NULL. */

/* Derive a secret for one purpose from the worker's key, so that it is as durable and as well
 * protected as the key. It reveals nothing about the key or the secrets for other purposes. */
enum { ENROLMENT_SECRET_BYTES = 32 };
void enrolment_secret(const struct enrolment *enrolment, const char *purpose,
                      uint8_t out[ENROLMENT_SECRET_BYTES]);

/* Get the TLS settings for connecting to a manager; *out borrows from the enrolment.
 * *out_certify_only is set if the worker has no valid certificate, so the connection may only be
 * used for Certify. Returns -ENOKEY, and logs the reason, if it has no token either. */
int enrolment_dial(struct enrolment *enrolment, int64_t wall_s, struct tls_dial *out,
                   bool *out_certify_only);

/* Return whether enrolment_dial() trusts the authority that issued the worker's certificate. */
bool enrolment_dials_own_cluster(const struct enrolment *enrolment);

/* Return whether to request the next certificate. False for a while after
 * enrolment_build_request(). */
bool enrolment_is_due(const struct enrolment *enrolment, uint64_t now_ms, int64_t wall_s);

/* Build the request. Borrows from the enrolment until the next call. */
void enrolment_build_request(struct enrolment *enrolment, uint64_t now_ms,
                             Worker__CertifyRequest *out);

/* Handle a response with outcome OK. Returns NULL if the new certificate is in use, or else the
 * reason. */
const char *enrolment_handle_response(struct enrolment *enrolment,
                                      const Worker__CertifyResponse *response, int64_t wall_s);
