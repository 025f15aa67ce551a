/*
 * A model of a replicated PostgreSQL instance around the real decision (election.h): members that
 * follow the protocol of docs/dev/rds.md, their logs and disks, clients, and the channel.
 *
 * A history is a random sequence of small steps, so every delay and interleaving can occur.
 */
#pragma once

#include <stddef.h>

#include "server/base/rng.h"
#include "server/services/rds/api/election.h"

enum {
    MACHINES = 2 * DB_MEMBERS, /* Each member's own, and one that was replaced but still runs. */
    RECORDS_MAX = 1024,
    ORDERS_MAX = 1024,
    REPORTS_MAX = 4, /* On their way from one member. */
};

/* A record's number is unique in the history. Its index is its LSN. */
struct wal_record {
    uint32_t timeline, number;
};

struct wal {
    size_t count;
    struct wal_record records[RECORDS_MAX];
};

/* What survives a power cut. */
struct member_disk {
    char id[DB_INCARNATION_SIZE]; /* Empty: it has no data. */
    struct db_election order;     /* The newest that it has acted on. */
    bool has_order;
    bool is_primary; /* Of that order's term. */
    bool is_stuck;   /* Its promotion was interrupted, so it waits for the next term. */
    bool is_torn;    /* A rewind has started, and the log is not whole yet. */
    struct wal wal;
    size_t flushed; /* The rest of the log is lost in a power cut. */
    unsigned percent;
};

struct machine {
    bool is_on, is_paused, has_agent, is_draining;
    bool is_cut_from[MACHINES]; /* It receives nothing from those. */
    struct member_disk disk;
    size_t order_index;           /* Its file `order`. */
    const struct machine *source; /* The primary that it streams from, or NULL. */
    size_t confirmed;             /* Of a primary: how much a voter is known to have flushed. */
    size_t acknowledged;
    struct db_report reports[REPORTS_MAX];
    size_t report_count;
};

struct world {
    struct rng rng;
    uint64_t now_ms;
    struct machine machines[MACHINES]; /* The one at i runs member i % DB_MEMBERS. */
    uint32_t first_timeline, serial;

    /* The managers. The last order is their state. */
    struct db_election orders[ORDERS_MAX];
    size_t order_count;
    struct db_election election;
    struct db_member members[DB_MEMBERS];
    bool has_leader;

    /* What the clients were told. */
    struct wal committed;
    uint32_t newest_timeline; /* The highest that has acknowledged a commit. */
    struct {
        size_t acknowledged;
        uint32_t last_serial; /* When a later term first acknowledged one. */
    } terms[ORDERS_MAX];

    const char *check, *violation; /* The first that has failed, or NULL. */
};

static inline bool world_chance(struct world *world, unsigned percent)
{
    return rng_below(&world->rng, 100) < percent;
}

void world_fail(struct world *world, const char *check, const char *violation);

/* ---- member.c: the steps of a machine that runs */

void member_receive_order(struct world *world, struct machine *machine);
void member_obey(struct world *world, struct machine *machine);
void member_follow(struct world *world, struct machine *machine);
void member_write(struct world *world, struct machine *machine);
void member_acknowledge(struct world *world, struct machine *machine);
void member_report(struct world *world, struct machine *machine);

void member_lose_power(struct world *world, struct machine *machine);
/* Return whether `whole` starts with the first `count` records of `part`. */
bool wal_contains(const struct wal *whole, const struct wal *part, size_t count);
