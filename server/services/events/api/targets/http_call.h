/*
 * The HTTP request that invokes an API destination.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/base/bytes.h"

struct http_call {
    struct buffer url;
    char **headers; /* "Name: value" */
    size_t n_headers;
};

/* Build the request from the destination, its connection and the target. The values in the target's
 * HttpParameters may be JSON paths into the event. Return false if they would add "." or ".."
 * segments to the URL. Release `out` with http_call_fini() in either case. */
bool http_call_build(const State__ApiDestination *destination,
                     const State__EventConnection *connection, const Events__Target *target,
                     const char *event, struct http_call *out);
void http_call_fini(struct http_call *call);
