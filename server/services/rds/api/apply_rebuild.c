/*
 * Restores an instance whose data is gone under its own name. It keeps its record, and so its id,
 * tags, password and snapshots. Its other parts go through REMOVE, with `restored` set, and are
 * then created again.
 */
#include "server/base/text.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/archives.h"
#include "server/services/rds/api/parts.h"

/* The repository may have more than the records, which may be from a backup of the state. */
int db_start_rebuild(struct apply *a, Database__Instance *instance,
                     const Rds__RestoreDBInstanceToPointInTimeRequest *request)
{
    const bool has_log = db_engine_archives(instance->spec);
    int r;

    if (instance->spec->backup_retention_period == 0 || (!has_log && request->has_restore_time))
        return db_refuse(a, "PointInTimeRestoreNotEnabled",
                         "The DB instance %s has no archive of its log: restore it with "
                         "RestoreDBInstanceFromDBSnapshot.",
                         instance->name);
    r = db_set_archive(a, instance, NULL);
    text_set(&instance->transition, "creating");
    if (r == 0)
        r = db_enter_phase(a, instance, DB_PHASE(REMOVE));
    if (r < 0)
        return err_up(r);
    instance->created_ms = a->now_ms;
    instance->origin = DB_ORIGIN(SNAPSHOT);
    instance->restored = (Database__Backup *)message_new(&database__backup__descriptor);
    text_set(&instance->source_snapshot, "");
    message_free((ProtobufCMessage *)steal(instance->recovery));
    if (has_log) {
        instance->recovery = (Database__Recovery *)message_new(&database__recovery__descriptor);
        instance->recovery->source_id = mem_string(instance->id);
        instance->recovery->source_name = mem_string(instance->name);
        instance->recovery->wanted_ms = (uint64_t)request->restore_time;
        instance->recovery->uses_latest = request->use_latest_restorable_time;
    }
    r = db_repository(a, "A restore", &instance->restored->repository);
    return out_up(r != 0 ? r : db_save(a, &db_instances, instance));
}

int db_continue_rebuild(struct apply *a, Database__Instance *instance)
{
    instance->phase = DB_PHASE(CREATE);
    instance->next_backup_ms = instance->failover_term = 0;
    if (db_is_replicated(instance)) {
        message_free(&instance->replication->base);
        instance->replication = db_replication_new(&(struct db_election){0}, 0);
    }
    return err_up(db_restart(a, instance, "creating"));
}
