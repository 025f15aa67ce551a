/*
 * Changes of the set of managers, as the core's turn sees them. Only the files in this directory
 * use the fields of struct membership.
 *
 * A change takes effect before it commits, so one that counts on a dead member can cost the
 * majority. It therefore starts only when the members that it needs have acknowledged a new round
 * of heartbeats.
 */
#pragma once

#include "server/base/list.h"
#include "server/base/rng.h"
#include "server/consensus/core/turn.h"
#include "server/consensus/members/member.h"

enum { MEMBER_REACHABLE_MS = 2000 }; /* A member heard from within this time is reachable. */

struct call;

struct membership {
    struct core *core;
    const struct core_config *config;
    const struct turn *turn;
    struct rng *rng;
    struct list *calls; /* Calls that wait for a change. The core times them out. */

    struct list joining;   /* Managers that have requested to join. */
    struct list admitted;  /* Joining managers to respond to after the commit. */
    uint64_t check_at_ms;  /* When the leader next checks who votes. */
    uint64_t round;        /* The round that the leader's own change waits for, or 0. */
    uint64_t round_member; /* The member that the change is about. */
    uint64_t round_term;
    uint64_t round_ends_ms;
};

/* Borrows its arguments for the lifetime of `membership`. */
void membership_init(struct membership *membership, struct core *core,
                     const struct core_config *config, const struct turn *turn, struct rng *rng,
                     struct list *calls);

/* ---- admission.c: joining managers */

/* As core_join(). */
void admission_add(struct membership *membership, uint64_t guest, Peer__PeerFrame *frame);
int admission_turn(struct membership *membership);
/* Send the responses, after the commit. */
void admission_finish(struct membership *membership);
void admission_stop(struct membership *membership);

/* ---- member_changes.c: the operator's calls about managers */

/* Needs a ready leader. */
int manage_begin(struct membership *membership, struct call *call);
void manage_turn(struct membership *membership);
uint64_t manage_silent_ms(const struct membership *membership, const struct member *member);
/* Return whether this manager, as leader, has recently received anything from the member. */
bool manage_is_reachable(const struct membership *membership, const struct member *member);

/* ---- lead_members.c: choosing the voters; needs a ready leader */

int lead_members_turn(struct membership *membership);
