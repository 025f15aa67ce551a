/*
 * Placement constraints and strategies of a group of tasks, prepared for use.
 */
#pragma once

#include "scheduler/placement/strategy_order.h"
#include "scheduler/view/expression.h"

/* All zeroes is empty: call rules_set(). */
struct rules {
    bool distinct;               /* distinctInstance: one task of the group on a worker. */
    struct expression *platform; /* What the task definition requires of a worker; NULL: nothing. */
    struct expression *subnets;  /* Only explains failures: other rules imply it. May be NULL. */
    struct expression **members; /* memberOf: all must allow the worker. */
    size_t member_count;
    struct order order;
};

/* Replace the rules with a copy of `to`. */
void rules_set(struct view *view, struct rules *rules, const struct view_rules *to);
void rules_fini(struct view *view, struct rules *rules);
