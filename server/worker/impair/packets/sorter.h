/*
 * The nftables tables that sort a namespace's packets into queues. They are owned by the sorter's
 * socket: no other process can change them, and the kernel removes them when it is closed.
 *
 * They are written through netlink, because an owned table created by the nft program would vanish
 * when nft exits.
 */
#pragma once

#include "server/worker/impair/packets/packets.h"

/* A packet passes through every stage of its direction, so it can wait in one queue per stage. */
enum stage {
    STAGE_OUT,       /* Loss and bandwidth of outgoing packets. */
    STAGE_OUT_DELAY, /* Delay of outgoing packets other than TCP. */
    STAGE_REPLIES,   /* Delay of outgoing TCP, applied to the returning packets. */
    STAGE_IN,
    STAGES,
};

struct sorting {
    enum stage stage;
    const struct packets_match *match;
    uint16_t queue; /* 0 lets the packets pass. */
};

struct sorter;

/* Create the tables in this thread's network namespace. Close *out with sorter_close(). */
int sorter_open(struct sorter **out);
void sorter_close(struct sorter *sorter); /* Accepts NULL. */

/* Replace all rules atomically. In each stage the first matching rule applies. Borrows
 * `sortings`. */
int sorter_set(struct sorter *sorter, const struct sorting *sortings, size_t count);

SCOPED(struct sorter *, sorter_close);
