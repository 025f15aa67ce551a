/*
 * The archive of a PostgreSQL instance's log, and the times to which it can be restored.
 * docs/dev/rds.md#point-in-time-recovery has the design.
 */
#pragma once

#include "proto/operator_doctor.pb-c.h"
#include "proto/volume.pb-c.h"
#include "server/api/render.h"
#include "server/model/task/archive_mark.h"
#include "server/services/rds/api/tables.h"

/* Return whether the engine's log can be archived. Older engines cannot limit what a slot holds.
 */
bool db_engine_archives(const Rds__CreateDBInstanceRequest *spec);

/* Return the mark of the newest upload, or zeros. `instance` may be NULL. */
struct archive_mark db_archive_mark(const Database__Instance *instance);

/* A time in ISO 8601, for messages. */
struct db_time {
    char text[sizeof "292278994-08-17T07:12:55.807Z"];
};

struct db_time db_time_of(uint64_t time_ms);

/* An instance that may have been deleted, and its automated snapshots. Times are 0 if there is
 * none. */
struct db_history {
    Database__Instance *instance; /* May be NULL. */
    Database__Snapshot *snapshot; /* The newest that the archive continues, or NULL. */
    uint64_t latest_ms;
    uint64_t before_ms; /* The last restorable time up to the wanted one. */
    uint64_t after_ms;  /* The first restorable time after it that follows a gap. */
};

/* Read the history of the source that a request names. *out must be zeroed. Call db_history_fini()
 * also after a failure. */
int db_history_read(struct txn *txn, const Rds__RestoreDBInstanceToPointInTimeRequest *request,
                    struct db_history *out);
void db_history_fini(struct db_history *history);

static inline void db_history_fini_scoped(struct db_history *history)
{
    db_history_fini(history);
}

/* Get LatestRestorableTime, or 0. */
int db_latest_restorable(struct txn *txn, const Database__Instance *instance, uint64_t *out_ms);

/* Return why new commits could not be restored, or NULL. `latest_ms` is LatestRestorableTime. The
 * caller frees the result. */
char *db_archive_problem(const Database__Instance *instance, uint64_t latest_ms);

/* Return what a snapshot tells a cluster that has no record of its instance. The caller frees it.
 */
char *db_label_of(const Rds__CreateDBInstanceRequest *spec);

/* Hooks (server/api/hooks.h). */
int db_order_archive(struct txn *txn, const Volume__Volume *volume, uint64_t worker_seq,
                     Volume__SyncResponse *response);
int db_inspect_archives(const struct render *render, Operator__Inspection *inspection);
