/*
 * Finds the parts of a URL. Nothing is validated or decoded, and returned strings point into the
 * argument and run to its end.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Return what follows the first "://", or NULL if there is none. */
const char *url_after_scheme(const char *url);

/* Return what follows a leading "http://" or "https://", or else "". */
const char *url_after_http(const char *url);

/* Return the path with its query, or NULL if the URL has no scheme or no path. */
const char *url_path(const char *url);

static inline bool url_has_scheme(const char *text)
{
    return url_after_scheme(text);
}

enum { URL_HOST_CHARS = 255 };

/* Where a URL leads. */
struct url_target {
    char host[URL_HOST_CHARS + 1]; /* Without brackets. */
    uint16_t port; /* 0 if it is invalid, or missing and the scheme is not HTTP's. */
};

/* Parse "https://user:password@[::1]:8080/path", in which only the host is required. */
struct url_target url_target_of(const char *url);
