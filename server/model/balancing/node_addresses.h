/*
 * Parses the listen addresses of a load balancer node: the value of `cais worker --balancer` and of
 * the worker attribute of that name. It is a list of IPv4 addresses and ranges:
 * "10.0.0.5,10.0.0.8-10.0.0.12". A + may add one address that is shared with other nodes:
 * "10.0.0.5+10.0.0.100". All load balancers are served on the shared address, as long as their
 * ports differ.
 *
 * `--balancer-ipv6` gives the IPv6 counterpart of the first address. The other addresses map to the
 * IPv6 addresses that follow it, so two load balancers share an IPv6 address only if they share an
 * IPv4 address.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Worker attribute names. */
#define BALANCER_ATTRIBUTE      "cais.balancer"
#define BALANCER_IPV6_ATTRIBUTE "cais.balancer-ipv6"
/* Only managers of 0.4.0 read it. */
#define BALANCER_UDP_ATTRIBUTE  "cais.capability.udp-listeners"

enum { NODE_ADDRESS_CHARS = 15, NODE_IPV6_CHARS = 45, NODE_ADDRESSES_MAX = 1024 };

/* Check that the list has 1 to NODE_ADDRESSES_MAX addresses. */
bool node_addresses_are_valid(const char *text);

/* Count the addresses, excluding the shared one. Returns 0 if the list is invalid. */
uint32_t node_addresses_count(const char *text);

/* Return whether `address` is in the list or is the shared address. */
bool node_addresses_contain(const char *text, const char *address);

/* Get the address for a load balancer's 0-based place (state.LoadBalancer.place). Places beyond the
 * last address wrap around. Returns false if the list is invalid. */
bool node_address_at(const char *text, uint32_t place, char out[NODE_ADDRESS_CHARS + 1]);

/* Get the address that is shared with other nodes. Returns false if there is none. */
bool node_address_shared(const char *text, char out[NODE_ADDRESS_CHARS + 1]);

/* Check for a unicast IPv6 address that needs no zone index. NULL is invalid. */
bool node_ipv6_is_valid(const char *first_ipv6);

/* The IPv6 counterpart of node_address_at(). Returns false if either string is NULL or invalid. */
bool node_ipv6_at(const char *text, const char *first_ipv6, uint32_t place,
                  char out[NODE_IPV6_CHARS + 1]);
