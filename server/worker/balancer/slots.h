/*
 * The slots for targets in an HAProxy backend. Each slot is a `server` line that can be reassigned
 * to any target, so targets come and go without a reload. A reload is needed only when there are
 * more targets than slots.
 *
 * A slot's target changes only while HAProxy sends nothing to it: first the slot is closed, then
 * its sessions end, and then it gets a new address.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/scope.h"

struct slot_state {
    char address[INET6_ADDRSTRLEN]; /* "" if any address will do. */
    uint32_t port;
    bool is_open; /* The slot gets new requests. */
};

struct slot {
    uint64_t target; /* The target's number; 0 if the slot is free. */
    bool is_leaving; /* The target has been removed. */
    bool must_cut;   /* Cut the remaining sessions once the slot is closed. */
    struct slot_state wanted;
    /* HAProxy's last known state. Port 0 means that it has no such slot. */
    struct slot_state found;
    uint32_t sessions;  /* Sessions at this target in all HAProxy processes, as of the last poll. */
    uint64_t closed_ms; /* When this agent last closed the slot, or 0. */
    bool is_polled;     /* `sessions` was polled after the slot was closed. */
};

/* The slots of one target group. A zeroed struct is empty. */
struct slots {
    uint64_t group;
    struct slot *items;
    size_t count;
};

void slots_fini(struct slots *slots);

/* Grow to at least `count` slots. New slots are free and closed. */
void slots_grow(struct slots *slots, size_t count);

/* Return the number of slots for a backend that must grow to fit this many targets. */
size_t slots_for(size_t targets);

/* slots_find() returns the index of the target's slot, searching from `at` and wrapping around, or
 * else NO_SLOT. */
#define NO_SLOT SIZE_MAX
size_t slots_find(const struct slots *slots, uint64_t target, size_t at);

/* Assign a free slot to the target; the slot starts closed. Return NULL if none is free. */
struct slot *slots_assign(struct slots *slots, uint64_t target, const char *address, uint32_t port);

/* Mark the slot's target as removed. The slot becomes free once it has no sessions. */
void slot_leave(struct slot *slot);

/* Free the slot if its target was removed and it has no sessions. Call after each poll. */
void slot_free_if_idle(struct slot *slot);

/* The next command that HAProxy needs to bring a slot to its desired state. */
enum slot_command {
    SLOT_IN_SYNC, /* No command is needed. */
    SLOT_CLOSE,   /* Stop sending new requests. */
    SLOT_ADDRESS, /* Change the address or port. */
    SLOT_OPEN,
    SLOT_CUT, /* Shut down the remaining sessions. */
};
enum slot_command slot_next(const struct slot *slot);

/* Record that HAProxy has executed `command`. */
void slot_done(struct slot *slot, enum slot_command command);
