/*
 * IPv4 has a switch for forwarding on each interface, besides the machine's (ip_forwarding.h). It
 * applies to the packets that arrive there, and those for tasks may arrive anywhere.
 *
 * An interface of the machine that is found switched off first gets a table that drops what it
 * would forward to anything but tasks. Like the switch, that table outlasts the worker.
 */
#pragma once

#include <stdbool.h>

/* Return whether an interface is switched off, or has lost its table. Never blocks. */
bool interface_forwarding_has_drifted(void);

/* Switch all on, and add their tables. Call after ip_forwarding_enable(). */
int interface_forwarding_restore(void);
