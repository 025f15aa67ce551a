/*
 * Lets the leader pass on one reboot at a time. `cais machines reboot` checks the cluster's health
 * first, but a machine that was just asked to reboot still looks healthy to another such command.
 *
 * The lock is only in the leader's memory. It has no I/O and no clock.
 */
#pragma once

#include <stdbool.h>

#include "proto/ask.pb-c.h"
#include "server/base/bytes.h"

enum {
    REBOOT_LOCK_MS = 120000, /* By then a machine that goes down is no longer healthy. */
    /* The last leader may have retired for a reboot. Its silence shows within this time. */
    REBOOT_LOCK_NEW_LEADER_MS = 4000,
};

/* A zeroed lock is free. */
struct reboot_lock {
    uint64_t until_ms;
    char *node, *boot_id; /* From the request that took it, or NULL. */
};

/* Take the lock for a Reboot request. Return NULL, or a static message if it is held. */
const char *reboot_lock_take(struct reboot_lock *lock, const Ask__Question *request,
                             uint64_t now_ms);

/* Release the lock if the response to this request shows that the reboot has failed or is over. */
void reboot_lock_observe(struct reboot_lock *lock, const Ask__Question *request,
                         struct bytes frames);

/* Call this regularly while this manager does not lead. */
void reboot_lock_follow(struct reboot_lock *lock, uint64_t now_ms);

/* Release the lock, and free its strings. */
void reboot_lock_release(struct reboot_lock *lock);
