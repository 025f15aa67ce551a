/* Dispatches RDS's commands, and has what all kinds of resource share. */
#include "server/services/rds/api/apply.h"

#include "server/api/operator/settings/catalog.h"
#include "server/api/operator/settings/stored.h"

int db_load(struct apply *a, const struct db_kind *kind, const char *id, void *out)
{
    int r = db_find(a->txn, kind, id, out, &a->result->problem);

    return r > 0 ? APPLY_REFUSED : err_up(r);
}

/* The name is the first field of every record. */
int db_new(struct apply *a, const struct db_kind *kind, const char *name, void *out)
{
    ProtobufCMessage *record = message_new(kind->table.type);
    size_t count = 0;
    int r = txn_count(a->txn, kind->table.id, &count);

    memcpy(out, &record, sizeof record);
    message_member(record, char *, record->descriptor->fields[0].offset) = db_name(kind, name);
    if (r == 0)
        r = table_has(a->txn, &kind->table, table_key(&kind->table, record));
    if (r < 0)
        return err_up(r);
    if (r == 0)
        return db_refuse(a, kind->exists, "%s %s already exists.", kind->noun, name);
    if (count >= kind->limit)
        return db_refuse(a, kind->too_many, "There can be at most %zu %ss.", kind->limit,
                         kind->noun);
    return 0;
}

/* All these responses have the description as their only field, so they are packed alike. */
int db_respond(struct apply *a, const struct db_kind *kind, const void *record)
{
    Rds__CreateDBInstanceResponse response = RDS__CREATE_DBINSTANCE_RESPONSE__INIT;
    scope(message_free) ProtobufCMessage *description = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = db_describe(a->txn, settings, kind, record, &description);
    if (r < 0)
        return err_up(r);
    response.db_instance = (Rds__DBInstance *)description;
    apply_answer(a, &response.base);
    return 0;
}

int db_save(struct apply *a, const struct db_kind *kind, const void *record)
{
    int r = table_put(a->txn, &kind->table, record);

    return err_up(r < 0 ? r : db_respond(a, kind, record));
}

int db_setting(struct apply *a, const char *name, char **out)
{
    int r = stored_setting_read(a->txn, name, out);

    if (r == 0 && !*out)
        *out = mem_string(setting_named(name)->default_value);
    return err_up(r);
}

void db_set_texts(char ***list, size_t *count, char *const *texts, size_t text_count)
{
    while (*count > 0)
        free((*list)[--*count]);
    *list = mem_resize(*list, text_count + 1, sizeof **list);
    for (; *count < text_count; ++*count)
        (*list)[*count] = mem_string(texts[*count]);
}

static int change_tags(struct apply *a, const void *request)
{
    const char *arn = field_text(request, "resource_name");
    const struct db_kind *kind = db_kind_of_arn(arn);
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = db_load(a, kind, arn, &record);

    if (r != 0)
        return out_up(r);
    r = table_has(a->txn, &kind->table, table_key(&kind->table, record));
    if (r > 0)
        return db_refuse_combination(a, "A default group cannot have tags.");
    if (r == 0)
        r = tags_change(a, NULL, record, request);
    if (r == 0 && kind == &db_instances)
        r = db_change_definition(a, (Database__Instance *)record, request);
    return r == 0 ? err_up(table_put(a->txn, &kind->table, record)) : out_up(r);
}

#define CASE(name) [DATABASE__CHANGE__REQUEST_##name]

static command_applier *const appliers[] = {
    CASE(CREATE_INSTANCE) = db_create_instance,
    CASE(RESTORE_INSTANCE) = db_restore_instance,
    CASE(RESTORE_TO_TIME) = db_restore_to_time,
    CASE(MODIFY_INSTANCE) = db_modify_instance,
    CASE(REBOOT_INSTANCE) = db_reboot_instance,
    CASE(DELETE_INSTANCE) = db_delete_instance,
    CASE(CREATE_SNAPSHOT) = db_create_snapshot,
    CASE(DELETE_SNAPSHOT) = db_delete_snapshot,
    CASE(CREATE_SUBNET_GROUP) = db_create_subnet_group,
    CASE(MODIFY_SUBNET_GROUP) = db_modify_subnet_group,
    CASE(DELETE_SUBNET_GROUP) = db_delete_group,
    CASE(CREATE_PARAMETER_GROUP) = db_create_parameter_group,
    CASE(MODIFY_PARAMETER_GROUP) = db_modify_parameter_group,
    CASE(RESET_PARAMETER_GROUP) = db_reset_parameter_group,
    CASE(DELETE_PARAMETER_GROUP) = db_delete_group,
    CASE(CREATE_OPTION_GROUP) = db_create_option_group,
    CASE(DELETE_OPTION_GROUP) = db_delete_group,
    CASE(ADD_TAGS) = change_tags,
    CASE(REMOVE_TAGS) = change_tags,
    CASE(ADVANCE_INSTANCE) = db_advance_instance,
    CASE(ADVANCE_SNAPSHOT) = db_advance_snapshot,
    CASE(ADVANCE_REPLICATION) = db_advance_replication,
};

/* Requests are validated again, so that no damaged command reaches the appliers. */
int apply_change_database(struct apply *a, const void *message)
{
    const Database__Change *change = message;
    const ProtobufCMessage *request = (const ProtobufCMessage *)change->create_instance;

    if (change->request_case == DATABASE__CHANGE__REQUEST__NOT_SET)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command has no request.");
    if (operation_of_request(request->descriptor) &&
        validate_request(request, &a->result->problem) != 0)
        return APPLY_REFUSED;
    return out_up(appliers[change->request_case](a, request));
}
