#include "server/services/rds/api/tables.h"

#include <ctype.h>

#include "proto/codec/json.h"
#include "proto/limits/rds.h"
#include "server/api/kit/tag_list.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"
#include "server/model/arn/arn.h"
#include "server/model/task/database_tags.h"
#include "server/model/task/lab_encryption.h"
#include "server/model/task/secret.h"
#include "server/model/task/task_network.h"
#include "server/services/rds/api/engines.h"

#define BY_NAME(table, type)                                                                       \
    {                                                                                              \
        table, &database__##type##__descriptor, .key = { "name" }                                  \
    }

const struct db_kind db_instances = {BY_NAME(TABLE_DB_INSTANCE, instance),
                                     "DBInstance",
                                     "db",
                                     "db_instance_identifier",
                                     LIMIT_DB_INSTANCES,
                                     "DBInstanceNotFound",
                                     "DBInstanceAlreadyExists",
                                     "InstanceQuotaExceeded",
                                     "InvalidDBInstanceState"};
const struct db_kind db_snapshots = {BY_NAME(TABLE_DB_SNAPSHOT, snapshot),
                                     "DBSnapshot",
                                     "snapshot",
                                     "db_snapshot_identifier",
                                     LIMIT_DB_SNAPSHOTS,
                                     "DBSnapshotNotFound",
                                     "DBSnapshotAlreadyExists",
                                     "SnapshotQuotaExceeded",
                                     "InvalidDBSnapshotState"};
const struct db_kind db_subnet_groups = {BY_NAME(TABLE_DB_SUBNET_GROUP, group),
                                         "DBSubnetGroup",
                                         "subgrp",
                                         "db_subnet_group_name",
                                         LIMIT_DB_GROUPS,
                                         "DBSubnetGroupNotFoundFault",
                                         "DBSubnetGroupAlreadyExists",
                                         "DBSubnetGroupQuotaExceeded",
                                         "InvalidDBSubnetGroupStateFault"};
const struct db_kind db_parameter_groups = {BY_NAME(TABLE_DB_PARAMETER_GROUP, group),
                                            "DBParameterGroup",
                                            "pg",
                                            "db_parameter_group_name",
                                            LIMIT_DB_GROUPS,
                                            "DBParameterGroupNotFound",
                                            "DBParameterGroupAlreadyExists",
                                            "DBParameterGroupQuotaExceeded",
                                            "InvalidDBParameterGroupState"};
const struct db_kind db_option_groups = {BY_NAME(TABLE_DB_OPTION_GROUP, group),
                                         "OptionGroup",
                                         "og",
                                         "option_group_name",
                                         LIMIT_DB_GROUPS,
                                         "OptionGroupNotFoundFault",
                                         "OptionGroupAlreadyExistsFault",
                                         "OptionGroupQuotaExceededFault",
                                         "InvalidOptionGroupStateFault"};

static const struct db_kind *const kinds[] = {
    &db_instances, &db_snapshots, &db_subnet_groups, &db_parameter_groups, &db_option_groups, NULL};

/* ---- names */

const struct db_kind *db_kind_of_field(const char *field)
{
    const struct db_kind *const *kind = kinds;

    while (*kind && !text_equals(field, (*kind)->field))
        kind++;
    return *kind;
}

static const char *name_in_arn(const struct db_kind *kind, const char *arn)
{
    const char *resource = arn_resource_part(arn, "rds");
    size_t len = strlen(kind->arn_type);

    return resource && text_starts_with(resource, kind->arn_type) && resource[len] == ':'
               ? resource + len + 1
               : NULL;
}

const struct db_kind *db_kind_of_arn(const char *arn)
{
    const struct db_kind *const *kind = kinds;

    while (*kind && !name_in_arn(*kind, arn))
        kind++;
    return *kind;
}

char *db_name(const struct db_kind *kind, const char *id)
{
    const char *in_arn = name_in_arn(kind, id);
    char *name = mem_string(in_arn ? in_arn : id);

    for (char *at = name; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    return name;
}

char *db_arn(const State__Settings *settings, const struct db_kind *kind, const char *name)
{
    return mem_format("arn:aws:rds:%s:%s:%s:%s", settings->region, settings->account,
                      kind->arn_type, name);
}

/* ---- lookups */

/* Return the family in "default.mysql8.0" or "default:mysql-8-0", or NULL. The caller frees it. */
static char *default_family(const struct db_kind *kind, const char *name)
{
    const char *hyphen = strchr(name, '-');
    char *family;

    if (kind == &db_parameter_groups && text_starts_with(name, "default."))
        return mem_string(name + strlen("default."));
    if (kind != &db_option_groups || !text_starts_with(name, "default:") || !hyphen)
        return NULL;
    name += strlen("default:");
    family = mem_format("%.*s%s", (int)(hyphen - name), name, hyphen + 1);
    for (char *at = family; (at = strchr(at, '-'));)
        *at = '.';
    return family;
}

static int get_default(const struct db_kind *kind, const char *name, Database__Group **out)
{
    scope(text_free) char *family = default_family(kind, name);
    const struct db_engine *engine = family ? db_engine_of_family(family) : NULL;
    Database__Group group = DATABASE__GROUP__INIT;

    group.name = group.description = (char *)name;
    if (engine) {
        group.engine = (char *)engine->name;
        group.major_version = family + strlen(engine->name);
    } else if (kind == &db_subnet_groups && text_equals(name, DB_DEFAULT_GROUP)) {
        group.vpc_id = (char *)VPC_ID;
    } else {
        return TABLE_ABSENT;
    }
    *out = (Database__Group *)message_copy(&group.base);
    return 0;
}

int db_get(struct txn *txn, const struct db_kind *kind, const char *id, void *out)
{
    scope(text_free) char *name = db_name(kind, id);
    int r = table_get(txn, &kind->table, key_text(name), out);

    return r > 0 ? get_default(kind, name, out) : err_up(r);
}

int db_find(struct txn *txn, const struct db_kind *kind, const char *id, void *out,
            Command__Problem **out_problem)
{
    int r = db_get(txn, kind, id, out);

    if (r <= 0)
        return err_up(r);
    *out_problem = problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST, "%s %.255s not found.",
                               kind->noun, id);
    (*out_problem)->name = mem_string(kind->not_found);
    return TABLE_ABSENT;
}

int db_snapshot_instance(struct txn *txn, const Database__Snapshot *snapshot,
                         Database__Instance **out)
{
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = db_get(txn, &db_instances, snapshot->spec->db_instance_identifier, &instance);

    if (r != 0 || !text_equals(instance->id, snapshot->instance_id))
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *out = steal(instance);
    return 0;
}

bool db_has_parameters(const Database__Instance *instance, const Database__Group *group)
{
    if (instance->n_parameters != group->n_parameters)
        return false;
    for (size_t i = 0; i < group->n_parameters; i++)
        if (!message_equals(&instance->parameters[i]->base, &group->parameters[i]->base))
            return false;
    return true;
}

/* ---- volumes */

const char *db_member_volume(const Database__Instance *instance)
{
    return text_ends_with(instance->part_name, LAB_ENCRYPTED) ? DB_PART_PREFIX "data" LAB_ENCRYPTED
                                                              : DB_PART_PREFIX "data";
}

char *db_volume_name(const Database__Instance *instance, int number)
{
    return number < 0
               ? mem_string(instance->part_name)
               : mem_format("%s.%s-%d", db_member_volume(instance), instance->part_name, number);
}

/* ---- passwords */

char *db_members_secret_name(const Database__Instance *instance)
{
    return mem_format(SECRET_OF_RDS_GIVEN "%s-members", instance->id);
}

/* The names differ, so that the right to read a managed password does not cover a given one. */
char *db_secret_name(const Database__Instance *instance)
{
    return mem_format(
        "%s%s", instance->spec->manage_master_user_password ? SECRET_OF_RDS : SECRET_OF_RDS_GIVEN,
        instance->id);
}

const char *db_secret_suffix(const Database__Instance *instance)
{
    return instance->id + strlen(instance->id) - SECRET_SUFFIX_CHARS;
}

char *db_secret_arn(const State__Settings *settings, const Database__Instance *instance)
{
    scope(text_free) char *name = db_secret_name(instance);

    return secret_arn(settings, name, db_secret_suffix(instance));
}

char *db_secret_value(const Database__Instance *instance, const char *password)
{
    scope(buffer_fini) struct buffer quoted = {0};

    json_print_text(password, &quoted);
    return mem_format("{\"username\":\"%s\",\"password\":%s}", instance->spec->master_username,
                      buffer_text(&quoted));
}

bool db_has_class_defaults(const State__Settings *settings, const Database__Instance *instance)
{
    const Secrets__Tag *tag =
        tag_list_get(tag_list_of((ProtobufCMessage *)instance), DB_CLASS_DEFAULTS_TAG, TAGS_APPEND);

    if (settings_are_before(settings, LEVEL_UNMARKED_RECORDS)) /* Only beside 0.4.0. */
        return instance->follows_class;
    return !tag || !text_equals(tag->value, "off");
}
