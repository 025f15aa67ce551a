/*
 * Finds the requests that bring DB instances and snapshots closer to their records. A plan depends
 * only on the tables, so any leader continues where another has stopped.
 */
#pragma once

#include <jansson.h>

#include "server/api/volumes/tables.h"
#include "server/model/task/secret.h"
#include "server/services/rds/api/parts.h"

#define DB_BACKUP_SECRET SECRET_OF_RDS_BACKUPS /* Unless the operator names another. */

struct db_step {
    ProtobufCMessage *request;
    ProtobufCMessage
        *on_refusal; /* The command that reports a refusal in its `problem`; or NULL. */
};

struct db_plan {
    struct txn *txn;
    const State__Settings *settings;
    uint64_t now_ms; /* Since the epoch. */
    const char *backup_secret;
    const char *repository; /* As from db_repository_find(). */

    struct db_step *steps; /* The caller frees these, and their messages. */
    size_t count;
    bool is_busy; /* Something is in progress, so the next plan should follow soon. */
};

/* Each adds at most one step for each record. */
int db_plan_instances(struct db_plan *plan);
int db_plan_snapshots(struct db_plan *plan);

/* ---- for the planners (plan.c, definition.c) */

enum db_plan_outcome {
    DB_PLANNED = 1, /* A step was added, or an earlier one must finish first. */
};

/* These return DB_PLANNED, and take ownership of `request`. */
int db_plan_add(struct db_plan *plan, ProtobufCMessage *request);
int db_plan_add_json(struct db_plan *plan, const ProtobufCMessageDescriptor *type, json_t *request);
#define DB_REQUEST(plan, type, ...)                                                                \
    db_plan_add_json((plan), &type##_request__descriptor, json_pack(__VA_ARGS__))

/* The caller frees *out. */
int db_random_password(char **out);

/* Return the name of the secret with a repository's password. */
const char *db_secret_of(const struct db_plan *plan, const char *repository);

/* Create the repository's password, unless it exists. Returns 0 or DB_PLANNED. */
int db_plan_backup_secret(struct db_plan *plan, const char *repository);

/* Issue the instance's certificate, unless the cluster's current CA has. Returns 0 or DB_PLANNED.
 */
int db_plan_certificate(struct db_plan *plan, const Database__Instance *instance);

/* Get the location of the backup's repository. The caller frees *out. */
int db_repository_of(const struct db_plan *plan, const Database__Backup *backup, char **out);

/* Get the volume of a member, as db_volume_name() has it, or that of the instance's task. *out
 * stays NULL if there is none. The caller frees it. */
int db_member_volume_read(struct txn *txn, const Database__Instance *instance,
                          const struct db_parts *parts, int number, Volume__Volume **out);
int db_volume_read(struct txn *txn, const Database__Instance *instance,
                   const struct db_parts *parts, Volume__Volume **out);

/* Where the volumes are from which a replicated instance is being created (plan_source.c). */
struct db_source {
    char *worker;  /* Its name. NULL: the task may run anywhere. */
    char *problem; /* Why no worker has all the data, or NULL. */
};

/* *out must be zeroed. Call db_source_fini() also after a failure. */
int db_source_read(struct txn *txn, const Database__Instance *instance,
                   const struct db_parts *parts, struct db_source *out);
void db_source_fini(struct db_source *source);

/* Return whether the task of the instance's phase serves, rather than creates or erases data. */
bool db_runs_engine(const Database__Instance *instance);

#define DB_PROGRAM "RDS_PROGRAM" /* The variable of a definition that brings a new program. */

/* Return the RegisterTaskDefinition request of the instance's generation. The caller frees it.
 * `program` is the value of DB_PROGRAM, or NULL. */
json_t *db_definition(const State__Settings *settings, const Database__Instance *instance,
                      const char *program);

/* ---- plan_archive.c. Both planners return 0 or DB_PLANNED, and `volume` may be NULL. */

/* Have the log archived from the instance's current task, or from none. */
int db_plan_archive(struct db_plan *plan, const Database__Instance *instance,
                    const struct db_parts *parts, const Volume__Volume *volume);
/* Record to which time the volume was restored. */
int db_plan_recovered(struct db_plan *plan, const Database__Instance *instance,
                      const Volume__Volume *volume);
/* Change a request to restore a snapshot into one for the point in time. */
void db_restore_from_archive(const Database__Recovery *recovery,
                             Operator__RestoreVolumeRequest *request);
