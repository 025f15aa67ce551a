/* Applications are keyed by name, deployment groups by application and name, and deployments by
 * id. */
#include "server/api/codedeploy/tables.h"

#include "proto/base/must.h"
#include "server/api/codedeploy/names.h"
#include "server/api/codedeploy/tables_write.h"
#include "storage/record.h"

static void text_key(struct key *key, const char *text)
{
    key->len = 0;
    key_add_text(key, text);
}

/* Advance the key to the first possible key after it. */
static void advance_key(struct key *key)
{
    key_add_byte(key, 0);
}

/* ---- applications */

int table_code_application(struct txn *txn, const char *name, State__CodeApplication **out)
{
    struct key key;
    int r;

    if (!code_name_is_valid(name))
        return TABLE_ABSENT;
    text_key(&key, name);
    r = record_get(txn, TABLE_CODE_APPLICATION, &key, &state__code_application__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct application_walk {
    int (*each)(void *context, const State__CodeApplication *record);
    void *context;
};

static int each_application(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct application_walk *walk = context;
    scope(code_application_record_free) State__CodeApplication *record = NULL;
    int r = record_unpack(value, &state__code_application__descriptor, &record);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_code_applications(struct txn *txn, const char *after_name,
                            int (*each)(void *context, const State__CodeApplication *record),
                            void *context)
{
    struct application_walk walk = {each, context};
    struct key from;

    text_key(&from, after_name);
    if (*after_name)
        advance_key(&from);
    return err_up(record_walk(txn, TABLE_CODE_APPLICATION, &from, 0, each_application, &walk));
}

int table_put_code_application(struct txn *txn, const State__CodeApplication *record)
{
    struct key key;

    must(code_name_is_valid(record->name));
    text_key(&key, record->name);
    return err_up(record_put(txn, TABLE_CODE_APPLICATION, &key, &record->base));
}

int table_del_code_application(struct txn *txn, const State__CodeApplication *record)
{
    struct key key;

    text_key(&key, record->name);
    return err_up(record_drop(txn, TABLE_CODE_APPLICATION, &key));
}

/* ---- deployment groups */

static void group_key(struct key *key, const char *application_id, const char *name)
{
    text_key(key, application_id);
    key_add_byte(key, 0);
    key_add_text(key, name);
}

int table_deployment_group(struct txn *txn, const char *application_id, const char *name,
                           State__DeploymentGroup **out)
{
    struct key key;
    int r;

    if (!code_name_is_valid(name))
        return TABLE_ABSENT;
    group_key(&key, application_id, name);
    r = record_get(txn, TABLE_DEPLOYMENT_GROUP, &key, &state__deployment_group__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct group_walk {
    int (*each)(void *context, const State__DeploymentGroup *record);
    void *context;
};

static int each_group(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct group_walk *walk = context;
    scope(deployment_group_record_free) State__DeploymentGroup *record = NULL;
    int r = record_unpack(value, &state__deployment_group__descriptor, &record);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_deployment_groups(struct txn *txn, const char *application_id, const char *after_name,
                            int (*each)(void *context, const State__DeploymentGroup *record),
                            void *context)
{
    struct group_walk walk = {each, context};
    struct key from = {.len = 0};
    size_t prefix = 0;

    if (*application_id) {
        group_key(&from, application_id, "");
        prefix = from.len;
        key_add_text(&from, after_name);
        if (*after_name)
            advance_key(&from);
    }
    return err_up(record_walk(txn, TABLE_DEPLOYMENT_GROUP, &from, prefix, each_group, &walk));
}

int table_put_deployment_group(struct txn *txn, const State__DeploymentGroup *record)
{
    struct key key;

    must(code_name_is_valid(record->spec->deployment_group_name));
    group_key(&key, record->application_id, record->spec->deployment_group_name);
    return err_up(record_put(txn, TABLE_DEPLOYMENT_GROUP, &key, &record->base));
}

int table_del_deployment_group(struct txn *txn, const State__DeploymentGroup *record)
{
    struct key key;

    group_key(&key, record->application_id, record->spec->deployment_group_name);
    return err_up(record_drop(txn, TABLE_DEPLOYMENT_GROUP, &key));
}

int table_del_deployment_groups(struct txn *txn, const char *application_id)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    struct key prefix;
    int r = cursor_open_keys(txn, TABLE_DEPLOYMENT_GROUP, &cursor);

    group_key(&prefix, application_id, "");
    if (r == 0)
        r = cursor_seek(cursor, key_bytes(&prefix), &key, &value);
    while (r == 0 && key.len > prefix.len && memcmp(key.base, prefix.at, prefix.len) == 0) {
        r = cursor_del(cursor);
        if (r == 0)
            r = cursor_next(cursor, &key, &value);
    }
    return r < 0 ? err_up(r) : 0;
}

/* ---- deployments */

int table_code_deployment(struct txn *txn, const char *id, State__CodeDeployment **out)
{
    struct key key;
    int r;

    if (!code_deployment_id_is_valid(id))
        return TABLE_ABSENT;
    text_key(&key, id);
    r = record_get(txn, TABLE_CODE_DEPLOYMENT, &key, &state__code_deployment__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct deployment_walk {
    int (*each)(void *context, const State__CodeDeployment *record);
    void *context;
};

static int each_deployment(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct deployment_walk *walk = context;
    scope(code_deployment_record_free) State__CodeDeployment *record = NULL;
    int r = record_unpack(value, &state__code_deployment__descriptor, &record);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_code_deployments(struct txn *txn,
                           int (*each)(void *context, const State__CodeDeployment *record),
                           void *context)
{
    struct deployment_walk walk = {each, context};
    struct key from = {.len = 0};

    return err_up(record_walk(txn, TABLE_CODE_DEPLOYMENT, &from, 0, each_deployment, &walk));
}

int table_put_code_deployment(struct txn *txn, const State__CodeDeployment *record)
{
    struct key key;

    must(code_deployment_id_is_valid(record->id));
    text_key(&key, record->id);
    return err_up(record_put(txn, TABLE_CODE_DEPLOYMENT, &key, &record->base));
}

int table_del_code_deployment(struct txn *txn, const char *id)
{
    struct key key;

    text_key(&key, id);
    return err_up(record_drop(txn, TABLE_CODE_DEPLOYMENT, &key));
}
