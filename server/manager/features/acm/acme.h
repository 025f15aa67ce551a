/*
 * Gets a certificate from an ACME server (RFC 8555) by running acme-tiny.
 *
 * The response to an HTTP-01 challenge is its token and the thumbprint of the account's key. Load
 * balancers know the thumbprint and find the token in the URL, so nothing is sent to them during an
 * attempt. Keys are never written to a file.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "server/base/bytes.h"
#include "server/manager/features/acm/acme_options.h"

struct acme_client {
    const struct acme_options *options;
    const char *dir; /* For temporary files. It exists only during a call. */
    bool (*should_continue)(void *context, pid_t pid); /* As in struct program. */
    void *context;
};

/* Append the certificate for a request, and its chain; all in PEM. Blocks for up to three minutes.
 * Return NULL, or an error message that the caller frees. If the server refused with a Retry-After,
 * *out_wait_ms is set to the time from the start of this call until the next attempt is allowed. */
char *acme_issue(const struct acme_client *client, struct bytes account_key, struct bytes request,
                 struct buffer *out, uint64_t *out_wait_ms);

/* Return ACM's FailureReason for such a message. */
const char *acme_failure_reason(const char *problem);
