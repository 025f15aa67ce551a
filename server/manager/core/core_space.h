/*
 * A disk that is nearly full: what is kept in reserve, which members have space, and what clients
 * are told when there is none.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "proto/limits/consensus.h"

struct core;

/* Whether a manager has said that its disk is nearly full. */
struct space_of {
    uint64_t id;
    bool is_short;
};

struct core_space {
    bool is_short; /* Less is free than the reserve, or that is spent. */
    bool spent;
    uint64_t look_at_ms, hand_on_at_ms;
    struct space_of peers[LIMIT_MANAGERS];
};

int core_take_reserve(struct core *core); /* At opening. */
/* The disk is full. False: there was no reserve to give. */
bool core_spend_reserve(struct core *core);
/* Now and then: is this manager's disk nearly full? */
void core_look_at_space(struct core *core);
/* A peer has said whether its disk is nearly full. */
void core_note_space(struct core *core, uint64_t peer, bool is_short);
/* Is this manager's disk nearly full, ours or a peer's? */
bool core_is_short(const struct core *core, uint64_t id);
/* Leader only: too few voters have space for a write that adds something. *out_name: a voter that
 * has none. */
bool core_lacks_space(const struct core *core, const char **out_name);
int lead_space_turn(struct core *core); /* Hand leadership to a voter that has space. */

/* ---- messages about a full disk or map (core_disk_full.c) */

/* Log that the disk or the map is full, and what to do. */
void core_log_full(const struct core *core);
/* The answer to a write that a full disk has stopped. submitted: it may have been done. */
Command__Problem *core_full_problem(const struct core *core, bool submitted);
/* The refusal of a write while disks are nearly full. */
Command__Problem *core_short_problem(const char *manager);
