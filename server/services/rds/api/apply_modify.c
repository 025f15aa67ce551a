/* ModifyDBInstance. There is no maintenance window, so no change is ever pending. */
#include "server/base/text.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/engines.h"

static bool have_same_texts(char *const *one, size_t count, char *const *other, size_t other_count)
{
    for (size_t i = 0; i < count && count == other_count; i++)
        if (!text_in_array(one[i], other, count) || !text_in_array(other[i], one, count))
            return false;
    return count == other_count;
}

#define SAME_TEXTS(one, other, list)                                                               \
    have_same_texts((one)->list, (one)->n_##list, (other)->list, (other)->n_##list)

static void change_exports(Rds__CreateDBInstanceRequest *spec,
                           const Rds__CloudwatchLogsExportConfiguration *change)
{
    char **types = spec->enable_cloudwatch_logs_exports;
    size_t kept = 0;

    for (size_t i = 0; i < spec->n_enable_cloudwatch_logs_exports; i++) {
        if (text_in_array(types[i], change->disable_log_types, change->n_disable_log_types) ||
            text_in_array(types[i], change->enable_log_types, change->n_enable_log_types))
            free(types[i]);
        else
            types[kept++] = types[i];
    }
    spec->n_enable_cloudwatch_logs_exports = kept;
    for (size_t i = 0; i < change->n_enable_log_types; i++)
        ADD(spec, enable_cloudwatch_logs_exports, mem_string(change->enable_log_types[i]));
}

/* Return whether AWS would leave the change to the maintenance window. */
static bool is_maintenance(const Rds__CreateDBInstanceRequest *old,
                           const Rds__CreateDBInstanceRequest *spec)
{
    return !text_equals(old->db_instance_class, spec->db_instance_class) ||
           !text_equals(old->engine_version, spec->engine_version) ||
           old->multi_az != spec->multi_az;
}

static bool needs_restart(const Database__Instance *old, const Database__Instance *instance)
{
    return is_maintenance(old->spec, instance->spec) || old->spec->port != instance->spec->port ||
           !text_equals(old->password_version, instance->password_version) ||
           !SAME_TEXTS(old->spec, instance->spec, vpc_security_group_ids) ||
           !SAME_TEXTS(old->spec, instance->spec, enable_cloudwatch_logs_exports);
}

/* Until its copy is complete, the volume still has the data. */
static bool is_converting(const Database__Instance *instance)
{
    return instance->phase == DB_PHASE(CREATE) && instance->origin == DB_ORIGIN(VOLUME);
}

static int check_change(struct apply *a, const Database__Instance *old,
                        const Rds__CreateDBInstanceRequest *spec, bool is_immediate)
{
    const struct db_engine *engine = db_engine_named(spec->engine);
    int major_len = db_major_len(engine, spec->engine_version);

    if (old->phase > DB_PHASE(SERVE) || (old->phase == DB_PHASE(CREATE) && !is_converting(old) &&
                                         old->spec->multi_az != spec->multi_az))
        return db_refuse(a, db_instances.wrong_state, "The DB instance %s is not available.",
                         old->name);
    if (major_len != db_major_len(engine, old->spec->engine_version) ||
        strncmp(spec->engine_version, old->spec->engine_version, (size_t)major_len) != 0)
        return db_refuse_combination(a, "Changing the major EngineVersion is not supported by "
                                        "Cais: load a dump into a new instance.");
    if (old->spec->multi_az && !spec->multi_az && !is_converting(old))
        return db_refuse_combination(
            a, "Turning MultiAZ off is not supported by Cais: restore a snapshot.");
    if (strcasecmp(old->spec->db_subnet_group_name, spec->db_subnet_group_name) != 0)
        return db_refuse_combination(
            a, "Changing DBSubnetGroupName is not supported by Cais: restore a snapshot.");
    if (db_is_replicated(old) && old->spec->port != spec->port)
        return db_refuse_combination(a, "Changing the DBPortNumber of a replicated instance is not "
                                        "supported by Cais: restore a snapshot.");
    if (is_maintenance(old->spec, spec) && !is_immediate)
        return db_refuse_combination(
            a, "Changing DBInstanceClass, EngineVersion or MultiAZ restarts the engine, and needs "
               "ApplyImmediately: Cais has no maintenance window.");
    return 0;
}

static int change_password(struct apply *a, const Rds__ModifyDBInstanceRequest *request,
                           const Database__Instance *old, Database__Instance *instance)
{
    const char *password = request->master_user_password;
    bool is_managed = instance->spec->manage_master_user_password;
    bool switches = is_managed != (bool)old->spec->manage_master_user_password;
    int r;

    if (!password && !switches && !request->rotate_master_user_password)
        return 0;
    if (is_managed == (password != NULL))
        return db_refuse_combination(
            a, "Specify either MasterUserPassword or ManageMasterUserPassword.");
    r = db_put_password(a, instance, password);
    return out_up(r == 0 && switches ? db_delete_password(a, old) : r);
}

static void reschedule_backups(struct apply *a, const Database__Instance *old,
                               Database__Instance *instance)
{
    const char *window = instance->spec->preferred_backup_window;

    if (old->spec->backup_retention_period == 0)
        instance->next_backup_ms = 0;
    else if (instance->next_backup_ms > a->now_ms &&
             !text_equals(window, old->spec->preferred_backup_window))
        instance->next_backup_ms = db_window_next_ms(window, a->now_ms);
}

int db_modify_instance(struct apply *a, const void *message)
{
    const Rds__ModifyDBInstanceRequest *request = message;
    scope(db_instance_free) Database__Instance *old = NULL, *instance = NULL;
    int r = db_load(a, &db_instances, request->db_instance_identifier, &old);

    if (r != 0)
        return out_up(r);
    instance = (Database__Instance *)message_copy(&old->base);
    db_merge_settings(instance, message);
    if (request->cloudwatch_logs_export_configuration)
        change_exports(instance->spec, request->cloudwatch_logs_export_configuration);
    r = check_change(a, old, instance->spec, request->apply_immediately);
    if (r == 0)
        r = db_resolve_settings(a, instance);
    if (r == 0)
        r = change_password(a, request, old, instance);
    if (r != 0)
        return out_up(r);
    reschedule_backups(a, old, instance);
    if (instance->spec->multi_az && !old->spec->multi_az) {
        instance->phase = DB_PHASE(CREATE);
        instance->origin = DB_ORIGIN(VOLUME);
    } else if (!instance->spec->multi_az && old->spec->multi_az) {
        instance->phase = DB_PHASE(SERVE);
        text_set(&instance->file_system, "");
        message_free((ProtobufCMessage *)steal(instance->replication));
    }
    if (needs_restart(old, instance))
        r = db_restart(a, instance, "modifying");
    return err_up(r < 0 ? r : db_save(a, &db_instances, instance));
}
