/*
 * How well a node would serve at a floating address, as a VRRP priority from 1 to 254. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { PRIORITY_LAST_RESORT = 1 };

/* In order of importance. */
struct merits {
    bool has_all_listeners;
    bool has_api;    /* The address has the API, and this machine's manager offers it. */
    bool is_staying; /* The worker is not draining, and its zone is open. */
    uint32_t rank;   /* As in balancer.FloatingAddress. */
};

/* Neighbouring ranks are 9 apart, so that their nodes try to take over 9 ms apart. */
static inline uint32_t priority_of(struct merits merits)
{
    return PRIORITY_LAST_RESORT + 1 + 128u * merits.has_all_listeners + 64u * merits.has_api +
           32u * merits.is_staying + (merits.rank < 3 ? 9 * (3 - merits.rank) : 0);
}
