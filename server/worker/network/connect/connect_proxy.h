/*
 * A task's Service Connect proxy: an HAProxy that is a child of the task's supervisor, and runs as
 * user nobody in the task's network namespace (in bridge mode, in that of its first container).
 *
 * The supervisor holds the listening sockets, in each of the task's namespaces. So connections wait
 * instead of being refused while the proxy starts or restarts. The proxy exits with the supervisor.
 *
 * Its files in the task's directory are its configuration and a statistics socket.
 */
#pragma once

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/supervise.pb-c.h"

#define CONNECT_FILE   "connect.cfg"
#define CONNECT_SOCKET "connect.sock"

/* Return whether this machine can run proxies. */
bool connect_is_offered(void);

/* Redirect the endpoints' addresses to the proxy's listeners. Runs nft, so call it while the task
 * is being prepared. Return NULL, or an error message that the caller frees. */
char *connect_prepare(const Supervise__Spec *spec, const Supervise__Network *network);

struct connect_proxy;

/* Start the proxy, in the task's directory. Borrows `spec` until the proxy is closed. Return NULL
 * and set *out, which stays NULL if the task needs no proxy; or return an error message that the
 * caller frees. */
char *connect_proxy_open(const Supervise__Spec *spec, const Supervise__Network *network,
                         struct connect_proxy **out);

/* All of the following functions accept a NULL `proxy`. Closing does not terminate the process. */
void connect_proxy_close(struct connect_proxy *proxy);

/* Call for each child that has exited. If it was the proxy, a later connect_proxy_tick() restarts
 * it. If it keeps exiting and is given up, return an error message that the caller frees. */
char *connect_proxy_exited(struct connect_proxy *proxy, pid_t pid, int code);

/* Restart the proxy if that is due. Lowers *next_ms to when the next call is needed. */
void connect_proxy_tick(struct connect_proxy *proxy, uint64_t now_ms, uint64_t *next_ms);

/* Return the descriptor of the proxy's output, which connect_proxy_drain_log() copies to its
 * log. */
struct pollfd connect_proxy_poll(const struct connect_proxy *proxy);
void connect_proxy_drain_log(struct connect_proxy *proxy);
