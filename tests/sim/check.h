/*
 * The invariants of a cluster, as checkers that read facts (fact.h). S1 to S30 must hold at every
 * step, L1 to L17 within a time bound after the last fault. Each has its own file,
 * check_<invariant>.c.
 *
 * Checkers use no clock and no I/O, and do not know where facts come from: the same code checks a
 * simulated cluster, a debug build and a recorded history (facts_check.c). Each checker keeps the
 * state it needs and does little work per fact, so all facts can be passed to all of them.
 *
 *   S1  an acknowledged write is never lost, reads are linearizable; committed entries are on the
 *       disks of a majority
 *   S2  one value per index, one leader per term, the same state at the same index
 *   S3  a task is never lost: accepted, then running or stopped for a reason
 *   S4  a task runs on at most one worker, ever, and never twice at the same time
 *   S5  a worker's reservations do not exceed its capacity, a draining or lost worker gets no task,
 *       and the tables are consistent
 *   S6  RunTask runs at most once per clientToken, and each retry gets the same response
 *   S7  indexes and versions only grow
 *   S8  a worker obeys no term older than one it has obeyed
 *   S9  manager failures never stop a healthy task
 *   S10 a stopped task never runs again
 *   S11 no manager applies a command that is newer than its program
 *   S12 no task starts writing to a volume while one that was told to stop still does
 *   S13 no task is told to stop while load balancers have requests in flight to it
 *   S14 queues never lose, invent or duplicate messages, and honour visibility timeouts and order
 *   S15 events, schedule runs and alarm changes are published once, and in order
 *   S16 a schedule runs once for each scheduled time
 *   S17 alarms follow their metrics, and policies their alarms and cooldowns
 *   S18 a topic's message stays until each subscription has it, and is not resent without cause
 *   S19 a version of the network map is the same in all tables and copies
 *   S20 managed scaling drains an idle worker, stops its machine and deregisters it, in that order
 *   S21 an experiment's log is stored in order, and nothing is dropped before it is stored
 *   S22 each due time has at most one backup, and the newest backup and the last copy are kept
 *   S23 each minute is measured once, and remote write skips none
 *   S24 two tasks of an exclusive service never run at once
 *   S25 a held task finds all data of its volume, and a move keeps a whole copy
 *   S26 no task starts on an empty volume in silence while another worker has data
 *   S27 two tasks never run as one member
 *   S28 a member is replaced only while all others are healthy; scaling in removes the highest
 *   S29 a task survives a silence of its worker that is shorter than the grace time
 *   S30 a controller does only work that is due, completes it once, and skips no step of it
 *   L1  there is a leader
 *   L2  services have as many tasks as desired, and those tasks really run
 *   L3  a deployment created in the quiet phase is spread over zones, within one task
 *   L4  nothing stays pending while there is capacity
 *   L5  deleted and stopped tasks disappear from the workers
 *   L6  voters catch up with the leader
 *   L7  the cluster rises to the level that all managers know
 *   L8  every message of a queue reaches a client
 *   L9  the controllers do all work that is due
 *   L10 workers' copies of the network map reach the leader's version
 *   L11 a pool has as many machines as it needs
 *   L12 experiments end, and their logs are delivered
 *   L13 backups keep being taken and copied
 *   L14 metrics keep being measured and sent
 *   L15 the tasks of a lost worker are given up after the grace time
 *   L16 a worker that stays connected stops flapping
 *   L17 a controller completes each piece of work that is due
 */
#pragma once

#include "server/base/scope.h"
#include "tests/sim/fact.h"

struct check;

/* Time bounds, counted from FACT_QUIET. A bound of 0 is not checked. */
struct check_config {
    uint64_t leader_ms;     /* L1 */
    uint64_t desired_ms;    /* L2, L3, L4, L6 */
    uint64_t vanish_ms;     /* L5 */
    uint64_t consumed_ms;   /* L8 */
    uint64_t controlled_ms; /* L9, and check_is_undisturbed() */
    /* S9: a worker declared lost must have been impaired at most this long before. */
    uint64_t hindered_ms;
    uint64_t grace_ms; /* S29, L15: the managers' worker_grace_ms. */
    uint64_t kept_ms;  /* S1: a client may miss a task this long after it stopped. */
    /* S1: step limit for the linearizability search of one object. 0 means 4 million. */
    uint64_t steps;
};

/* Copies `config`. The caller frees the result. */
struct check *check_new(const struct check_config *config);
void check_free(struct check *check);

/* Pass a fact to the checkers. Borrows its strings. */
void check_feed(struct check *check, const struct fact *fact);

/* Which inspection (inspection.h) of a manager is worthwhile after its turn: CHECK_WORKERS when
 * committed entries may have changed reservations. Full inspections and hashes are also needed
 * periodically (about every ten seconds), and for each manager after the quiet phase. */
enum check_inspection {
    CHECK_NOTHING,
    CHECK_WORKERS,
};
enum check_inspection check_wants(const struct check *check, uint32_t manager);

/* Run the checks that need the whole history. Call at the end. */
void check_finish(struct check *check);

/* A violation. Only the first is kept, because later ones may be its consequences. */
struct check_finding {
    const char *name;    /* "S4" */
    const char *checker; /* "check_one_place", which is also the name of its file. */
    char *text;          /* What went wrong, and where. */
    uint64_t at_us;
};

/* Return the violation, valid until check_free(), or NULL if there is none so far. Cheap enough to
 * call after every step. */
const struct check_finding *check_found(const struct check *check);

/* After check_finish(), return the number of histories whose search hit its step limit. They are
 * neither violations nor proven correct. */
unsigned check_undecided(const struct check *check);

SCOPED(struct check *, check_free);
