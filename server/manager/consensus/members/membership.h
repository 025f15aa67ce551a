/*
 * Changes of the set of managers, as the core's turn sees them. Only the files in this directory
 * use the fields of struct membership.
 */
#pragma once

#include "proto/base/list.h"
#include "server/manager/consensus/members/member.h"

struct call;
struct core;

struct membership {
    struct list joining;  /* Managers that have requested to join. */
    struct list admitted; /* Joining managers to respond to after the commit. */
    uint64_t check_at_ms; /* When the leader next checks who votes. */
};

void membership_init(struct membership *membership);

/* ---- admission.c: joining managers */

int admission_turn(struct core *core);
/* Send the responses, after the commit. */
void admission_finish(struct core *core);
void admission_stop(struct core *core);

/* ---- member_changes.c: the operator's calls about managers */

/* Needs a ready leader. */
int manage_begin(struct core *core, struct call *call);
void manage_turn(struct core *core);
/* Return whether this manager, as leader, has recently received anything from the member. */
bool manage_is_reachable(const struct core *core, const struct member *member);

/* ---- lead_members.c: choosing the voters; needs a ready leader */

int lead_members_turn(struct core *core);
