/*
 * Forwards a query to the host's DNS servers and relays their answer, over the protocol that the
 * query came by. Nothing is cached.
 *
 * Servers are tried in order: the next one when a server fails or has been silent for a second.
 * Each attempt uses a new socket, whose port the kernel randomizes, and a random id (RFC 5452).
 */
#pragma once

#include <uv.h>

#include "server/worker/network/names/name_request.h"
#include "server/worker/network/names/name_sources.h"

/* Answer the request, now or later. Copies `message`, and borrows `upstreams` until then. */
void forwarding_begin(uv_loop_t *loop, struct upstreams *upstreams, struct name_request *request,
                      struct bytes message);
