/*
 * The host's network interfaces and their addresses. `netlink` is a NETLINK_ROUTE socket, and
 * `device` is an interface index.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/model/network/cidr.h"
#include "server/worker/network/routes/netlink.h"

struct interface_address {
    struct cidr address; /* A single address, with a full-length prefix. */
    uint8_t prefix;      /* Prefix length of the attached network. */
    int device;
};

struct interface_addresses {
    struct interface_address *list;
    size_t count;
};

/* Read all addresses. Call interface_addresses_free() on *out even after a failure. */
int interface_addresses_read(struct netlink *netlink, struct interface_addresses *out);
void interface_addresses_free(struct interface_addresses addresses);
SCOPED(struct interface_addresses, interface_addresses_free);

/* Return a pointer into `addresses`, or NULL if the host does not have the address. */
const struct interface_address *interface_address_find(const struct interface_addresses *addresses,
                                                       const struct cidr *address);

/* The network segment of a worker's address. */
struct segment {
    int device;   /* 0: no interface has the address. */
    uint32_t mtu; /* 0 without a device. */
    /* 0: the address is IPv6, or the interface has no neighbours to route through. */
    uint8_t prefix;
    struct cidr link_local; /* The IPv6 address at which neighbours reach the host; all 0: none. */
};

int segment_read(struct netlink *netlink, const struct interface_addresses *addresses,
                 const struct cidr *address, struct segment *out);

/* Add an address, unless the interface already has it. Its prefix is that of its network, and it
 * keeps its host bits. */
int interface_address_add(struct netlink *netlink, int device, const struct cidr *address);

/* Add an address to the loopback interface, or remove it. Idempotent. */
int loopback_add(struct netlink *netlink, const struct cidr *address);
int loopback_remove(struct netlink *netlink, const struct cidr *address);

/* Create an interface of a kind such as "wireguard". Returns -EOPNOTSUPP if the kernel does not
 * support the kind. */
int interface_create(struct netlink *netlink, const char *name, const char *kind);

bool interface_is_bridge(struct netlink *netlink, int device);

/* An `mtu` of 0 leaves the MTU as it is. */
int interface_set_up(struct netlink *netlink, int device, uint32_t mtu);

/* Remove an interface, if it exists. */
int interface_remove(struct netlink *netlink, const char *name);
