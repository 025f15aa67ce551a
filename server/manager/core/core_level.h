/*
 * The cluster's level as this manager knows it: what the log may hold (proto/level/level.h), and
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

/* A manager's program, by its own word. */
struct manager_level {
    uint64_t id; /* 0: free. */
    uint32_t highest;
    char release[VERSION_TEXT];
};

struct core_level {
    uint32_t now;    /* The level, as of what was applied. */
    bool is_known;   /* The settings exist, which hold the level. */
    uint32_t wanted; /* The level that this leader has proposed; or 0. */
    struct manager_level of[LIMIT_MANAGERS];
};

/* The level stored in a state. TABLE_ABSENT: none yet. -ENOPKG: one that this program does not
 * know, or may not rise to: the state must not become this manager's. */
int core_find_level(const struct core *core, struct txn *txn, uint32_t *out);
/* Load the level of our own state, when it is opened. -ENOPKG: as above. */
int core_load_level(struct core *core, struct txn *txn);
/* An entry that sets the level was applied. -ENOPKG: as above. */
int core_take_level(struct core *core, uint64_t level);
/* What this manager's program knows; id 0: it has not said. */
struct manager_level core_level_of(const struct core *core, uint64_t id);
/* May the log hold this message? */
bool core_level_allows(const struct core *core, const ProtobufCMessage *message);

/* May this call's request go into the log? Fields that older managers would pass over are left out
 * of it from now on, until core_level_restore(). */
bool core_level_takes(const struct core *core, struct call *call);
void core_level_restore(struct call *call);
/* Gives a copy of the command without what the level does not allow; NULL: it allows all of it. */
Command__Command *core_level_trimmed(const struct core *core, const Command__Command *command);
/* Why the level does not allow this call's request, and what to do. Gives. */
Command__Problem *core_level_problem(const struct core *core, const struct call *call);
/* Why the level keeps a newcomer's program out of the cluster, as a sentence; NULL if it does not.
 * Gives. */
char *core_level_obstacle(const struct core *core, const Peer__Join *join);
uint32_t lead_common_level(const struct core *core); /* The highest that all members know. */
void lead_level_turn(struct core *core);             /* Leader: raise the level to that. */
