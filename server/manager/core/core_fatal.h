/*
 * Log entries that end managers when they are applied: the managers agree to pass such an entry
 * over, and refuse what was in it for a while (docs/dev/consensus.md, Fatal entries). Below, "it"
 * is the entry that ended this manager.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/limits/consensus.h"
#include "proto/peer.pb-c.h"
#include "server/manager/core/fatal_note.h"

struct core;
struct proposal;
struct txn;

/* How far a manager has applied the log, by its own word in this term. */
struct progress {
    uint64_t id; /* 0: free. */
    uint64_t term;
    uint64_t applied;
    struct fatal_entry fatal;
};

struct core_fatal {
    struct fatal_entry entry; /* The entry that ended this manager; index 0: there is none. */
    enum { FATAL_WAITS, FATAL_RETRIED, FATAL_PASSED } verdict;
    uint64_t searched;    /* The log was searched for its PassOver up to this index. */
    uint64_t led_term;    /* The newest term that this manager led while the entry waited, */
    uint64_t led_ms;      /* since this time; */
    bool is_proposed;     /* it has proposed the PassOver. */
    uint64_t retry_at_ms; /* The entry is not tried again before. */
    struct progress of[LIMIT_MANAGERS];
};

/* Note how far the frame's sender has applied the log. */
void core_note_progress(struct core *core, const Peer__PeerFrame *frame);
/* After each opening: stop applying before the entry at which the last process ended. */
void core_fatal_load(struct core *core);
int core_fatal_turn(struct core *core); /* Go on if the managers have agreed what becomes of it. */
/* Is it this one, and to be passed over? */
bool core_is_fatal(const struct core *core, uint64_t index);
/* Must the leader's tables, as of *out_index or later, replace ours? */
bool core_fatal_wants_state(const struct core *core, uint64_t *out_leader, uint64_t *out_index);
/* The PassOver at `index` names an entry that was applied here. Returns -ESTALE: take the turn back
 * and reopen the core. */
int core_fatal_differs(struct core *core, uint64_t index);
/* This entry was applied. True: it was that one, and the next has to wait for this turn's commit.
 */
bool core_fatal_applied(struct core *core, uint64_t index);
uint64_t core_fatal_deadline(const struct core *core);

/* ---- what has ended managers is not proposed again at once (core_quarantine.c) */

/* A log entry that was passed over, with its request, which is refused for a while:
 * core_quarantine.c. */
struct quarantined {
    uint64_t index, since_ms; /* since_ms: wall clock. */
    uint32_t body;            /* This and request are as in struct outline. */
    struct buffer request;
};

struct core_quarantine {
    struct quarantined items[LIMIT_PASSED_ENTRIES];
    size_t count;
};

int core_quarantine_load(struct core *core, struct txn *txn);
void core_quarantine_fini(struct core *core);
/* Must this not be proposed now? For a call, proposal->result then holds the refusal. */
bool core_quarantines(const struct core *core, struct proposal *proposal);
