/*
 * Queries PostgreSQL as the members' role, through the image's psql. The calls block, so only jobs
 * use them.
 */
#pragma once

#include <stdio.h>
#include <sys/types.h>

#include "server/base/bytes.h"
#include "server/services/rds/api/member_lines.h"
#include "server/services/rds/member/setup.h"

/* A connection of this kind does not count against max_connections, which clients may use up. */
#define SESSION_RESERVED "replication=database"

/* The SQL for the server's timeline. That of its last checkpoint may be older. */
#define SESSION_TIMELINE "('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint"

struct session {
    const struct setup *setup;
    char *target;
    pid_t pid; /* 0: it is not connected. */
    FILE *to, *from;
    int errors;
    struct buffer result, last_error;
};

/* Prepare a session with a connection string. It connects for a query, also after a failure. */
struct session session_to(const struct setup *setup, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void session_fini_scoped(struct session *session);
void session_disconnect(struct session *session);

/* Run one statement. Return its rows, each with spaces between the columns and a newline, which
 * are valid until the next query. On failure, log the reason if it is new, and return NULL. */
const char *session_query(struct session *session, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Return `text` as a string constant of SQL. The caller frees the result. */
char *session_literal(const char *text);

/* How long a connection survives a silent network. */
enum session_tolerance { SESSION_PROMPT = 5000, SESSION_TOLERANT = 120000 };

/* Return the connection string of the order's primary. The caller frees the result. */
char *session_peer(const struct setup *setup, const struct db_order *order,
                   enum session_tolerance tolerance_ms);
