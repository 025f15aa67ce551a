/*
 * Switches on the forwarding of packets, which tasks need, without making the machine a router.
 *
 * The kernel's switch applies to all networks of the machine. So whoever finds it off first adds a
 * table that drops what no task or other container sends or receives. Like the switch, that table
 * outlasts the worker. A machine that already forwards is left as it is.
 */
#pragma once

#include <stdbool.h>

int ip_forwarding_enable(bool is_ipv6);

/* Return whether a worker has switched forwarding on since the boot, and so there must be a table.
 * Never blocks. */
bool ip_forwarding_is_confined(void);

/* Return whether such a table has been removed, as by `nft flush ruleset`. Never blocks. */
bool ip_forwarding_lacks_table(void);

/* Add the tables again that have been removed. */
int ip_forwarding_restore(void);

/* Remove the tables until the next boot, so that the machine routes between its networks. */
int ip_forwarding_release(void);
