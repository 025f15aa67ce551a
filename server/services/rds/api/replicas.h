/*
 * The members of a replicated PostgreSQL instance, as the tables show them: the input of the
 * decision (election.h), and the status that users see.
 */
#pragma once

#include "server/api/ecs/service/channel.h"
#include "server/services/rds/api/election.h"
#include "server/services/rds/api/tables.h"

struct db_replicas {
    State__Service *service; /* NULL: it does not exist yet, so no member has a task. */
    struct db_election election;
    struct db_member members[DB_MEMBERS];
    struct channel_member tasks[DB_MEMBERS];
};

/* For an instance with db_has_members(). *out must be zeroed. Call db_replicas_fini() also after a
 * failure. */
int db_replicas_read(struct txn *txn, const Database__Instance *instance, struct db_replicas *out);
void db_replicas_fini(struct db_replicas *replicas);

static inline void db_replicas_fini_scoped(struct db_replicas *replicas)
{
    db_replicas_fini(replicas);
}

/* Convert the stored state. The caller frees the message. */
struct db_election db_election_of(const Database__Replication *replication);
Database__Replication *db_replication_new(const struct db_election *election, uint64_t version);

/* ---- the status. The caller frees the strings. */

/* Return the member that clients are led to, or DB_NO_MEMBER. */
static inline int db_replicas_primary(const struct db_replicas *replicas)
{
    return db_election_route(&replicas->election);
}

/* Return why no commit is acknowledged, or NULL if the instance serves. */
char *db_replicas_outage(const struct db_replicas *replicas);

/* Return why the loss of another machine or zone would stop the instance, or NULL. */
char *db_replicas_risk(const struct db_replicas *replicas);

/* Get how much of its log the primary last knew the member to lack. False if it does not know. */
bool db_replicas_lag(const struct db_replicas *replicas, int number, uint64_t *out_bytes);

/* Return a word such as "primary", "standby" or "unreachable". It is static. */
const char *db_replicas_state(const struct db_replicas *replicas, int number);

/* Return a line such as "member 1 on w2 (us-east-1b): standby, 0 bytes behind, disk 41% full". */
char *db_replicas_describe(const struct db_replicas *replicas, int number);

/* If the members' workers all run one version of Cais, and one brings another program than its
 * member runs, return the versions of their programs, which the caller frees. Otherwise NULL. */
char *db_replicas_new_programs(const struct db_replicas *replicas);
