/*
 * A blocking HTTP request without a body. It follows no redirect, so it reaches only the URL's
 * host, directly or through a proxy.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>

#include "server/base/bytes.h"

enum { FETCH_TIMEOUT_MS = 10000, FETCH_BYTES_MAX = 256 << 10 };

struct fetch {
    const char *method, *url;
    const struct bytes *headers; /* "Name: value", each followed by a NUL. */
    size_t header_count;
    const char *authority;           /* PEM file of CA certificates; NULL for the system's. */
    const atomic_bool *is_cancelled; /* Checked ten times a second. May be NULL. */
    const char *proxy;               /* As from proxy.h; NULL for proxy_for(url). */
    bool is_tunnelled;               /* Use CONNECT at a proxy also for an http:// URL. */
    bool is_insecure;                /* Accept any certificate. */
    size_t max_bytes;                /* Of the response; 0 means FETCH_BYTES_MAX. */
};

/* Return NULL if the server responded, with any status, or else a static error message. Appends
 * the response's body to `out_body`, or for HEAD its headers. */
const char *fetch_perform(const struct fetch *fetch, long *out_status, struct buffer *out_body);
