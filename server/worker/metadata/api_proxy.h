/*
 * Gives tasks access to the API by tunnelling their connections to a manager (net/tunnel.h), with
 * the worker's certificate. Any manager can serve them, so this works without a leader. The manager
 * that accepted the last connection is tried first.
 *
 * If no manager accepts a connection, the client gets a 503 in the protocol of its request.
 */
#pragma once

#include <uv.h>

#include "server/worker/session/manager_link.h"
#include "server/worker/session/manager_list.h"

struct api_proxy;

/* Free the result with api_proxy_close(). */
struct api_proxy *api_proxy_new(uv_loop_t *loop);

/* Set the managers, and the link that can reach them. Borrows both until api_proxy_close(). Until
 * they are set, all connections are refused. */
void api_proxy_use(struct api_proxy *proxy, struct manager_link *link,
                   const struct manager_list *managers);

/* Tunnel a connection, and take ownership of `fd`. All connections of one task have the same
 * `listener_id`. */
void api_proxy_accept(struct api_proxy *proxy, unsigned listener_id, int fd);

/* Close all connections and `proxy`, which may be NULL. It is freed in a later iteration of the
 * loop. */
void api_proxy_close(struct api_proxy *proxy);
