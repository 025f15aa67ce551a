/*
 * Probes other machines, many at a time. Calls block.
 */
#pragma once

#include <ifaddrs.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "server/base/scope.h"

enum probe_kind {
    /* Start a TCP handshake, and reset it before the last step. The server's program does not see
     * it, so a load balancer neither counts it nor connects to a target. */
    PROBE_CONNECT,
    /* Send pings as large as the kernel believes that the path allows, and small ones. */
    PROBE_MTU,
};

enum probe_result {
    PROBE_SILENT, /* No response in time. */
    PROBE_PASSED,
    PROBE_CLOSED,     /* The machine responds, but nothing listens. */
    PROBE_REJECTED,   /* By ICMP, or for lack of a route; see `error`. */
    PROBE_ONLY_SMALL, /* Packets of `mtu` bytes are lost without notice. */
    PROBE_IMPOSSIBLE, /* This process could not send it; see `error`. */
};

struct probe {
    enum probe_kind kind;
    struct sockaddr_storage to;

    enum probe_result result;
    int error; /* An errno. */
    int mtu;
};

enum {
    PROBES_AT_ONCE = 512,
    /* Workers recognize PROBE_CONNECT by this unusual TTL, and let it bypass the overlay, so that
     * it tests the path of clients. */
    PROBE_TTL = 200,
};

/* Set the results. Takes at most `timeout_ms` for each PROBES_AT_ONCE. */
void probes_run(struct probe *probes, size_t count, unsigned timeout_ms);

/* Resolve a host name, or parse an address of either family. */
bool probe_resolve(const char *host, uint16_t port, struct sockaddr_storage *out);

/* Return this machine's addresses, or NULL. The caller frees them with freeifaddrs(). */
struct ifaddrs *own_addresses_read(void);

/* Return the interface that has the address, or NULL if it is another machine's. A probe of one's
 * own address says nothing about network or firewall. */
const char *own_interface_of(const struct ifaddrs *all, const struct sockaddr_storage *address);

SCOPED(struct ifaddrs *, freeifaddrs);
