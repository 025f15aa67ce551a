/*
 * Port ranges of workers, which managers also need to know (docs/guides/requirements.md).
 */
#pragma once

enum {
    /* The target of a volume's move takes the first free one. */
    LINK_FIRST_PORT = 4530,
    LINK_LAST_PORT = 4561,
    /* The dynamic range is above the kernel's default ephemeral range (32768 to 60999), so that
     * outgoing connections cannot take a port first. */
    PORT_DYNAMIC_FIRST = 61000,
    PORT_DYNAMIC_LAST = 65535,
};
