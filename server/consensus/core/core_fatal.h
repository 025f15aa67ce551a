/*
 * Log entries that crash managers when applied. The managers agree to skip (pass over) such an
 * entry, and refuse its request for a while (docs/dev/consensus.md, Fatal entries). Below, "the
 * fatal entry" is the one that crashed this manager.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/limits/consensus.h"
#include "proto/peer.pb-c.h"
#include "server/base/bytes.h"
#include "server/consensus/core/fatal_note.h"

struct core;
struct proposal;
struct txn;

/* How far a manager has applied the log, as it reported in this term. */
struct progress {
    uint64_t id; /* 0 if the slot is free. */
    uint64_t term;
    uint64_t applied;
    struct fatal_entry fatal;
};

struct core_fatal {
    struct fatal_entry entry; /* The fatal entry; index 0 if there is none. */
    enum { FATAL_WAITS, FATAL_RETRIED, FATAL_PASSED } verdict;
    uint64_t searched; /* The log has been searched for its PassOver up to this index. */
    /* The latest term in which this manager led while the entry was held back. */
    uint64_t led_term;
    uint64_t led_ms;  /* When it started to lead in that term. */
    bool is_proposed; /* It has proposed the PassOver in that term. */
    struct progress progress[LIMIT_MANAGERS];
};

/* Record how far the frame's sender has applied the log. */
void core_note_progress(struct core *core, const Peer__PeerFrame *frame);
/* Call after each opening, to stop applying before the entry that crashed the last process. */
void core_fatal_load(struct core *core);
/* Continue once the managers have agreed on the fatal entry. */
int core_fatal_turn(struct core *core);
/* Return whether `index` is the fatal entry and must be skipped. */
bool core_is_fatal(const struct core *core, uint64_t index);
/* Return whether the leader's tables, as of *out_index or later, must replace ours. */
bool core_fatal_wants_state(const struct core *core, uint64_t *out_leader, uint64_t *out_index);
/* Handle a PassOver at `index` that names an entry already applied here. Returns -ESTALE: the
 * caller rolls back the turn and reopens the core. */
int core_fatal_differs(struct core *core, uint64_t index);
/* Report that an entry was applied. Returns true if it was the fatal entry; the next one must then
 * wait for this turn's commit. */
bool core_fatal_applied(struct core *core, uint64_t index);
uint64_t core_fatal_deadline(const struct core *core);

/* ---- requests that crashed managers are refused for a while (core_quarantine.c) */

/* A skipped log entry, with its request, which is refused for a while. */
struct quarantined {
    uint64_t index, since_ms; /* `since_ms` is wall time. */
    uint32_t body;            /* This and `request` are as in struct outline. */
    struct buffer request;
};

struct core_quarantine {
    struct quarantined items[LIMIT_PASSED_ENTRIES];
    size_t count;
};

int core_quarantine_load(struct core *core, struct txn *txn);
void core_quarantine_fini(struct core *core);
/* Return whether this proposal must be refused for now. For a call, proposal->result then holds the
 * refusal. */
bool core_quarantines(const struct core *core, struct proposal *proposal);
