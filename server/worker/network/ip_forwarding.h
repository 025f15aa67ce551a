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
