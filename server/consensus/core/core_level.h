/*
 * The cluster's level as this manager knows it: what the log may contain (proto/level/level.h), and
 * when the leader raises it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "proto/level/version.h"
#include "proto/limits/consensus.h"
#include "proto/peer.pb-c.h"

struct call;
struct core;
struct txn;

/* A manager's software version, as it reported it. */
struct manager_level {
    uint64_t id; /* 0 if the slot is free. */
    uint32_t highest;
    char release[VERSION_TEXT_BYTES];
};

struct core_level {
    uint32_t now;      /* The level according to the applied entries. */
    bool is_known;     /* The settings, which hold the level, exist. */
    uint32_t proposed; /* The level that this leader has proposed, or 0. */
    struct manager_level managers[LIMIT_MANAGERS];
};

/* Read the level stored in a state. Returns TABLE_ABSENT if there is none yet, or -ENOPKG if this
 * program does not support it or may not rise to it; this manager must then not adopt the state. */
int core_find_level(const struct core *core, struct txn *txn, uint32_t *out);
/* Load the level of this manager's state on opening. Returns -ENOPKG as above. */
int core_load_level(struct core *core, struct txn *txn);
/* Handle an applied entry that sets the level. Returns -ENOPKG as above. */
int core_set_level(struct core *core, uint64_t level);
/* Return the level according to the applied entries. */
uint32_t core_level_now(const struct core *core);
/* Return whether that level has a change of server/migrations/state/levels.h. */
bool core_level_has(const struct core *core, uint32_t change);
/* Return whether the level is too low to serve at. The leader then only raises it, or changes the
 * members that hold it back. */
bool core_is_upgrading(const struct core *core);
/* Return the level that a manager supports; the result's id is 0 if it has not reported one. */
struct manager_level core_level_of(const struct core *core, uint64_t id);
/* Return whether the log may contain this message. */
bool core_level_allows(const struct core *core, const ProtobufCMessage *message);

/* Return a copy of the command without what the level does not allow, or NULL if it allows
 * everything. The caller frees the result. */
Command__Command *core_level_trimmed(const struct core *core, const Command__Command *command);
/* Return a problem that explains why the level does not allow this call's request, and what to do.
 * The caller frees it. */
Command__Problem *core_level_problem(const struct core *core, const struct call *call);
/* Return NULL if a joining manager's version fits the cluster's level, or else an error message
 * that the caller frees. */
char *core_level_check_join(const struct core *core, const Peer__Join *join);
void lead_level_turn(struct core *core); /* On the leader, raise the level to that. */
