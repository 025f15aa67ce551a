/*
 * Tests whether this process could listen on an address, and explains why not. HAProxy rejects its
 * whole configuration if it cannot open a single listener.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Return 0, or -EADDRINUSE, -EACCES, -EADDRNOTAVAIL, -EINVAL, ... */
int bind_trial(const char *address, uint32_t port);

/* Like bind_trial(), for an address shared with other nodes: the machine need not have it now, and
 * nodes of the same user on this machine may listen there too. */
int bind_shared_trial(const char *address, uint32_t port);

/* Either of those, as the UDP relay would bind. */
int bind_udp_trial(const char *address, uint32_t port, bool is_shared);

/* "10.0.0.5:80" or "[2001:db8::5]:80". The caller frees the result. */
char *bind_text(const char *address, uint32_t port);

/* Return a user-facing message with a remedy for the bind error `r`. -EBUSY stands for a
 * manager's port. The caller frees the result. */
char *bind_problem(const char *address, uint32_t port, int r);
