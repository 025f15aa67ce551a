/* The records of snapshots. The controller takes the backups, and reports their results. */
#include "server/api/kit/tags.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/archives.h"
#include "server/services/rds/api/engines.h"
#include "server/services/rds/api/repository.h"

#define refuse_state(a, ...) db_refuse((a), db_snapshots.wrong_state, __VA_ARGS__)

enum { RETRY_MS = 10 * 60 * 1000 }; /* After an automated snapshot has failed. */

/* ---- creation */

int db_repository(struct apply *a, const char *feature, char **out)
{
    int r = db_repository_find(a->txn, out);

    if (r < 0 || *out)
        return err_up(r);
    return db_refuse_combination(a,
                                 "%s needs a restic repository that the workers reach: name it "
                                 "with `cais settings set rds-backups=REPOSITORY`.",
                                 feature);
}

/* Return the settings that a restored instance inherits. The caller frees the result. */
static Rds__CreateDBInstanceRequest *inherited_settings(const Rds__CreateDBInstanceRequest *spec)
{
    Rds__CreateDBInstanceRequest out = RDS__CREATE_DBINSTANCE_REQUEST__INIT;

    out.db_instance_identifier = spec->db_instance_identifier;
    out.db_instance_class = spec->db_instance_class;
    out.engine = spec->engine;
    out.engine_version = spec->engine_version;
    out.db_name = spec->db_name;
    out.master_username = spec->master_username;
    out.preferred_backup_window = spec->preferred_backup_window;
    SET(&out, port, spec->port);
    SET(&out, allocated_storage, spec->allocated_storage);
    SET(&out, storage_encrypted, spec->storage_encrypted);
    SET(&out, backup_retention_period, spec->backup_retention_period);
    return (Rds__CreateDBInstanceRequest *)message_copy(&out.base);
}

/* The caller frees *out, also after a failure. */
static int new_snapshot(struct apply *a, const Database__Instance *instance, const char *name,
                        Database__Snapshot **out)
{
    int r = db_new(a, &db_snapshots, name, out);
    Database__Snapshot *snapshot = *out;

    snapshot->id = apply_uuid(a, a->now_ms, 0);
    snapshot->created_ms = a->now_ms;
    snapshot->instance_id = mem_string(instance->id);
    snapshot->spec = inherited_settings(instance->spec);
    snapshot->backup = (Database__Backup *)message_new(&database__backup__descriptor);
    return out_up(r != 0 ? r : db_repository(a, "A snapshot", &snapshot->backup->repository));
}

static int add_snapshot(struct apply *a, const Database__Instance *instance, const char *name,
                        Database__SnapshotKind kind)
{
    scope(db_snapshot_free) Database__Snapshot *snapshot = NULL;
    int r = new_snapshot(a, instance, name, &snapshot);

    snapshot->kind = kind;
    if (kind == DB_SNAPSHOT(AUTOMATED))
        snapshot->archive_since_ms = db_archive_mark(instance).since_ms;
    if (r == 0 && instance->spec->copy_tags_to_snapshot)
        r = tags_change(a, NULL, snapshot, instance);
    return out_up(r != 0 ? r : table_put(a->txn, &db_snapshots.table, snapshot));
}

int db_add_final_snapshot(struct apply *a, const Database__Instance *instance, const char *name)
{
    return out_up(add_snapshot(a, instance, name, DB_SNAPSHOT(FINAL)));
}

int db_add_automated_snapshot(struct apply *a, Database__Instance *instance)
{
    scope(buffer_fini) struct buffer buffer = {0};
    char *time;

    timestamp_print((int64_t)a->now_ms, &buffer);
    time = (char *)buffer_text(&buffer);
    for (char *at = time; (at = strpbrk(at, "T:"));)
        *at = '-';
    instance->next_backup_ms =
        db_window_next_ms(instance->spec->preferred_backup_window, a->now_ms);
    return out_up(add_snapshot(a, instance, apply_text(a, "rds:%s-%.19s", instance->name, time),
                               DB_SNAPSHOT(AUTOMATED)));
}

int db_create_snapshot(struct apply *a, const void *message)
{
    const Rds__CreateDBSnapshotRequest *request = message;
    scope(db_instance_free) Database__Instance *instance = NULL;
    scope(db_snapshot_free) Database__Snapshot *snapshot = NULL;
    int r = db_load(a, &db_instances, request->db_instance_identifier, &instance);

    if (r == 0 && instance->phase > DB_PHASE(SERVE))
        return db_refuse(a, db_instances.wrong_state, "The DB instance %s is being deleted.",
                         instance->name);
    if (r == 0)
        r = new_snapshot(a, instance, request->db_snapshot_identifier, &snapshot);
    if (r == 0 && request->n_tags > 0)
        r = tags_change(a, NULL, snapshot, request);
    else if (r == 0 && instance->spec->copy_tags_to_snapshot)
        r = tags_change(a, NULL, snapshot, instance);
    return out_up(r != 0 ? r : db_save(a, &db_snapshots, snapshot));
}

/* ---- results */

/* Record the end of a snapshot in its instance. `problem` is empty if it was saved. An instance is
 * deleted only once its final snapshot is saved, and otherwise serves again. */
static int update_instance(struct apply *a, Database__Snapshot *snapshot, const char *problem)
{
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = db_snapshot_instance(a->txn, snapshot, &instance);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (!*problem && *instance->image_digest) {
        text_set(&snapshot->image, instance->image);
        text_set(&snapshot->image_digest, instance->image_digest);
    }
    if (!*problem && snapshot->archive_since_ms != 0 && instance->archive) {
        snapshot->saved_ms = a->now_ms;
        instance->archive->job_id = a->index; /* The snapshot counts from the next upload on. */
    }
    message_set_text(&instance->backup_problem,
                     *problem ? mem_format("%s failed: %s", snapshot->name, problem)
                              : mem_string(""));
    if (snapshot->kind == DB_SNAPSHOT(AUTOMATED) && *problem)
        instance->next_backup_ms = a->now_ms + RETRY_MS;
    else if (snapshot->kind == DB_SNAPSHOT(AUTOMATED))
        text_set(&instance->newest_backup, snapshot->id);
    else if (snapshot->kind == DB_SNAPSHOT(FINAL) && instance->phase == DB_PHASE(FINAL))
        r = db_enter_phase(a, instance, *problem ? DB_PHASE(SERVE) : DB_PHASE(ERASE));
    return err_up(r < 0 ? r : table_put(a->txn, &db_instances.table, instance));
}

static int finish(struct apply *a, Database__Snapshot *snapshot,
                  const Database__AdvanceSnapshot *advance)
{
    int r = snapshot->is_deleted ? 0 : update_instance(a, snapshot, advance->problem);

    if (r < 0)
        return err_up(r);
    snapshot->has_failed = *advance->problem != '\0';
    text_set(&snapshot->backup->id, snapshot->has_failed ? "" : advance->backup_id);
    if (snapshot->has_failed && (snapshot->is_deleted || snapshot->kind == DB_SNAPSHOT(AUTOMATED)))
        return err_up(table_del(a->txn, &db_snapshots.table, snapshot));
    return err_up(table_put(a->txn, &db_snapshots.table, snapshot));
}

/* ---- deletion */

/* No request finds the new name, because it has capitals. */
static int discard(struct apply *a, Database__Snapshot *snapshot)
{
    int r = table_del(a->txn, &db_snapshots.table, snapshot);

    if (r < 0 || snapshot->has_failed)
        return err_up(r);
    snapshot->is_deleted = true;
    message_set_text(&snapshot->name, mem_format("DELETED %s", snapshot->id));
    return err_up(table_put(a->txn, &db_snapshots.table, snapshot));
}

int db_release_snapshots(struct apply *a, const Database__Instance *instance)
{
    scope(scan_fini) struct scan scan = scan_prefix(
        a->txn, &db_snapshots.table, key_text(apply_text(a, "rds:%s-", instance->name)));
    Database__Snapshot *snapshot;

    while (scan_next(&scan, &snapshot)) {
        if (!text_equals(snapshot->instance_id, instance->id))
            continue;
        snapshot->spec->backup_retention_period = instance->spec->backup_retention_period;
        scan.error = instance->keeps_backups ? table_put(a->txn, &db_snapshots.table, snapshot)
                                             : discard(a, snapshot);
    }
    return err_up(scan.error);
}

int db_delete_snapshot(struct apply *a, const void *message)
{
    const Rds__DeleteDBSnapshotRequest *request = message;
    scope(db_snapshot_free) Database__Snapshot *snapshot = NULL;
    int r = db_load(a, &db_snapshots, request->db_snapshot_identifier, &snapshot);

    if (r != 0)
        return out_up(r);
    if (snapshot->kind == DB_SNAPSHOT(AUTOMATED))
        return refuse_state(a, "Only manual snapshots may be deleted.");
    snapshot->is_deleted = true;
    if (db_snapshot_is_pending(snapshot))
        r = update_instance(a, snapshot, "it was deleted");
    if (r == 0)
        r = db_respond(a, &db_snapshots, snapshot);
    return err_up(r < 0 ? r : discard(a, snapshot));
}

int db_advance_snapshot(struct apply *a, const void *message)
{
    const Database__AdvanceSnapshot *advance = message;
    scope(db_snapshot_free) Database__Snapshot *snapshot = NULL;
    bool is_result = *advance->backup_id || *advance->problem;
    int r = table_get(a->txn, &db_snapshots.table, key_text(advance->name), &snapshot);

    if (r < 0)
        return err_up(r);
    if (r > 0 || !text_equals(advance->id, snapshot->id) ||
        is_result != db_snapshot_is_pending(snapshot))
        return refuse_state(a, "The snapshot has changed.");
    text_cut(advance->problem, TEXT_REASON_BYTES);
    if (is_result)
        return err_up(finish(a, snapshot, advance));
    return err_up(snapshot->is_deleted ? table_del(a->txn, &db_snapshots.table, snapshot)
                                       : discard(a, snapshot));
}
