/*
 * A client for the operator's remote write receiver. It sends one request at a time with libcurl
 * and libsnappy, which are loaded on open. Redirects are not followed, and no proxy from the
 * environment is used.
 *
 * Not thread-safe, except for receiver_stop().
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

struct receiver;

struct receiver_config {
    const char *url; /* All strings here are borrowed until receiver_free(). */
    /* File paths, or NULL. The first two files are read for each request, so they can be
     * replaced. */
    const char *token; /* A bearer token. */
    const char *login; /* USER:PASSWORD. */
    /* PEM CA certificates for an HTTPS server; NULL for the system's trust store. */
    const char *authority;
};

/* Return NULL and set *out, or return an error message. The caller frees either. */
char *receiver_open(const struct receiver_config *config, struct receiver **out);
void receiver_free(struct receiver *receiver); /* Accepts NULL. */

enum receiver_outcome {
    RECEIVER_ACCEPTED,
    RECEIVER_REFUSED, /* The same request must not be sent again. */
    RECEIVER_FAILED,  /* The request should be retried later. */
};

/* Send a packed prometheus.WriteRequest, and wait up to 30 seconds for the response. */
enum receiver_outcome receiver_write(struct receiver *receiver, struct bytes request);
/* Return why the last write was not accepted, sanitized for a log line. Valid until the next
 * write. */
const char *receiver_error(const struct receiver *receiver);

/* Wait for `ms`. Return false if the receiver was stopped. */
bool receiver_sleep(struct receiver *receiver, unsigned ms);
/* Abort the current write or sleep, and all later ones. Callable from any thread. */
void receiver_stop(struct receiver *receiver);
