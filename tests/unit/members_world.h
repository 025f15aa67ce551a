/*
 * Helpers that change Raft membership as the owner of a node would.
 */
#pragma once

#include "tests/unit/raft_world.h"

static struct server *joiner;
static uint64_t changed_at;
static int outcome;
static uint64_t target;

static inline void add(struct server *server)
{
    outcome = raft_node_add(server->node, &joiner->member, &changed_at);
}

static inline void promote(struct server *server)
{
    outcome = raft_node_assign(server->node, target, MEMBER_VOTER, &changed_at);
}

/* Make one membership change and run until all reachable servers have applied it. */
static inline void change(action what, uint64_t id)
{
    target = id;
    turn(leader(), what);
    ck_assert_int_eq(outcome, 0);
    run(200);
}

static inline void join(void)
{
    joiner = open_one();
    may_refuse = true;
    start(joiner);
    change(add, joiner->id);
}

static inline enum member_role role_at(const struct server *server, uint64_t id)
{
    size_t count;
    const struct member *members = raft_node_members(server->node, &count, NULL);
    const struct member *found = member_find(members, count, id);

    return found ? found->role : MEMBER_SPARE;
}
