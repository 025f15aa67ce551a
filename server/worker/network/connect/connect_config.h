/*
 * Renders the configuration that routes a task's connections through its Service Connect proxy.
 * Does no I/O.
 *
 * The proxy listens for endpoint n at 127.0.255.n, always on CONNECT_PORT. /etc/hosts maps a name
 * to the address of its first endpoint, and the packet filter redirects each address and port to
 * its listener. So the proxy occupies none of the ports that containers use. The addresses are
 * within the loopback network even in a lab (network_namespace.h).
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "proto/worker.pb-c.h"
#include "server/base/bytes.h"

enum {
    CONNECT_PORT = 51681, /* Next to the ports in network_namespace.h. */
    CONNECT_USER = 65534, /* The proxy runs as nobody. */
};

#define CONNECT_TABLE "cais_connect"

/* Return whether a task needs a proxy. `assignment` may be NULL. */
bool connect_is_wanted(const Worker__Assignment *assignment);

/* Return whether the endpoints can be rendered safely. The functions below may be called only if
 * so. */
bool connect_is_valid(const Worker__Connect *connect);

struct sockaddr_in connect_listener(size_t endpoint_index);

/* Append lines for /etc/hosts. */
void connect_write_hosts(const Worker__Connect *connect, struct buffer *out);

/* Append the nft rules for each of the task's network namespaces. */
void connect_write_rules(const Worker__Connect *connect, struct buffer *out);

struct connect_config {
    const Worker__Connect *connect;
    const char *dns_server; /* An IPv4 address. */
    const char *task_id;    /* Determines which tasks of a large service are used as targets. */
    int stats_fd;
    const int *listeners; /* For each endpoint, one socket per namespace. */
    size_t netns_count;
};

/* Append HAProxy's configuration. An endpoint's section is named DISCOVERY_NAME:REGISTRY_SEQ, with
 * the number in hex. Its fallback (proxy_fallback.h) has no colon in its name. */
void connect_write_config(const struct connect_config *config, struct buffer *out);
