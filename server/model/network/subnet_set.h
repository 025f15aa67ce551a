/*
 * The subnets from which workers assign task addresses, and sets of them. 10.64.0.0/10 has 4,096
 * such subnets, each identified by its first address.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/model/task/task_network.h"

enum {
    WORKER_SUBNET_PREFIX = 22,
    WORKER_SUBNET_ADDRESSES = 1 << (32 - WORKER_SUBNET_PREFIX),
    WORKER_SUBNETS = SUBNET_PARTS * SUBNET_ADDRESSES / WORKER_SUBNET_ADDRESSES,
};

static inline bool worker_subnet_is_valid(uint32_t subnet)
{
    return vpc_has_address(subnet) && subnet % WORKER_SUBNET_ADDRESSES == 0;
}

/* Return the index of the subnet that contains an address in 10.64.0.0/10. */
static inline unsigned worker_subnet_index(uint32_t address)
{
    return address / WORKER_SUBNET_ADDRESSES % WORKER_SUBNETS;
}

static inline uint32_t worker_subnet_at(unsigned index)
{
    return 0x0a400000 + index * WORKER_SUBNET_ADDRESSES;
}

struct subnet_set {
    bool has[WORKER_SUBNETS];
};

/* Add the subnet that contains an address, if there is one. */
static inline void subnet_set_add(struct subnet_set *set, uint32_t address)
{
    if (vpc_has_address(address))
        set->has[worker_subnet_index(address)] = true;
}

static inline bool subnet_set_has(const struct subnet_set *set, uint32_t address)
{
    return vpc_has_address(address) && set->has[worker_subnet_index(address)];
}
