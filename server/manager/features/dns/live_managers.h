/*
 * The addresses of the managers that are alive, as one manager sees them: its own, and those of the
 * members that have a connection to it. Written on the core's loop, and read on any thread.
 */
#pragma once

#include "proto/limits/consensus.h"
#include "server/consensus/members/member.h"
#include "server/model/network/cidr.h"

#define MANAGERS_NAME "managers.elb.internal"

struct live_managers;

struct live_managers *live_managers_new(uint64_t self);
void live_managers_free(struct live_managers *live);

/* Copies `members`. */
void live_managers_set_members(struct live_managers *live, const struct member *members,
                               size_t count);
void live_managers_set_connected(struct live_managers *live, uint64_t id, bool is_connected);

bool live_managers_is_self(const struct live_managers *live, uint64_t id);

/* Copy all members, alive or not, and return their number. Accepts NULL. */
size_t live_managers_members(struct live_managers *live, struct member out[LIMIT_MANAGERS]);

/* Return the number of addresses. A manager that advertises a host name has none. Accepts NULL. */
size_t live_managers_read(struct live_managers *live, struct cidr out[LIMIT_MANAGERS]);
