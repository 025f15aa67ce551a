/* Authorization for RDS: a call needs its action on every resource that it names, and
 * iam:PassRole for a monitoring role. */
#include "server/api/kit/tag_list.h"
#include "server/api/rds/api.h"

int access_db(struct access *access, const char *action, const struct db_kind *kind, const char *id)
{
    scope(text_free) char *name = db_name(kind, id);
    scope(message_free) ProtobufCMessage *record = NULL;
    struct access_need *need =
        access_action(access, action, access_arn(access, "rds", "%s:%s", kind->arn_type, name));
    int r = access_wants_tags(access) ? db_get(access->txn, kind, id, &record) : TABLE_ABSENT;

    if (r == 0) {
        struct tag_list list = tag_list_of(record);

        access_tags(access, need, *list.count, *list.tags);
    }
    return r < 0 ? err_up(r) : 0;
}

/* Fields are visited in order, so the first need is for the resource that the call creates. */
int access_rds(struct access *access)
{
    const ProtobufCMessageDescriptor *type = access->request->descriptor;
    const char *action = access_own_action(access), *arn = access_member(access, "resource_name");
    const char *final = access_member(access, "final_db_snapshot_identifier");
    int r = 0;

    if (arn && db_kind_of_arn(arn))
        return err_up(access_db(access, action, db_kind_of_arn(arn), arn));
    for (unsigned i = 0; i < type->n_fields && r == 0; i++) {
        const struct db_kind *kind = db_kind_of_field(type->fields[i].name);
        const char *id = kind ? access_member(access, kind->field) : NULL;

        if (kind && (id || i == 0))
            r = access_db(access, action, kind, id ? id : "*");
    }
    if (r == 0 && final)
        r = access_db(access, "rds:CreateDBSnapshot", &db_snapshots, final);
    if (r == 0)
        r = access_pass_role(access, access_member(access, "monitoring_role_arn"),
                             "rds.amazonaws.com");
    return err_up(r < 0 || access->needs ? r : access_any(access));
}
