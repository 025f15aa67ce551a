/*
 * The other workers' machines that have stopped answering this one (machine_watch.h).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/model/network/subnet_set.h"

enum { SILENCE_DEAD_MS = 5000 }; /* A shorter silence resets no connection. */

struct silent_machine {
    uint32_t subnet;  /* Of its tasks. */
    uint32_t address; /* Where it publishes ports; 0 if that is not IPv4. */
    bool is_dead;     /* It has been silent for SILENCE_DEAD_MS. */
};

/* A zeroed struct is empty. */
struct silent_machines {
    struct silent_machine *list;
    size_t count;
    /* The subnets of the machines that do answer. One that never has is in neither. */
    struct subnet_set answering;
};

/* Return the machine that has this address, or a task at it, or else NULL. */
static inline const struct silent_machine *silent_machines_find(struct silent_machines machines,
                                                                uint32_t address)
{
    for (size_t i = 0; i < machines.count; i++)
        if (address == machines.list[i].address ||
            address - machines.list[i].subnet < WORKER_SUBNET_ADDRESSES)
            return &machines.list[i];
    return NULL;
}
