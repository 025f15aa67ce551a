/*
 * Reserves a port until its server is ready. A socket listens on it, so no other process can bind
 * it, and connections are closed immediately. The server later takes over the socket. Belongs to
 * one loop.
 */
#pragma once

#include <sys/socket.h>
#include <uv.h>

struct port;

/* Reserve the port. The caller releases *out. Errors: -EADDRINUSE, -EADDRNOTAVAIL, -EACCES, ... */
int port_hold(uv_loop_t *loop, const struct sockaddr_storage *at, struct port **out);

/* Free `port` and return its listening socket, which is non-blocking and close-on-exec. The caller
 * owns the socket. */
int port_take(struct port *port);

/* Release the port and free `port`. Accepts NULL. */
void port_drop(struct port *port);
