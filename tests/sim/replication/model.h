/*
 * A model of a replicated PostgreSQL instance around the real decisions of the managers
 * (election.h) and of the members (step.h): servers, their logs and disks, clients, and the
 * channel.
 *
 * A history is a random sequence of small steps, so every delay and interleaving can occur.
 */
#pragma once

#include <stddef.h>

#include "server/base/rng.h"
#include "server/services/rds/member/step.h"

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
    char id[DB_INCARNATION_SIZE]; /* Empty: no task has run on it. */
    bool has_order;
    struct db_order order;
    enum member_repair repair;
    uint32_t system, control_timeline;
    struct wal wal; /* Empty: it has no data. */
    size_t flushed; /* The rest of the log is lost in a power cut. */
    size_t oldest;  /* The first record that it can still send. */
    unsigned percent;
};

enum server_role { SERVER_OFF, SERVER_STANDBY, SERVER_PRIMARY };

struct server {
    enum server_role role;
    /* Of a primary. */
    char voters[MEMBER_NAMES_SIZE];
    size_t confirmed; /* How much a voter is known to have flushed. */
    size_t acknowledged;
    /* Of a standby's WAL receiver. */
    bool may_connect;
    char name[MEMBER_NAME_SIZE];
    int primary;
    uint64_t timeline;
    struct machine *source; /* The primary that it is connected to, or NULL. */
};

/* The member's program. All zeroes: it has not started. */
struct task {
    struct member member;
    unsigned actions; /* Those that it has yet to perform. */
    unsigned turn;    /* Where it is in its loop. */
    bool has_lost_server;
    enum member_phase job; /* MEMBER_IDLE: none runs. */
    struct member forked;  /* As it was when the job started. */
    unsigned stage;
    bool has_event;
    struct member_event event;
};

struct machine {
    bool is_on, is_paused, has_agent, is_draining;
    bool is_cut_from[MACHINES]; /* It receives nothing from those. */
    struct member_disk disk;
    struct server server;
    struct task task;
    size_t order_index; /* Its file `order`. */
    struct db_report reports[REPORTS_MAX];
    size_t report_count;
};

struct world {
    struct rng rng;
    uint64_t now_ms, steady_ms;        /* The managers' clock, which may jump, and the members'. */
    struct machine machines[MACHINES]; /* The one at i runs member i % DB_MEMBERS. */
    uint32_t first_timeline, serial;

    /* The managers. */
    struct db_order orders[ORDERS_MAX];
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

/* ---- the steps of a machine that runs */

void machine_receive_order(struct world *world, struct machine *machine);
void machine_run_member(struct world *world, struct machine *machine);
void job_advance(struct world *world, struct machine *machine);
void postgres_receive(struct world *world, struct machine *machine);
void postgres_write(struct world *world, struct machine *machine);
void postgres_acknowledge(struct world *world, struct machine *machine);

/* ---- program.c */

void machine_lose_power(struct world *world, struct machine *machine);
void machine_crash_server(struct world *world, struct machine *machine);

/* ---- postgres.c */

uint32_t wal_timeline(const struct wal *wal);
void postgres_start_timeline(struct world *world, struct member_disk *disk, uint32_t timeline);
void postgres_stop(struct world *world, struct machine *machine);

/* Return a primary that a member's name leads to, or NULL. */
struct machine *postgres_connect(struct world *world, const struct machine *from, int number);

/* Return whether the standby is connected under a name that the primary waits for. */
bool postgres_counts(const struct world *world, const struct machine *primary,
                     const struct machine *standby);
