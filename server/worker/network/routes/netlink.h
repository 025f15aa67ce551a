/*
 * Synchronous netlink requests to the kernel, over libmnl. All calls block briefly.
 */
#pragma once

#include <libmnl/libmnl.h>
#include <stdbool.h>
#include <stdint.h>

#include "server/base/scope.h"

struct netlink;

/* Open a socket on a bus such as NETLINK_ROUTE. The caller closes *out. */
int netlink_open(int bus, struct netlink **out);
void netlink_close(struct netlink *netlink); /* Accepts NULL. */
SCOPED(struct netlink *, netlink_close);

/* Subscribe to a multicast group, such as RTNLGRP_IPV4_ROUTE. Send no requests on that socket. */
int netlink_subscribe(struct netlink *netlink, int group);

/* Start the next request with a copy of its family's header. The caller may add up to 900 bytes of
 * attributes to the returned message, which is valid until it is sent. */
struct nlmsghdr *netlink_begin(struct netlink *netlink, uint16_t type, uint16_t flags,
                               const void *header, size_t header_len);

/* Send the request and wait for the kernel's result. `each`, which may be NULL, is called for every
 * message before the result. */
typedef void netlink_each(void *context, const struct nlmsghdr *message);
int netlink_request(struct netlink *netlink, netlink_each *each, void *context);

/* Call `each` for every notification that has arrived, without blocking. -ENOBUFS: some were
 * lost. */
int netlink_drain(struct netlink *netlink, netlink_each *each, void *context);

/* Find an attribute in a message whose family header has `header_len` bytes. Returns a pointer into
 * `message`, or NULL. */
const struct nlattr *netlink_find(const struct nlmsghdr *message, size_t header_len, uint16_t type);

/* The same inside a nested attribute, which may be NULL. */
const struct nlattr *netlink_find_in(const struct nlattr *nest, uint16_t type);

/* Copy an attribute to `out`. Returns false if there is none of this type and length. */
bool netlink_attribute(const struct nlmsghdr *message, size_t header_len, uint16_t type, void *out,
                       size_t len);
