/*
 * The lines that the managers and a replicated instance's members exchange (docs/dev/rds.md):
 *
 *   order    term=7 primary=1 voters=0:ab12cd,1:77e0f1,2:09c4aa authority=5be1...
 *   report   term=7 id=77e0f1 state=primary timeline=7 lsn=0/3000148 acks=0,2 lag=0:0,2:96 disk=41
 *            term=7 id=09c4aa state=copying disk=12 activity=copying percent=40 advanced=1799568000
 *
 * Both sides ignore unknown keys, so that two releases work together.
 */
#pragma once

#include "server/services/rds/api/election.h"

enum { DB_AUTHORITY_ID_SIZE = 65 };

/* An order, as a member reads it. */
struct db_order {
    uint64_t term;
    int primary; /* DB_NO_MEMBER during the election. */
    int from;    /* The primary that hands over its log in a switchover, or DB_NO_MEMBER. */
    char voters[DB_MEMBERS][DB_INCARNATION_SIZE]; /* "": that member has no vote. */
    char authority_id[DB_AUTHORITY_ID_SIZE];      /* Of the primary's certificate, or "". */
};

/* `authority_id` is that of the primary's certificate, or NULL. The caller frees the result. */
char *db_order_format(const struct db_election *election, const char *authority_id);

/* Parse any string. Return whether it is an order. */
bool db_order_parse(const char *line, struct db_order *out);

/* The caller frees the result. */
char *db_report_format(const struct db_report *report);

/* Parse any string. A line with an invalid value, or without what its state needs, counts as no
 * report. */
struct db_report db_report_parse(const char *line);

const char *db_member_state_name(enum db_member_state state);

/* Return words for users, such as "replaying its log", or "". */
const char *db_activity_describe(enum db_activity activity);
