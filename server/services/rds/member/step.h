/*
 * The decisions of a replicated instance's member (docs/dev/rds-members.md). Pure: the program
 * (main.c) and the simulator (tests/sim/replication) both run it, as
 *
 *     actions = member_step(&member, &event);
 *
 * The caller performs the actions in the order of their values, each to its end. If MEMBER_MEASURE
 * is among them, its result is the next event. Only after that may the caller report. It ends the
 * member, with all its processes, if an action fails.
 *
 * Slow work is a *job*, which runs in the background and sends events. The phase selects it. No
 * event of a job may arrive after the action that stops it.
 */
#pragma once

#include "server/services/rds/api/member_lines.h"

enum member_phase {
    MEMBER_IDLE, /* It is fenced, and has no job. */
    /* The elected member. */
    MEMBER_CREATING,  /* Writes a new database. */
    MEMBER_PROMOTING, /* Promotes its standby, and then watches it as in the next phase. */
    MEMBER_LEADING,   /* Watches the primary, and guards the members' role. */
    MEMBER_UNLOCKING, /* Repairs that role while the server is stopped. */
    /* The others. */
    MEMBER_INSPECTING, /* Waits for the term's primary, and reads its history. */
    MEMBER_COPYING,
    MEMBER_REWINDING,
    MEMBER_JOINING,   /* Watches its standby, as the primary sees it. */
    MEMBER_STREAMING, /* The same job, once the standby has caught up. */
};

enum member_action {
    MEMBER_STORE_ORDER = 1 << 0,    /* Durably. */
    MEMBER_DRAIN_RECEIVER = 1 << 1, /* Give the WAL receiver time to read the primary's end. */
    MEMBER_STOP_JOB = 1 << 2,
    MEMBER_KILL_ENGINE = 1 << 3,
    MEMBER_STOP_ENGINE = 1 << 4,   /* Allow a fast shutdown first. */
    MEMBER_STOP_RECEIVER = 1 << 5, /* No other can connect afterwards. The server may stay. */
    MEMBER_END_REPAIR = 1 << 6,    /* Durably. */
    MEMBER_MEASURE = 1 << 7,       /* Sync the log, and find its end. */
    MEMBER_START_PRIMARY = 1 << 8,
    MEMBER_START_RECEIVER = 1 << 9, /* Let the standby connect to the inspected primary. */
    MEMBER_START_STANDBY = 1 << 10, /* If no server runs. */
    MEMBER_START_JOB = 1 << 11,
    MEMBER_FAIL = 1 << 12, /* End the task, with the message `failure`. */
};

/* ---- events */

/* A repair removes records that the member may have acknowledged. */
enum member_repair { MEMBER_IS_WHOLE, MEMBER_WAS_COPIED, MEMBER_WAS_REWOUND };

/* What is on the volume. Positions are LSNs. */
struct member_log {
    bool has_data;
    bool lacks_tablespace; /* It was in an earlier container, which release 0.4.0 allowed. */
    enum member_repair repair;
    uint64_t system;           /* PostgreSQL's identifier of the database. */
    uint64_t control_timeline; /* The highest in the control file. */
    uint64_t segment_bytes;
    uint64_t redo;          /* Where the last checkpoint started. */
    uint64_t timeline, lsn; /* Of the last durable record. 0: the log is unreadable. */
};

/* The log of the term's primary. */
struct member_source {
    uint64_t system, timeline;
    uint64_t oldest; /* Where its first segment starts. */
    uint64_t fork;   /* Where it leaves the member's timeline. 0: it has no part of that. */
};

struct member_primary_view {
    uint64_t timeline, lsn;
    bool is_writing; /* A process is in a write or sync of the log. */
    bool acknowledges[DB_MEMBERS], has_lag[DB_MEMBERS];
    uint64_t lag_bytes[DB_MEMBERS];
    char problem[DB_PROBLEM_SIZE];
};

/* The member's standby, as the term's primary sees it. */
struct member_standby_view {
    bool is_connected, is_streaming;
    uint64_t flushed;
    uint64_t primary_lsn;
    uint64_t oldest; /* As in member_source. It may be 0 while the standby is connected. */
};

struct member_progress {
    enum db_activity activity;
    unsigned percent; /* 0: unknown. */
};

enum member_outcome {
    MEMBER_JOB_FAILED,
    MEMBER_JOB_DONE,
    MEMBER_JOB_REFUSED, /* PostgreSQL does not give the job the connection that it needs. */
};

enum member_event_kind {
    MEMBER_STARTED,       /* The first event. No process of PostgreSQL runs. */
    MEMBER_TICK,          /* After each batch of other events, and at least once a second. */
    MEMBER_ORDERED,       /* `order` is in the channel. It may be old. */
    MEMBER_MEASURED,      /* `log` */
    MEMBER_ENGINE_EXITED, /* Without an action that stops it. */
    MEMBER_ADVANCED,      /* `progress`: the server's start, or the job, has done some work. */
    MEMBER_INSPECTED,     /* `source` */
    MEMBER_WITHDREW,      /* `repair` is stored, and the data is about to change. */
    MEMBER_SAW_PRIMARY,   /* `primary` */
    MEMBER_SAW_STANDBY,   /* `standby` */
    MEMBER_JOB_ENDED,     /* `outcome` */
};

struct member_event {
    enum member_event_kind kind;
    uint64_t now_ms; /* Monotonic, and not 0. */
    union {
        struct db_order order;
        struct member_log log;
        struct member_progress progress;
        struct member_source source;
        enum member_repair repair;
        struct member_primary_view primary;
        struct member_standby_view standby;
        enum member_outcome outcome;
    };
};

/* ---- the state */

struct member {
    /* The caller sets these before the first event, and zeroes the rest. */
    int number;
    char id[DB_INCARNATION_SIZE];
    bool may_create; /* The instance is new, and not restored or converted. */
    bool has_order;
    struct db_order order; /* The stored one. */

    enum member_phase phase;
    struct member_log log;
    struct member_source source;
    struct member_primary_view primary;
    struct member_progress progress;
    const char *problem, *failure; /* Static, or NULL. */
    uint64_t flushed, goal; /* The standby has caught up when the first reaches the second. */
    bool has_run, has_copied, must_copy;
    unsigned crash_count, stall_count;

    uint64_t now_ms, ticked_ms;
    uint64_t resume_ms;   /* It takes no role before. */
    uint64_t seen_ms;     /* When it last worked in its role, or 0. */
    uint64_t missed_ms;   /* When the primary last responded without this standby, or 0. */
    uint64_t advanced_ms; /* Of the last MEMBER_ADVANCED, or 0. */
    uint64_t stalled_ms;  /* For how long there should have been progress, and was none. */
};

/* Return a set of enum member_action. */
unsigned member_step(struct member *member, const struct member_event *event);

/* Return the member's part of its report, which lacks the disk and the program. `advanced_ms` is on
 * the events' clock. The member must have an order. */
struct db_report member_report(const struct member *member);

/* ---- the names by which a primary counts its standbys */

enum { MEMBER_NAME_SIZE = 48, MEMBER_NAMES_SIZE = 2 * MEMBER_NAME_SIZE + 16 };

/* Get the application_name of the member's own standby. */
void member_standby_name(const struct member *member, char out[MEMBER_NAME_SIZE]);

/* Get the list for synchronous_standby_names, separated by ", ". */
void member_voter_names(const struct member *member, char out[MEMBER_NAMES_SIZE]);
