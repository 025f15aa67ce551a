/*
 * Virtual addresses of services (docs/reference/virtual-addresses.md).
 *
 * They are translated inside the calling task's network, so no packet on a link has one. They come
 * from the reserved block 240.0.0.0/4, where they hide no host that a task might call.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define VIRTUAL_BLOCK "244.0.0.0/8"
#define VIRTUAL_FIRST 0xf4000000u

enum {
    VIRTUAL_ADDRESSES = 1 << 24,
    VIRTUAL_SERVICES_MAX = 1000, /* Every task's network has the rules for all of them. */
};

static inline bool address_is_virtual(uint32_t address)
{
    return address - VIRTUAL_FIRST < VIRTUAL_ADDRESSES;
}
