/*
 * RestoreDBInstanceToPointInTime. The records only refuse early what cannot succeed. The worker
 * chooses what to restore from the repository, so a cluster without them restores in the same way.
 */
#include <sys/param.h>

#include "server/base/text.h"
#include "server/migrations/state/agent_version.h"
#include "server/migrations/state/levels.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/archives.h"
#include "server/services/rds/api/engines.h"
#include "server/services/rds/api/lost_data.h"
#include "server/services/rds/api/parts.h"

#define refuse_time(a, ...)    db_refuse((a), "InvalidRestoreFault", __VA_ARGS__)
#define refuse_feature(a, ...) db_refuse((a), "PointInTimeRestoreNotEnabled", __VA_ARGS__)

/* ---- checks */

static int check_instance(struct apply *a, const struct db_history *history)
{
    const Database__Instance *source = history->instance;

    if (!db_engine_archives(source->spec))
        return refuse_feature(a,
                              "Cais archives the log only of PostgreSQL 13 or later: restore %s "
                              "with RestoreDBInstanceFromDBSnapshot.",
                              source->name);
    if (source->spec->backup_retention_period == 0)
        return refuse_feature(a,
                              "The DB instance %s has no automated backups: set its "
                              "BackupRetentionPeriod with ModifyDBInstance.",
                              source->name);
    if (!history->snapshot)
        return db_refuse(a, db_instances.wrong_state,
                         "The DB instance %s has no LatestRestorableTime yet: wait for its "
                         "automated snapshot, and see its StatusInfos. Its worker needs "
                         "release " AGENT_ARCHIVE_RELEASE " or later.",
                         source->name);
    return 0;
}

/* The repository may have more than the record of an instance that is down, as in a cluster that
 * was restored from a backup. */
static int may_have_more(struct apply *a, const Database__Instance *source, bool *out)
{
    scope(db_parts_fini) struct db_parts parts = {0};
    int r = source ? db_parts_read(a->txn, source, &parts) : 0;

    *out = source && !db_is_available(source, &parts);
    return err_up(r);
}

static int check_time(struct apply *a, const struct db_history *history, uint64_t time_ms)
{
    const int32_t days = (history->instance ? history->instance->spec : history->snapshot->spec)
                             ->backup_retention_period;
    const uint64_t expired_ms = a->now_ms - MIN(a->now_ms, (uint64_t)days * DB_DAY_MS);
    bool is_open;
    int r = may_have_more(a, history->instance, &is_open);

    if (r < 0)
        return err_up(r);
    if (time_ms < expired_ms)
        return refuse_time(a,
                           "RestoreTime must be within the BackupRetentionPeriod, which starts at "
                           "%s: choose a later time, or restore a manual snapshot.",
                           db_time_of(expired_ms).text);
    if (history->before_ms == 0)
        return refuse_time(a,
                           "RestoreTime must not be before %s, when the oldest automated snapshot "
                           "was saved: choose a later time, or restore a manual snapshot.",
                           db_time_of(history->after_ms).text);
    if (history->before_ms < time_ms && history->after_ms != 0)
        return refuse_time(a,
                           "The archive of the log has a gap from %s to %s: choose another time.",
                           db_time_of(history->before_ms).text, db_time_of(history->after_ms).text);
    if (history->before_ms < time_ms && (!is_open || time_ms > a->now_ms))
        return refuse_time(a,
                           "RestoreTime must not be after the LatestRestorableTime, %s: wait for "
                           "the next upload, or pass UseLatestRestorableTime.",
                           db_time_of(history->latest_ms).text);
    return 0;
}

static int check_source(struct apply *a, const Rds__RestoreDBInstanceToPointInTimeRequest *request,
                        const struct db_history *history)
{
    const Database__Instance *source = history->instance;
    const char *id = request->source_dbi_resource_id;
    int r = source ? check_instance(a, history) : 0;

    if (r != 0)
        return out_up(r);
    if (source && id && *id && !text_equals(id, source->id))
        return db_refuse_combination(a, "SourceDbiResourceId must be that of %s, or be omitted.",
                                     source->name);
    if (request->db_name && *request->db_name &&
        !text_equals(history->snapshot->spec->db_name, request->db_name))
        return db_refuse_combination(a, "DBName must be that of the source, or be omitted.");
    return request->has_restore_time
               ? out_up(check_time(a, history, (uint64_t)request->restore_time))
               : 0;
}

/* ---- the new instance */

/* Takes ownership of `repository`. The caller frees *out, also after a failure. */
static int new_target(struct apply *a, const Rds__RestoreDBInstanceToPointInTimeRequest *request,
                      const Rds__CreateDBInstanceRequest *defaults, char *repository,
                      Database__Instance **out)
{
    scope(message_free) ProtobufCMessage *settings =
        message_copy_as(defaults->base.descriptor, &request->base);
    scope(text_free) char *location = repository;
    int r = db_new_instance(a, defaults, settings, out);
    Database__Instance *instance = *out;

    instance->origin = DB_ORIGIN(SNAPSHOT);
    instance->restored = (Database__Backup *)message_new(&database__backup__descriptor);
    instance->restored->repository = steal(location);
    instance->recovery = (Database__Recovery *)message_new(&database__recovery__descriptor);
    instance->recovery->wanted_ms = (uint64_t)request->restore_time;
    instance->recovery->uses_latest = request->use_latest_restorable_time;
    return out_up(r);
}

static int restore_known(struct apply *a, const Rds__RestoreDBInstanceToPointInTimeRequest *request,
                         const struct db_history *history)
{
    const Database__Snapshot *snapshot = history->snapshot;
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = check_source(a, request, history);

    if (r == 0)
        r = new_target(a, request, snapshot->spec, mem_string(snapshot->backup->repository),
                       &instance);
    if (r != 0)
        return out_up(r);
    text_set(&instance->recovery->source_id, snapshot->instance_id);
    text_set(&instance->recovery->source_name, snapshot->spec->db_instance_identifier);
    if (request->use_latest_restorable_time)
        instance->recovery->wanted_ms = history->latest_ms;
    if (text_equals(instance->image, snapshot->image))
        text_set(&instance->image_digest, snapshot->image_digest);
    return err_up(db_save(a, &db_instances, instance));
}

/* Until the snapshot's label is read, the instance runs the version of its parameter group. */
static int restore_unknown(struct apply *a,
                           const Rds__RestoreDBInstanceToPointInTimeRequest *request)
{
    Rds__CreateDBInstanceRequest defaults = RDS__CREATE_DBINSTANCE_REQUEST__INIT;
    scope(db_instance_free) Database__Instance *instance = NULL;
    scope(db_group_free) Database__Group *group = NULL;
    char *repository = NULL;
    int r = 0;

    if (!request->db_instance_class)
        return db_refuse(a, "DBInstanceAutomatedBackupNotFound",
                         "This cluster has no automated backups of %s. To restore it from the "
                         "repository of another cluster, also pass DBInstanceClass.",
                         request->source_dbi_resource_id);
    if (request->db_parameter_group_name && *request->db_parameter_group_name)
        r = db_load(a, &db_parameter_groups, request->db_parameter_group_name, &group);
    if (r == 0)
        r = db_repository(a, "A restore", &repository);
    defaults.engine = "postgres";
    defaults.engine_version = group ? group->major_version : NULL;
    defaults.master_username = "";
    if (r == 0)
        r = new_target(a, request, &defaults, repository, &instance);
    if (r != 0)
        return out_up(r);
    text_set(&instance->recovery->source_id, request->source_dbi_resource_id);
    return err_up(db_save(a, &db_instances, instance));
}

int db_restore_to_time(struct apply *a, const void *message)
{
    const Rds__RestoreDBInstanceToPointInTimeRequest *request = message;
    const char *name = request->source_db_instance_identifier;
    scope(db_history_fini) struct db_history history = {0};
    bool rebuilds = false;
    int r = db_history_read(a->txn, request, &history);

    if (r == 0 && history.instance && !apply_is_before(a, LEVEL_DEFAULT_BACKUPS) &&
        strcasecmp(history.instance->name, request->target_db_instance_identifier) == 0)
        r = db_has_lost_data(a->txn, history.instance, &rebuilds);
    if (r < 0)
        return err_up(r);
    if (rebuilds)
        return out_up(db_start_rebuild(a, history.instance, request));
    if (history.instance || history.snapshot)
        return out_up(restore_known(a, request, &history));
    if (name && *name)
        return db_refuse(a, db_instances.not_found,
                         "DBInstance %s not found. Name one that is deleted, or was in another "
                         "cluster, with SourceDbiResourceId alone.",
                         name);
    return out_up(restore_unknown(a, request));
}

/* ---- what was restored */

/* Take the settings of a source that this cluster does not know from db_label_of()'s result. */
static int adopt_label(struct apply *a, Database__Instance *instance, const char *label)
{
    Rds__CreateDBInstanceRequest found = RDS__CREATE_DBINSTANCE_REQUEST__INIT;
    Rds__CreateDBInstanceRequest *spec = instance->spec;
    scope(text_free) char *words = mem_string(label);
    char *rest = words;
    int r;

    found.db_instance_identifier = strsep(&rest, ":");
    found.engine_version = strsep(&rest, ":");
    found.master_username = strsep(&rest, ":");
    found.db_name = strsep(&rest, ":");
    found.engine = spec->engine;
    found.db_instance_class = spec->db_instance_class;
    SET(&found, manage_master_user_password, true);
    if (validate_request(&found.base, &a->result->problem) != 0)
        return APPLY_REFUSED;
    text_set(&instance->recovery->source_name, found.db_instance_identifier);
    found.has_manage_master_user_password = false;
    free(steal(spec->db_name));
    if (text_starts_with(spec->db_parameter_group_name, "default."))
        free(steal(spec->db_parameter_group_name));
    db_merge_settings(instance, &found.base);
    r = db_resolve_settings(a, instance);
    return out_up(r != 0 ? r : db_restart(a, instance, "creating"));
}

int db_record_recovery(struct apply *a, Database__Instance *instance,
                       const Database__AdvanceInstance *advance)
{
    if (!instance->recovery)
        return db_refuse(a, db_instances.wrong_state, "The DB instance is not being restored.");
    instance->recovery->restored_ms = advance->restored_ms;
    return *instance->recovery->source_name ? 0 : out_up(adopt_label(a, instance, advance->label));
}
