/*
 * What a node knows of the best other node for a floating address. Only the leader reports that,
 * and the last report stays valid while no leader responds. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "proto/balancer.pb-c.h"

struct rival {
    uint32_t priority; /* 0: there is no rival. */
    /* The report came while this node held the address. So the address does not go round while no
     * manager responds. */
    bool is_fresh;
    bool is_used; /* The report has caused a handover. */
};

static inline void rival_update(struct rival *rival, const Balancer__BalanceResponse *response,
                                const char *address, bool is_held)
{
    uint32_t priority = 0;

    for (size_t i = 0; i < response->n_rivals; i++)
        if (strcmp(response->rivals[i]->address, address) == 0)
            priority = response->rivals[i]->priority;
    if (!response->may_lack_rivals || priority >= rival->priority)
        *rival = (struct rival){.priority = priority, .is_fresh = is_held};
}
