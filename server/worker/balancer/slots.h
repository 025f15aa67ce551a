/*
 * The places for targets in a HAProxy backend. Each is a `server` line that any target may have
 * later, so targets come and go without a reload: only when there are more of them than slots.
 *
 * A slot's target changes only while HAProxy sends nothing there: first the slot is closed, then
 * its sessions end, and then it gets another address.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/scope.h"

struct slot_state {
    char address[INET6_ADDRSTRLEN]; /* "": any will do. */
    uint32_t port;
    bool is_open; /* It gets new requests. */
};

struct slot {
    uint64_t target; /* Its number; 0: the slot is free. */
    bool is_leaving; /* The target is no longer there. */
    bool is_to_cut;  /* Once the slot is closed, what is left at it is cut off. */
    struct slot_state wanted;
    struct slot_state found; /* What HAProxy has, as far as we know. Port 0: no such slot. */
    uint32_t sessions;       /* Of all of HAProxy's processes at this target, at the last look. */
    bool is_looked_at;       /* `sessions` is of a time after the slot was closed. */
};

/* Of one target group. All zeroes: none yet. */
struct slots {
    uint64_t group;
    struct slot *items;
    size_t count;
};

void slots_fini(struct slots *slots);

/* Have this many at least; new ones are free and closed. */
void slots_grow(struct slots *slots, size_t count);

/* How many slots a backend should have that has to grow for this many targets. */
size_t slots_for(size_t targets);

/* The index of the target's slot, looked for from `at` on, then before that. */
#define NO_SLOT SIZE_MAX
size_t slots_find(const struct slots *slots, uint64_t target, size_t at);

/* Give the target a free slot, closed at first. NULL: there is none. */
struct slot *slots_take(struct slots *slots, uint64_t target, const char *address, uint32_t port);

/* The target has gone. Its slot is free when nothing is left at it. */
void slot_leave(struct slot *slot);

/* Free the slot if it can be. Call after each look. */
void slot_settle(struct slot *slot);

/* What to tell HAProxy next, so that the slot becomes what it should be. */
enum slot_command {
    SLOT_FITS,    /* Nothing. */
    SLOT_CLOSE,   /* No new requests. */
    SLOT_ADDRESS, /* Another address or port. */
    SLOT_OPEN,
    SLOT_CUT, /* End what is left. */
};
enum slot_command slot_next(const struct slot *slot);

/* HAProxy has carried it out. */
void slot_done(struct slot *slot, enum slot_command command);
