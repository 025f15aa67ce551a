/*
 * Decides which member of a replicated PostgreSQL instance is the primary. It is Raft's election
 * rule, applied to PostgreSQL's log; docs/dev/rds.md has the argument and the members' half.
 *
 * Safety rests only on the members' reports, however old they are. `presence`, the preferences and
 * the time decide when an election starts and who wins it, and may be wrong.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum {
    DB_MEMBERS = 3,
    DB_NO_MEMBER = -1,
    DB_INCARNATION_SIZE = 17,
    DB_PROBLEM_SIZE = 32,
    DB_PROGRAM_SIZE = 17,
    DB_DISK_FULL_PERCENT = 90,
};

#define db_each_member(number) for (int number = 0; number < DB_MEMBERS; number++)

/* ---- what is known of a member */

/* From DB_MEMBER_FENCED on, the member has a whole log and knows where it ends. */
enum db_member_state {
    DB_MEMBER_UNKNOWN, /* Its task has not reported. */
    DB_MEMBER_EMPTY,
    DB_MEMBER_COPYING,
    DB_MEMBER_REWINDING,
    DB_MEMBER_STARTING,
    DB_MEMBER_FENCED,  /* Its log stays as it is until `term` has a primary. */
    DB_MEMBER_WAITING, /* A standby that does not stream. */
    DB_MEMBER_STANDBY,
    DB_MEMBER_PRIMARY,
};

/* What a member does, or waits for, while it is neither a primary nor a standby. */
enum db_activity {
    DB_ACTIVITY_NONE,
    DB_ACTIVITY_CREATING,
    DB_ACTIVITY_STARTING,
    DB_ACTIVITY_REPLAYING,
    DB_ACTIVITY_UNLOCKING,
    DB_ACTIVITY_CONNECTING,
    DB_ACTIVITY_COPYING,
    DB_ACTIVITY_REWINDING,
    DB_ACTIVITY_CATCHING_UP,
    DB_ACTIVITY_COUNT,
};

struct db_report {
    enum db_member_state state;
    uint64_t term;                /* It takes part in no earlier one. */
    char id[DB_INCARNATION_SIZE]; /* Its incarnation: each copy of the data has a new one. */
    uint64_t timeline, lsn;       /* The end of its log. A term's timeline is the term. */
    unsigned disk_percent;
    char problem[DB_PROBLEM_SIZE];
    char program[DB_PROGRAM_SIZE]; /* Its version. The script of release 0.4.0 reports none. */
    enum db_activity activity;
    unsigned percent;     /* Of the activity. 0: unknown. */
    uint64_t advanced_ms; /* When that last made progress, by the member's clock; or 0. */
    /* Of a primary, by member. */
    bool acknowledges[DB_MEMBERS];
    bool has_lag[DB_MEMBERS];
    uint64_t lag_bytes[DB_MEMBERS];
};

enum db_presence {
    DB_DOWN,       /* It has no running task, or no manager reaches its machine. */
    DB_AGENT_LOST, /* Its worker's agent is lost, but the engine may still work. */
    DB_PRESENT,
};

struct db_member {
    enum db_presence presence;
    bool is_leaving;  /* It should not be the primary, because it is about to stop. */
    bool is_outdated; /* A deployment will replace its task. */
    struct db_report report;
};

/* ---- what is stored */

enum db_stage {
    DB_STAGE_PROMOTING, /* The term has a primary, which has not reported as one. */
    DB_STAGE_ROUTED,    /* Clients are led to it. */
    DB_STAGE_SERVING,   /* It has had a standby that acknowledges. */
    DB_STAGE_ELECTING,
};

struct db_voter {
    char id[DB_INCARNATION_SIZE];
    uint64_t since_term; /* Commits of earlier terms were acknowledged by its predecessor. */
};

/* All zeroes is the start: member 0 has or creates the data, and the others copy it. */
struct db_election {
    uint64_t term;
    enum db_stage stage;
    int primary;     /* While electing: the last one, or DB_NO_MEMBER if its data is gone. */
    bool is_planned; /* The last primary works, and hands over its whole log. */
    struct db_voter voters[DB_MEMBERS];
    unsigned attempts;  /* Elections since a primary last served. */
    uint64_t since_ms;  /* When the election, or the primary's trouble, started; or 0. */
    uint64_t stayed_ms; /* When a primary that should leave was last elected; or 0. */
};

/* ---- the decision */

/* Why no commit can be acknowledged, as far as the managers know. */
enum db_outage {
    DB_SERVES,
    DB_AWAITS_COPIES,    /* The members do not all have the initial data. */
    DB_AWAITS_VOTES,     /* No member is known to have every acknowledged commit. */
    DB_AWAITS_PROMOTION, /* The primary does not run as one. */
    DB_AWAITS_STANDBY,   /* No voter streams from the primary. */
    DB_AWAITS_PRIMARY,   /* It has failed, and the others cannot elect another. */
};

/* Return whether the state should change, to *out. `members` has DB_MEMBERS items. Call it again
 * when one of them changes, and about once a second. */
bool db_election_decide(const struct db_election *election, const struct db_member *members,
                        uint64_t now_ms, struct db_election *out);

enum db_outage db_election_outage(const struct db_election *election,
                                  const struct db_member *members);

/* Return whether the member works in this term, and its vote would count in the next. If all do,
 * the loss of any one is survived. */
bool db_election_relies_on(const struct db_election *election, const struct db_member *members,
                           int number);

/* Return whether a switchover would find a standby that can take over. */
bool db_election_has_successor(const struct db_election *election, const struct db_member *members);

/* Return the member that clients are led to, or DB_NO_MEMBER. */
static inline int db_election_route(const struct db_election *election)
{
    return election->stage == DB_STAGE_ROUTED || election->stage == DB_STAGE_SERVING
               ? election->primary
               : DB_NO_MEMBER;
}
