/* An instance's settings: their defaults, what they need of the cluster, and its password. */
#include <ctype.h>
#include <errno.h>

#include "proto/limits/rds.h"
#include "server/api/ec2/interfaces/vpc_choice.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/secretsmanager/tables.h"
#include "server/api/state/zones.h"
#include "server/base/text.h"
#include "server/migrations/state/agent_version.h"
#include "server/model/task/lab_encryption.h"
#include "server/model/task/task_network.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/engines.h"
#include "server/services/rds/api/parts.h"
#include "server/services/rds/api/repository.h"

enum { MYSQL_USER_CHARS = 32 };

/* ---- merging */

static void swap_bytes(void *one, void *other, size_t offset, size_t size)
{
    for (size_t i = offset; i < offset + size; i++) {
        char byte = ((char *)one)[i];

        ((char *)one)[i] = ((char *)other)[i];
        ((char *)other)[i] = byte;
    }
}

static void swap_field(void *one, void *other, const ProtobufCFieldDescriptor *field)
{
    bool is_list = field->label == PROTOBUF_C_LABEL_REPEATED;

    swap_bytes(one, other, field->offset,
               is_list ? sizeof(void *) : message_value_size(field->type));
    if (field->quantifier_offset)
        swap_bytes(one, other, field->quantifier_offset,
                   is_list ? sizeof(size_t) : sizeof(protobuf_c_boolean));
}

/* Clients send empty strings for settings that they leave open. */
void db_merge_settings(Database__Instance *instance, const ProtobufCMessage *request)
{
    const ProtobufCMessageDescriptor *type = instance->spec->base.descriptor;
    scope(message_free) ProtobufCMessage *changes = message_copy_as(type, request);

    for (const ProtobufCFieldDescriptor *field = type->fields;
         field < type->fields + type->n_fields; field++) {
        bool is_set = field->type == PROTOBUF_C_TYPE_STRING
                          ? message_has_value(changes, field->name)
                          : message_has(changes, field);

        if (is_set && !text_in_list(field->name, CHOICES("master_user_password", "tags")))
            swap_field(instance->spec, changes, field);
    }
    text_set(&instance->spec->db_instance_identifier, instance->name);
}

/* ---- groups */

/* Check that a parameter or option group is for the engine, and normalize *name. */
static int resolve_group(struct apply *a, const Rds__CreateDBInstanceRequest *spec,
                         const struct db_kind *kind, char **name)
{
    scope(db_group_free) Database__Group *group = NULL;
    int r = db_load(a, kind, *name, &group);

    if (r != 0)
        return out_up(r);
    if (!text_equals(group->engine, spec->engine))
        return db_refuse_combination(a, "%s %s is for %s, not for %s.", kind->noun, group->name,
                                     group->engine, spec->engine);
    text_set(name, group->name);
    return 0;
}

/* Subnets are only ever added, because the instance's volume may be in any of their zones. */
static void add_subnet(Database__Instance *instance, const char *subnet)
{
    if (instance->n_subnets < LIMIT_DB_SUBNETS &&
        !text_in_array(subnet, instance->subnets, instance->n_subnets))
        ADD(instance, subnets, mem_string(subnet));
}

static int resolve_subnets(struct apply *a, Database__Instance *instance)
{
    scope(db_group_free) Database__Group *group = NULL;
    scope(zones_fini) struct zones zones = {0};
    int r = db_load(a, &db_subnet_groups, instance->spec->db_subnet_group_name, &group);

    if (r == 0 && group->n_subnets == 0)
        r = zones_read(a->txn, &zones, NULL);
    if (r != 0)
        return out_up(r);
    text_set(&instance->spec->db_subnet_group_name, group->name);
    for (size_t i = 0; i < zones.count; i++)
        ADD(group, subnets, subnet_of_zone(zones.names[i]));
    for (size_t i = 0; i < group->n_subnets; i++)
        add_subnet(instance, group->subnets[i]);
    return 0;
}

static int resolve_network(struct apply *a, Database__Instance *instance)
{
    Rds__CreateDBInstanceRequest *spec = instance->spec;
    scope(vpc_choice_fini) struct vpc_choice vpc = {0};
    int r = vpc_choice_read(a->txn, db_vpc_names(instance), &vpc);
    scope(text_free) char *error = r == 0 ? vpc_choice_error_message(&vpc) : NULL;

    if (r < 0)
        return err_up(r);
    if (error)
        return db_refuse_combination(a, "%s", error);
    if (instance->n_subnets == 0)
        return db_refuse(a, "InvalidVPCNetworkStateFault",
                         "There are no default subnets, because no worker has joined.");
    if (spec->availability_zone && !vpc_choice_subnet(&vpc, spec->availability_zone))
        return db_refuse(a, "InvalidVPCNetworkStateFault", "The subnet group has no subnet in %s.",
                         spec->availability_zone);
    if (spec->n_vpc_security_group_ids == 0)
        db_set_texts(&spec->vpc_security_group_ids, &spec->n_vpc_security_group_ids, vpc.group_ids,
                     vpc.group_count);
    return 0;
}

/* ---- storage */

/* Get the shared file system for a Multi-AZ instance that is not replicated, or NULL. The caller
 * frees it. */
static int choose_design(struct apply *a, const Database__Instance *instance,
                         char **out_file_system, bool *out_is_replicated)
{
    int r = instance->definition ? 0 : db_setting(a, "rds-file-system", out_file_system);

    if (r < 0 || *out_file_system || apply_is_before(a, LEVEL_DB_REPLICATION))
        return err_up(r);
    *out_is_replicated = db_engine_named(instance->spec->engine)->is_postgres;
    r = db_setting(a, "rds-fallback-file-system", out_file_system);
    if (r == 0 && *out_file_system && *out_is_replicated && !instance->definition)
        r = db_can_replicate(a, instance, out_is_replicated);
    return err_up(r);
}

static int resolve_multi_az(struct apply *a, Database__Instance *instance)
{
    scope(text_free) char *file_system = NULL, *first = NULL, *second = NULL;
    scope(db_parts_fini) struct db_parts parts = {0};
    bool is_replicated = false;
    int r = choose_design(a, instance, &file_system, &is_replicated);

    if (is_replicated)
        return out_up(db_start_replication(a, instance));
    if (text_ends_with(instance->part_name, LAB_ENCRYPTED))
        text_set(&file_system, LAB_ENCRYPTED_DATABASES);
    if (r == 0 && !file_system)
        return db_refuse_combination(a, "MultiAZ needs a file system that the workers of several "
                                        "zones share: " DB_NAME_FILE_SYSTEM);
    text_set(&instance->file_system, file_system);
    if (r == 0)
        r = db_parts_read(a->txn, instance, &parts);
    if (r == 0)
        r = db_find_zone(a->txn, instance, NULL, &first);
    if (r == 0)
        r = db_find_zone(a->txn, instance, first, &second);
    if (r < 0)
        return err_up(r);
    if (!second)
        return db_refuse(a, "DBSubnetGroupDoesNotCoverEnoughAZs",
                         "MultiAZ needs workers of the cluster %s in two zones of the subnet "
                         "group, with the file system %.64s and release " AGENT_STATEFUL_RELEASE
                         " or later.",
                         instance->cluster, file_system);
    if (parts.worker && !db_worker_can_take_over(parts.worker, file_system))
        return db_refuse_combination(
            a, "MultiAZ needs the file system %.64s on the worker %.64s, which has the data.",
            file_system, parts.worker->name);
    free(steal(instance->spec->availability_zone));
    return 0;
}

static int resolve_encryption(struct apply *a, Database__Instance *instance)
{
    scope(text_free) char *encryption = NULL;
    int r = db_setting(a, "rds-encryption", &encryption);

    if (text_equals(encryption, "lab"))
        text_set(&instance->part_name, apply_text(a, "%s" LAB_ENCRYPTED, instance->part_name));
    if (r < 0 || text_in_list(encryption, CHOICES("lab", "disks")))
        return err_up(r);
    return db_refuse_combination(a, "StorageEncrypted: Cais encrypts a database's files only in a "
                                    "lab with " LAB_ENCRYPTION_NEEDS ". If the workers' disks are "
                                    "encrypted, run `cais settings set rds-encryption=disks`.");
}

/* As in AWS, backups are kept for one day by default. Earlier levels may have no place. */
static int resolve_backups(struct apply *a, Rds__CreateDBInstanceRequest *spec)
{
    scope(text_free) char *repository = NULL;
    int r = spec->backup_retention_period > 0
                ? db_repository(a, "BackupRetentionPeriod", &repository)
                : db_repository_find(a->txn, &repository);

    if (!spec->has_backup_retention_period)
        SET(spec, backup_retention_period, repository ? 1 : 0);
    return out_up(r);
}

/* ---- all settings */

static void set_default(char **field, const char *text)
{
    if (!*field)
        *field = mem_string(text);
}

static void set_defaults(struct apply *a, const struct db_engine *engine,
                         Rds__CreateDBInstanceRequest *spec)
{
    set_default(&spec->engine_version, engine->version);
    set_default(&spec->db_subnet_group_name, DB_DEFAULT_GROUP);
    set_default(&spec->db_parameter_group_name,
                apply_text(a, "default.%s%.*s", engine->name,
                           db_major_len(engine, spec->engine_version), spec->engine_version));
    set_default(&spec->preferred_backup_window, "03:00-03:30");
    for (char *at = spec->preferred_maintenance_window; at && *at; at++)
        *at = (char)tolower((unsigned char)*at);
    if (!spec->has_port)
        SET(spec, port, engine->port);
    if (spec->max_allocated_storage == spec->allocated_storage) /* That turns it off. */
        spec->has_max_allocated_storage = false;
    spec->has_multi_az = spec->has_deletion_protection = spec->has_storage_encrypted = true;
    spec->has_publicly_accessible = spec->has_copy_tags_to_snapshot = true;
}

static int check_for_engine(struct apply *a, const struct db_engine *engine,
                            const Rds__CreateDBInstanceRequest *spec)
{
    if (!engine->is_postgres && strlen(spec->master_username) > MYSQL_USER_CHARS)
        return db_refuse_combination(a, "MasterUsername must have at most %d characters.",
                                     MYSQL_USER_CHARS);
    for (size_t i = 0; i < spec->n_enable_cloudwatch_logs_exports; i++) {
        const char *type = spec->enable_cloudwatch_logs_exports[i];

        if (text_in_list(type, CHOICES("postgresql", "upgrade")) != engine->is_postgres)
            return db_refuse_combination(a, "The engine %s has no log '%s'.", engine->name, type);
    }
    return 0;
}

static int check_parameters(struct apply *a, const Database__Instance *instance)
{
    scope(db_group_free) Database__Group *group = NULL;
    int r = db_load(a, &db_parameter_groups, instance->spec->db_parameter_group_name, &group);

    return out_up(r != 0 ? r : db_check_parameters(a, instance, group));
}

int db_resolve_settings(struct apply *a, Database__Instance *instance)
{
    Rds__CreateDBInstanceRequest *spec = instance->spec;
    const struct db_engine *engine = db_engine_named(spec->engine);
    int r = check_for_engine(a, engine, spec);

    set_defaults(a, engine, spec);
    if (r == 0)
        r = resolve_group(a, spec, &db_parameter_groups, &spec->db_parameter_group_name);
    if (r == 0 && spec->option_group_name)
        r = resolve_group(a, spec, &db_option_groups, &spec->option_group_name);
    if (r == 0)
        r = resolve_subnets(a, instance);
    if (r == 0)
        r = resolve_network(a, instance);
    if (r == 0 && spec->storage_encrypted && instance->generation == 0)
        r = resolve_encryption(a, instance);
    if (r == 0 && spec->multi_az && !*instance->file_system && !db_is_replicated(instance))
        r = resolve_multi_az(a, instance);
    if (r == 0)
        r = check_parameters(a, instance);
    return out_up(r != 0 ? r : resolve_backups(a, spec));
}

int db_restart(struct apply *a, Database__Instance *instance, const char *transition)
{
    const Rds__CreateDBInstanceRequest *spec = instance->spec;
    scope(db_group_free) Database__Group *group = NULL;
    int r = db_get(a->txn, &db_parameter_groups, spec->db_parameter_group_name, &group);

    if (r == 0)
        r = db_choose_image(a, instance);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    for (size_t i = 0; i < instance->n_parameters; i++)
        message_free(&instance->parameters[i]->base);
    free(instance->parameters);
    MOVE_LIST(instance, parameters, group, parameters);
    instance->generation++;
    instance->generation_ms = a->now_ms;
    instance->problem_count = 0;
    text_set(&instance->problem, "");
    text_set(&instance->avoided_zone, "");
    if (!text_equals(instance->transition, "creating"))
        text_set(&instance->transition, transition);
    return 0;
}

/* ---- the password */

/* Apply a command of Secrets Manager, and drop its response. */
static int change_secret(struct apply *a, const Command__ChangeSecret *change)
{
    int r = apply_change_secret(a, change);

    free(steal(a->result->answer.data));
    a->result->answer.len = 0;
    return out_up(r);
}

int db_put_password(struct apply *a, Database__Instance *instance, const char *password)
{
    Command__ChangeSecret change = COMMAND__CHANGE_SECRET__INIT;
    Secrets__CreateSecretRequest create = SECRETS__CREATE_SECRET_REQUEST__INIT;
    Secrets__UpdateSecretRequest update = SECRETS__UPDATE_SECRET_REQUEST__INIT;
    scope(text_free) char *name = db_secret_name(instance);
    scope(text_free) char *value = password ? db_secret_value(instance, password) : NULL;
    int r = table_has(a->txn, &secret_table, key_text(name));

    if (r < 0)
        return err_up(r);
    message_set_text(&instance->password_version, apply_uuid(a, a->now_ms, 1));
    change.suffix = (char *)db_secret_suffix(instance);
    change.version_id = instance->password_version;
    create.name = update.secret_id = name;
    create.secret_string = update.secret_string = value;
    create.description = (char *)apply_text(a, "The master user of DB instance %s", instance->name);
    if (r == TABLE_ABSENT) {
        change.request_case = COMMAND__CHANGE_SECRET__REQUEST_CREATE_SECRET;
        change.create_secret = &create;
    } else {
        change.request_case = COMMAND__CHANGE_SECRET__REQUEST_UPDATE_SECRET;
        change.update_secret = &update;
    }
    return out_up(change_secret(a, &change));
}

int db_delete_password(struct apply *a, const Database__Instance *instance)
{
    Command__ChangeSecret change = COMMAND__CHANGE_SECRET__INIT;
    Secrets__DeleteSecretRequest request = SECRETS__DELETE_SECRET_REQUEST__INIT;
    scope(text_free) char *name = db_secret_name(instance);

    request.secret_id = name;
    SET(&request, force_delete_without_recovery, true);
    change.request_case = COMMAND__CHANGE_SECRET__REQUEST_DELETE_SECRET;
    change.delete_secret = &request;
    return out_up(change_secret(a, &change));
}
