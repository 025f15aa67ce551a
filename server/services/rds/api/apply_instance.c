/* The life of a DB instance: creation, reboots, phases and deletion. */
#include <ctype.h>

#include "server/api/kit/tags.h"
#include "server/base/text.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/parts.h"

#define refuse_state(a, ...) db_refuse((a), db_instances.wrong_state, __VA_ARGS__)

enum { ID_CHARS = 26 };

int db_enter_phase(struct apply *a, Database__Instance *instance, Database__Phase phase)
{
    instance->phase =
        phase == DB_PHASE(ERASE) && !*instance->file_system ? DB_PHASE(REMOVE) : phase;
    message_free((ProtobufCMessage *)steal(instance->restored));
    return err_up(db_restart(a, instance, "modifying"));
}

/* ---- creation */

/* The names of the parts are new each time, so that no instance finds an earlier one's data. */
static void set_ids(struct apply *a, Database__Instance *instance)
{
    scope(text_free) char *uuid = apply_uuid(a, a->now_ms, 0);
    char digits[ID_CHARS + 1] = "";

    for (size_t from = 0, to = 0; to < ID_CHARS; from++)
        if (uuid[from] != '-')
            digits[to++] = (char)toupper((unsigned char)uuid[from]);
    instance->id = mem_format("db-%s", digits);
    instance->part_name = mem_format(DB_PART_PREFIX "%s-%.8s", instance->name, uuid);
}

static int choose_cluster(struct apply *a, Database__Instance *instance)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = db_setting(a, "rds-cluster", &instance->cluster);

    if (instance->definition) /* Its volumes are there. */
        text_set(&instance->cluster, "default");
    if (r == 0)
        r = table_cluster_by_name(a->txn, instance->cluster, &cluster);
    if (r < 0 || (r == 0 && cluster->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE))
        return err_up(r);
    return db_refuse_combination(
        a,
        "DB instances run on the workers of the cluster %.255s, which does not exist: name another "
        "with `cais settings set rds-cluster=NAME`.",
        instance->cluster);
}

int db_new_instance(struct apply *a, const Rds__CreateDBInstanceRequest *defaults,
                    const ProtobufCMessage *request, Database__Instance **out)
{
    int r = db_new(a, &db_instances, field_text(request, db_instances.field), out);
    Database__Instance *instance = *out;

    if (r != 0)
        return out_up(r);
    set_ids(a, instance);
    instance->follows_class = apply_marks(a, LEVEL_DB_CLASSES);
    instance->created_ms = a->now_ms;
    instance->spec = (Rds__CreateDBInstanceRequest *)message_copy(&defaults->base);
    db_merge_settings(instance, request);
    r = tags_change(a, NULL, instance, request);
    if (r == 0)
        r = db_take_definition(a, instance, request);
    if (r == 0)
        r = choose_cluster(a, instance);
    if (r == 0)
        r = db_resolve_settings(a, instance);
    return out_up(r != 0 ? r : db_restart(a, instance, "creating"));
}

int db_create_instance(struct apply *a, const void *message)
{
    const Rds__CreateDBInstanceRequest *request = message,
                                       none = RDS__CREATE_DBINSTANCE_REQUEST__INIT;
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = db_new_instance(a, &none, message, &instance);

    if (r == 0 && instance->definition)
        instance->origin = DB_ORIGIN(DEFINITION);
    else if (r == 0 && db_is_replicated(instance)) /* Its members write the data in term 0. */
        instance->phase = DB_PHASE(SERVE);
    if (r == 0 && (request->master_user_password || request->manage_master_user_password))
        r = db_put_password(a, instance, request->master_user_password);
    return out_up(r != 0 ? r : db_save(a, &db_instances, instance));
}

int db_restore_instance(struct apply *a, const void *message)
{
    const Rds__RestoreDBInstanceFromDBSnapshotRequest *request = message;
    scope(db_snapshot_free) Database__Snapshot *snapshot = NULL;
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = db_load(a, &db_snapshots, request->db_snapshot_identifier, &snapshot);

    if (r != 0)
        return out_up(r);
    if (!*snapshot->backup->id)
        return db_refuse(a, db_snapshots.wrong_state, "The snapshot %s is not available.",
                         snapshot->name);
    if (request->engine && !text_equals(request->engine, snapshot->spec->engine))
        return db_refuse_combination(a, "Engine must be the snapshot's, %s.",
                                     snapshot->spec->engine);
    r = db_new_instance(a, snapshot->spec, message, &instance);
    if (r != 0)
        return out_up(r);
    instance->origin = DB_ORIGIN(SNAPSHOT);
    instance->restored = steal(snapshot->backup);
    if (!apply_is_before(a, LEVEL_DB_CLASSES)) {
        text_set(&instance->source_snapshot, snapshot->name);
        instance->source_snapshot_ms = snapshot->created_ms;
    }
    if (text_equals(instance->image, snapshot->image))
        text_set(&instance->image_digest, snapshot->image_digest);
    return err_up(db_save(a, &db_instances, instance));
}

/* ---- reboots */

static int reboot(struct apply *a, Database__Instance *instance, bool fails_over)
{
    scope(db_parts_fini) struct db_parts parts = {0};
    scope(text_free) char *other_zone = NULL;
    int r;

    if (instance->phase > DB_PHASE(SERVE))
        return refuse_state(a, "The DB instance %s is being deleted.", instance->name);
    if (!fails_over)
        return err_up(db_restart(a, instance, "rebooting"));
    if (!instance->spec->multi_az)
        return db_refuse_combination(a, "ForceFailover needs a Multi-AZ instance, which %s is not.",
                                     instance->name);
    r = db_parts_read(a->txn, instance, &parts);
    if (r < 0)
        return err_up(r);
    if (!db_is_available(instance, &parts))
        return refuse_state(a, "The DB instance %s is not available.", instance->name);
    if (db_is_replicated(instance))
        return out_up(db_request_failover(a, instance, &parts.replicas));
    r = db_find_zone(a->txn, instance, parts.worker->zone, &other_zone);
    if (r == 0 && !other_zone)
        return refuse_state(
            a, "No other zone of the DB instance %s has an active worker with its file system.",
            instance->name);
    if (r == 0)
        r = db_restart(a, instance, "rebooting");
    text_set(&instance->avoided_zone, parts.worker->zone);
    return err_up(r);
}

int db_reboot_instance(struct apply *a, const void *message)
{
    const Rds__RebootDBInstanceRequest *request = message;
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = db_load(a, &db_instances, request->db_instance_identifier, &instance);

    if (r == 0)
        r = reboot(a, instance, request->force_failover);
    return out_up(r != 0 ? r : db_save(a, &db_instances, instance));
}

int db_try_reboot(struct apply *a, const char *id, bool fails_over, char **out_problem)
{
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = db_load(a, &db_instances, id, &instance);

    if (r == 0)
        r = reboot(a, instance, fails_over);
    if (r <= 0)
        return err_up(r < 0 ? r : table_put(a->txn, &db_instances.table, instance));
    *out_problem = mem_string(a->result->problem->text);
    problem_free(steal(a->result->problem));
    return 0;
}

/* ---- deletion */

/* A snapshot that the user has requested must not be lost to a deletion that follows it. */
static int check_no_manual_snapshot(struct apply *a, const Database__Instance *instance)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &db_snapshots.table);
    const Database__Snapshot *snapshot;

    while (scan_next(&scan, &snapshot))
        if (db_snapshot_is_pending(snapshot) && !snapshot->is_deleted &&
            snapshot->kind != DB_SNAPSHOT(AUTOMATED) &&
            text_equals(snapshot->instance_id, instance->id))
            return refuse_state(a, "The snapshot %s is being created: wait for it, or delete it.",
                                snapshot->name);
    return err_up(scan.error);
}

static int start_deletion(struct apply *a, Database__Instance *instance, const char *final_snapshot)
{
    scope(db_parts_fini) struct db_parts parts = {0};
    int r = db_parts_read(a->txn, instance, &parts);

    if (r < 0)
        return err_up(r);
    /* If no task can start, none could erase anything either. */
    if (!final_snapshot)
        return err_up(db_enter_phase(a, instance,
                                     instance->phase == DB_PHASE(CREATE) && !parts.has_run
                                         ? DB_PHASE(REMOVE)
                                         : DB_PHASE(ERASE)));
    if (!db_is_available(instance, &parts))
        return refuse_state(a, "The DB instance %s must be available for a final snapshot.",
                            instance->name);
    if (db_is_replicated(instance) && !parts.has_all_members)
        return refuse_state(a,
                            "The DB instance %s needs all its members for a final snapshot: create "
                            "a snapshot, and then delete the instance without a final one.",
                            instance->name);
    r = db_add_final_snapshot(a, instance, final_snapshot);
    return out_up(r != 0 ? r : db_enter_phase(a, instance, DB_PHASE(FINAL)));
}

/* Terraform matches "is already being deleted" and "disable deletion pro". */
int db_delete_instance(struct apply *a, const void *message)
{
    const Rds__DeleteDBInstanceRequest *request = message;
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = db_load(a, &db_instances, request->db_instance_identifier, &instance);

    if (r != 0)
        return out_up(r);
    if (instance->phase > DB_PHASE(SERVE))
        return refuse_state(a, "Instance %s is already being deleted.", instance->name);
    if (instance->spec->deletion_protection)
        return db_refuse_combination(a, "Cannot delete protected DB Instance, please disable "
                                        "deletion protection and try again.");
    instance->keeps_backups =
        request->has_delete_automated_backups && !request->delete_automated_backups;
    r = check_no_manual_snapshot(a, instance);
    if (r == 0)
        r = start_deletion(a, instance, request->final_db_snapshot_identifier);
    return out_up(r != 0 ? r : db_save(a, &db_instances, instance));
}

/* ---- the controller's findings */

static int remove_instance(struct apply *a, const Database__Instance *instance)
{
    int r = db_delete_password(a, instance);

    if (r == 0)
        r = db_end_archive_run(a, instance);
    if (r == 0)
        r = db_release_snapshots(a, instance);
    return out_up(r != 0 ? r : table_del(a->txn, &db_instances.table, instance));
}

static int handle_ready(struct apply *a, Database__Instance *instance)
{
    if (instance->phase == DB_PHASE(CREATE))
        return err_up(db_enter_phase(a, instance, DB_PHASE(SERVE)));
    if (instance->phase == DB_PHASE(ERASE))
        return err_up(db_enter_phase(a, instance, DB_PHASE(REMOVE)));
    if (instance->phase == DB_PHASE(REMOVE))
        return err_up(db_continue_rebuild(a, instance));
    text_set(&instance->transition, "");
    text_set(&instance->problem, "");
    instance->problem_count = 0;
    return err_up(db_record_digest(a, instance));
}

int db_advance_instance(struct apply *a, const void *message)
{
    const Database__AdvanceInstance *advance = message;
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = db_load(a, &db_instances, advance->name, &instance);

    if (r != 0)
        return out_up(r);
    if (!text_equals(advance->id, instance->id) || advance->generation != instance->generation)
        return refuse_state(a, "The DB instance has changed.");
    if (advance->event == DB_EVENT(READY) && instance->phase == DB_PHASE(REMOVE) &&
        !instance->restored)
        return out_up(remove_instance(a, instance));
    if (advance->event == DB_EVENT(READY)) {
        r = handle_ready(a, instance);
    } else if (advance->event == DB_EVENT(BACKUP_DUE)) {
        r = db_add_automated_snapshot(a, instance);
    } else if (advance->event == DB_EVENT(ARCHIVE)) {
        r = db_set_archive(a, instance, advance->archive);
    } else if (advance->event == DB_EVENT(RESTORED)) {
        r = db_record_recovery(a, instance, advance);
    } else {
        text_cut(advance->problem, TEXT_REASON_BYTES);
        text_set(&instance->problem, advance->problem);
        instance->problem_ms = a->now_ms;
        instance->problem_count++;
    }
    return out_up(r != 0 ? r : table_put(a->txn, &db_instances.table, instance));
}
