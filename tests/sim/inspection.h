/*
 * Reads facts (fact.h) from the tables and the log in a manager's environment.
 *
 * Every call reads within the given transaction and reports what it finds. A negative result is
 * -errno: storage failed, or its contents cannot be read.
 */
#pragma once

#include "storage/env/env.h"
#include "tests/sim/fact.h"

/* What has been reported about one manager so far. Zero it and set `manager` when the manager
 * starts. */
struct inspector {
    /* Passes facts to check_feed and any other listeners. */
    void (*report)(void *context, const struct fact *fact);
    void *context;
    uint32_t manager;
    /* No rows are reported for the workers, services and tasks of this cluster. May be NULL. */
    const char *hidden_cluster;
    uint64_t committed; /* FACT_COMMITTED has been reported up to this index. */
    uint64_t applied;
    uint64_t stored_index, stored_term;
    uint64_t vote_term, voted_for;
    uint64_t lose_from; /* First unapplied entry that marks workers as lost; 0 if none. */
};

/* How much of the tables to inspect. */
enum inspect_depth {
    INSPECT_WORKERS, /* Worker rows only. */
    INSPECT_ROWS,    /* All rows. */
    INSPECT_ALL,     /* All rows, the hash and a consistency check. The most expensive. */
};

/* Call after a turn. Report FACT_STORED, FACT_VOTE, FACT_COMMITTED, FACT_APPLIED and the resulting
 * FACT_LOST, as far as the transaction shows them. commit_index comes from the core. Cheap if
 * nothing changed. */
int inspect_log(struct inspector *inspector, struct txn *txn, uint64_t at_us,
                uint64_t commit_index);

/* The same in two steps, for when entries are durable before read transactions show them (env.h,
 * txn_sync_journal). First report FACT_STORED and FACT_COMMITTED from the open write transaction,
 * then FACT_APPLIED and the facts that result from it. */
int inspect_stored(struct inspector *inspector, struct txn *txn, uint64_t at_us,
                   uint64_t commit_index);
int inspect_applied(struct inspector *inspector, struct txn *txn, uint64_t at_us);

/* Return whether the tables are between a skipped entry and its PassOver. A manager that survived
 * that entry has other tables there, and replaces them at the PassOver (core_fatal.c). */
bool inspect_awaits_pass_over(struct txn *txn, uint64_t applied);

/* Report the table rows, between a FACT_SCAN and a FACT_SCAN_DONE. */
int inspect_tables(struct inspector *inspector, struct txn *txn, uint64_t at_us,
                   enum inspect_depth depth);

/* Return a command's type (Command__Command__BodyCase) without unpacking it, or 0 if it has
 * none. */
uint64_t inspect_command_kind(struct bytes command);
