/*
 * Port ranges of workers, which managers also need to know (docs/guides/requirements.md).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum {
    /* The default ports of managers, and of the overlay. */
    PORT_OWN_FIRST = 4510,
    PORT_OWN_LAST = 4514,
    /* The target of a volume's move takes the first free one. */
    LINK_FIRST_PORT = 4530,
    LINK_LAST_PORT = 4561,
    /* The dynamic range is above the kernel's default ephemeral range (32768 to 60999), so that
     * outgoing connections cannot take a port first. */
    PORT_DYNAMIC_FIRST = 61000,
    PORT_DYNAMIC_LAST = 65535,
};

/* Return whether no task or listener may have this port of a machine. It would keep it from a
 * manager that restarts, or put the manager behind its own security groups. */
static inline bool port_is_own(uint32_t port)
{
    return port >= PORT_OWN_FIRST && port <= PORT_OWN_LAST;
}

#define PORT_OWN_TEXT "Cais reserves the ports 4510 to 4514 of its machines: choose another."
