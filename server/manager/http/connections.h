/*
 * The listener on the API port, which accepts both HTTP and HTTPS. A client whose first byte starts
 * a TLS handshake (RFC 8446, 5.1: record type 22) goes to a libmicrohttpd daemon with TLS, any
 * other to a plain one.
 *
 * One thread accepts connections and holds each until its first byte arrives. A new certificate
 * gets new daemons; the old ones keep serving their existing connections.
 *
 * When the listener is full, each new connection displaces another (net/occupancy.h).
 */
#pragma once

#include <microhttpd.h>
#include <stdbool.h>

#include "server/manager/http/https.h"

struct api_listener;

enum {
    API_LISTENER_THREADS = 9
}; /* Number of threads for HTTP, and for HTTPS once a client uses it. */

/* Displaced connections that may be open besides max_connections, until their threads close them.
 */
enum { API_LISTENER_CLOSING_MAX = 32 };

struct api_listener_config {
    int socket;                     /* A listening socket. Owned, even if opening fails. */
    unsigned max_connections;       /* Further connections displace others. */
    unsigned first_byte_timeout_ms; /* A client that sends nothing for this long is disconnected. */
    struct https *https;            /* The certificate source, or NULL for no HTTPS. Also owned. */
    /* Start a single-threaded daemon without a socket, for somewhat more than max_connections /
     * API_LISTENER_THREADS connections. It must call api_listener_notify() with `server_thread`.
     * `certificate` and `key` are PEM strings, or NULL for HTTP. */
    struct MHD_Daemon *(*start)(void *context, const char *certificate, const char *key,
                                void *server_thread);
    /* Return true if no connection is being resumed at the moment. */
    bool (*is_quiescent)(void *context);
    /* Called on the daemon's thread just before a connection is freed. May be NULL. */
    void (*closing)(void *context);
    void *context;
};

/* The caller frees *out. */
int api_listener_open(const struct api_listener_config *config, struct api_listener **out);

/* Stop accepting connections. Existing ones last until api_listener_free(). Both functions accept
 * NULL. */
void api_listener_shutdown(struct api_listener *api_listener);
void api_listener_free(struct api_listener *api_listener);

uint16_t api_listener_port(const struct api_listener *api_listener);

/* Add a connection that arrived by another route, as a stream socket. Takes ownership of `fd`.
 * These are the only connections here whose client address is AF_UNIX. Return false and close `fd`
 * if too many connections are still closing. Callable from any thread until
 * api_listener_shutdown(). */
bool api_listener_adopt(struct api_listener *api_listener, int fd);

/* Also accept clients from this listening socket, or -1 for none. Takes ownership of `fd`, and
 * closes the previous socket with this index, which is below LIMIT_FLOATING_ADDRESSES. Callable
 * from any thread. */
void api_listener_set_extra(struct api_listener *api_listener, size_t index, int fd);

/* Set whether the connection is between two requests, as it is at first. Call this on its daemon's
 * thread. A connection of another listener is ignored. */
void api_listener_set_idle(struct MHD_Connection *connection, bool is_idle);

/* For MHD_OPTION_NOTIFY_CONNECTION. */
void api_listener_notify(void *server_thread, struct MHD_Connection *connection,
                         void **socket_context, enum MHD_ConnectionNotificationCode what);
