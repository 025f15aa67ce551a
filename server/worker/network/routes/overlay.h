/*
 * A worker's end of the overlay: a WireGuard interface, such as wgcais7-203 for the bridge
 * cais7-203.
 *
 * It uses kernel WireGuard if available, and otherwise a TUN device of wireguard-go, which keeps
 * running until the interface is removed. `wg` configures both, so an agent need not know which
 * kind the previous agent created. All calls may block.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"
#include "server/worker/network/network_subnet.h"
#include "server/worker/network/routes/route_plan.h"

enum {
    OVERLAY_PORT = 4514,
    OVERLAY_PORTS = 16, /* Consecutive ports to try, for several workers on one host. */
};

/* Return why this host cannot have an overlay and how to fix that, or NULL if it can. The caller
 * frees the result. */
char *overlay_unavailable_reason(void);
bool overlay_is_in_kernel(void);

void overlay_public_key(const uint8_t private_key[OVERLAY_KEY_BYTES],
                        uint8_t out[OVERLAY_KEY_BYTES]);

/* Return the interface name. The caller frees the result. */
char *overlay_name(const struct worker_net *net);

/* Reserve the worker's UDP port: its current one, or the lowest from `first` that no other local
 * worker has reserved and no program uses. Returns -EADDRINUSE if there is none. */
int overlay_reserve_port(const struct worker_net *net, uint16_t first, uint16_t *out);

/* Append the configuration for `wg`. A peer may send from its subnet and its host's addresses;
 * WireGuard drops everything else. */
void overlay_write(const uint8_t private_key[OVERLAY_KEY_BYTES], uint16_t port,
                   const struct route_plan *plan, struct buffer *out);

/* The following functions return NULL, or an error message that the caller frees. */

/* Create the interface if it is missing, and bring it up. `segment_mtu` is the MTU of the
 * underlying network. */
char *overlay_bring_up(struct netlink *netlink, const struct worker_net *net, uint32_t segment_mtu,
                       int *out_device);

/* Apply the configuration. Peers that remain keep their sessions. */
char *overlay_configure(const struct worker_net *net, const struct buffer *configuration);
