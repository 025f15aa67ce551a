/*
 * Proxies operators' sessions between upgraded HTTP connections and this manager's DIR/ask.sock
 * (server/manager/remote/remote.h), where they are ordinary sessions.
 *
 * Each session has a thread, with one buffer in flight in each direction, so a slow end slows the
 * other. All functions are thread-safe.
 *
 * The thread uses the socket and TLS state of a suspended connection. libmicrohttpd's own upgrades
 * are not used, because 0.9.75 relays TLS through a buffer of four bytes.
 */
#pragma once

#include <microhttpd.h>

#include "server/base/bytes.h"

struct plugin_session;
struct session_proxies;
struct session_proxy;

struct session_proxies *session_proxies_new(void);

/* End all sessions and wait for their threads. Call this before the daemons are stopped. */
void session_proxies_stop(struct session_proxies *session_proxies);
void session_proxies_free(struct session_proxies *session_proxies);

/* Wait until no thread uses a connection that libmicrohttpd is closing. Call this for each such
 * connection. */
void session_proxies_await_closing(struct session_proxies *session_proxies);

/* Prepare a session that starts by sending `frames` to the manager in `dir`. If `dir` is NULL, the
 * frames are the whole response and go to the client. Copies `frames`. The caller frees *out.
 * Return -EAGAIN if there are too many sessions. */
int session_proxy_new(struct session_proxies *session_proxies, const char *dir, struct bytes frames,
                      struct session_proxy **out);

/* Make a proxy without frames serve AWS's plugin. Takes ownership of `plugin`. */
void session_proxy_set_plugin(struct session_proxy *session_proxy, struct plugin_session *plugin);

/* Suspend the connection, send it the HTTP response `head`, and start the session. Call from the
 * request handler, which must close the connection if this returns false, or when it is called
 * again. Always takes ownership of `session_proxy`. */
bool session_proxy_start(struct session_proxy *session_proxy, struct MHD_Connection *connection,
                         const char *head);

/* Free a proxy that was not started. Accepts NULL. */
void session_proxy_free(struct session_proxy *session_proxy);
