/* Authorization for RDS: a call needs its action on every resource that it names, and
 * iam:PassRole for a monitoring role. */
#include "server/api/ecs/api.h"
#include "server/api/kit/tag_list.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/services/rds/api/api.h"
#include "server/services/rds/api/archives.h"

/* Add an instance's settings as keys. Those in `changes` override `spec`; either may be NULL. */
static void put_settings(struct access *access, struct access_need *need, const void *spec,
                         const void *changes)
{
    static const struct {
        const char *key, *field, *default_value;
    } rows[] = {
        {"rds:DatabaseClass", "db_instance_class", NULL},
        {"rds:DatabaseEngine", "engine", NULL},
        {"rds:DatabaseName", "db_name", NULL},
        {"rds:MultiAz", "multi_az", "false"},
        {"rds:StorageEncrypted", "storage_encrypted", "false"},
        {"rds:StorageSize", "allocated_storage", NULL},
    };

    for (size_t i = 0; (spec || changes) && i < sizeof rows / sizeof *rows; i++)
        access_key(access, need, rows[i].key,
                   access_value_in(access, changes, rows[i].field)
                       ?: access_value_in(access, spec, rows[i].field) ?: rows[i].default_value);
}

static struct access_need *need_with_tags(struct access *access, const char *action,
                                          const struct db_kind *kind, const char *id, void *record)
{
    scope(text_free) char *name = db_name(kind, id);
    struct access_need *need =
        access_action(access, action, access_arn(access, "rds", "%s:%s", kind->arn_type, name));
    struct tag_list list;

    if (!record)
        return need;
    list = tag_list_of(record);
    access_tags(access, need, *list.count, *list.tags);
    for (size_t i = 0; i < *list.count; i++) {
        const Secrets__Tag *tag = (*list.tags)[i];

        access_key(access, need, access_text(access, "rds:%s-tag/%s", kind->arn_type, tag->key),
                   access_text(access, "%s", text_or(tag->value, "")));
    }
    return need;
}

/* An instance must be allowed as it is, and as the request would make it. */
static int need_instance(struct access *access, const char *action, const char *id,
                         Database__Instance *instance)
{
    scope(db_snapshot_free) Database__Snapshot *snapshot = NULL;
    bool restores = text_equals(action, "rds:RestoreDBInstanceFromDBSnapshot");
    bool creates = restores || text_equals(action, "rds:CreateDBInstance");
    const void *spec = instance && !creates ? instance->spec : NULL;
    int r = restores ? db_get(access->txn, &db_snapshots,
                              access_member(access, "db_snapshot_identifier"), &snapshot)
                     : 0;

    if (!creates)
        put_settings(access, need_with_tags(access, action, &db_instances, id, instance), spec,
                     NULL);
    if (creates || text_equals(action, "rds:ModifyDBInstance"))
        put_settings(access, need_with_tags(access, action, &db_instances, id, instance),
                     snapshot ? snapshot->spec : spec, access->request);
    return r < 0 ? err_up(r) : 0;
}

int access_db(struct access *access, const char *action, const struct db_kind *kind, const char *id)
{
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = db_get(access->txn, kind, id, &record);

    if (r < 0)
        return err_up(r);
    if (kind == &db_instances)
        return err_up(need_instance(access, action, id, (Database__Instance *)record));
    need_with_tags(access, action, kind, id, record);
    return 0;
}

/* A source that is no instance of this cluster may be anybody's, so it needs the right on all. */
static int need_point_in_time(struct access *access, const char *action)
{
    const Rds__RestoreDBInstanceToPointInTimeRequest *request = (const void *)access->request;
    const char *name = access_member(access, "source_db_instance_identifier");
    scope(db_history_fini) struct db_history history = {0};
    int r = db_history_read(access->txn, request, &history);

    if (r < 0)
        return err_up(r);
    put_settings(access,
                 need_with_tags(access, action, &db_instances,
                                text_or(request->target_db_instance_identifier, "*"), NULL),
                 history.snapshot ? history.snapshot->spec : NULL, request);
    if (history.instance || (name && *name))
        return err_up(access_db(access, action, &db_instances,
                                history.instance ? history.instance->name : name));
    return err_up(access_all_db_instances(access));
}

/* The instance gets the image, secrets and volumes of a task definition that the tags name. So the
 * caller must be allowed to run that, and to change the instance with this ARN, if there is one. */
static int need_definition(struct access *access, const char *arn)
{
    const char *text = db_named_definition(access->request);
    int r = text ? access_definition_start(access, text) : 0;

    if (r == 0 && text && arn && db_kind_of_arn(arn) == &db_instances)
        r = access_db(access, "rds:ModifyDBInstance", &db_instances, arn);
    return err_up(r);
}

/* Fields are visited in order, so the first need is for the resource that the call creates. */
int access_rds(struct access *access)
{
    const ProtobufCMessageDescriptor *type = access->request->descriptor;
    const char *action = access_own_action(access), *arn = access_member(access, "resource_name");
    const char *final = access_member(access, "final_db_snapshot_identifier");
    int r = 0;

    if (arn && db_kind_of_arn(arn)) {
        r = access_db(access, action, db_kind_of_arn(arn), arn);
        return err_up(r < 0 ? r : need_definition(access, arn));
    }
    if (type == &rds__restore_dbinstance_to_point_in_time_request__descriptor)
        r = need_point_in_time(access, action);
    for (unsigned i = 0; i < type->n_fields && r == 0; i++) {
        const struct db_kind *kind = db_kind_of_field(type->fields[i].name);
        const char *id = kind ? access_member(access, kind->field) : NULL;

        if (kind && (id || i == 0))
            r = access_db(access, action, kind, id ? id : "*");
    }
    if (r == 0 && final)
        r = access_db(access, "rds:CreateDBSnapshot", &db_snapshots, final);
    if (r == 0)
        r = need_definition(access, NULL);
    if (r == 0)
        r = access_pass_role(access, access_member(access, "monitoring_role_arn"),
                             "rds.amazonaws.com");
    return err_up(r < 0 || access->needs ? r : access_any(access));
}
