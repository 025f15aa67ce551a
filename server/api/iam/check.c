/* Checks IAM's tables: everything that a record references must exist for as long as the record
 * does. */
#include <string.h>

#include "server/api/iam/api.h"
#include "server/api/iam/names.h"
#include "server/api/iam/tables.h"
#include "server/api/operator/tables.h"
#include "server/api/state/tables_check_internal.h"

/* AWS-managed policies are compiled in, and another version may lack some, so they are not
 * checked. */
static int check_policy(struct tables_check *c, const State__Identity *record, const char *arn)
{
    scope(managed_policy_record_free) State__ManagedPolicy *policy = NULL;
    int r = is_aws_policy(arn) ? 0 : table_managed_policy_by_arn(c->txn, arn, &policy);

    return r > 0 ? check_differs(c, "%s %s: there is no policy %s",
                                 identity_kind_name(record->kind), record->name, arn)
                 : err_up(r);
}

static int check_group(struct tables_check *c, const State__Identity *user, const char *name)
{
    int r = table_has(c->txn, &identity_table,
                      identity_key(STATE__IDENTITY_KIND__IDENTITY_GROUP, name));

    return r > 0 ? check_differs(c, "user %s: there is no group %s", user->name, name) : err_up(r);
}

static int check_references(struct tables_check *c)
{
    scope(scan_fini) struct scan scan = scan_all(c->txn, &identity_table);
    const State__Identity *record;
    int r = 0;

    while (r == 0 && scan_next(&scan, &record) && !is_former_role(record)) {
        r = *record->boundary ? check_policy(c, record, record->boundary) : 0;
        for (size_t i = 0; i < record->n_attached_policies && r == 0; i++)
            r = check_policy(c, record, record->attached_policies[i]);
        for (size_t i = 0; i < record->n_groups && r == 0; i++)
            r = check_group(c, record, record->groups[i]);
    }
    return err_up(r < 0 ? r : scan.error);
}

static int check_default_versions(struct tables_check *c)
{
    scope(scan_fini) struct scan scan = scan_all(c->txn, &managed_policy_table);
    const State__ManagedPolicy *record;

    while (!c->text && scan_next(&scan, &record)) {
        size_t defaults = 0;

        for (size_t i = 0; i < record->n_versions; i++)
            defaults += record->versions[i]->number == record->default_version;
        if (defaults != 1)
            check_differs(c, "policy %s: its default version is missing", record->name);
    }
    return err_up(scan.error);
}

static int each_key(void *context, const State__AccessKey *key)
{
    struct tables_check *c = context;
    scope(identity_record_free) State__Identity *user = NULL;
    int r = *key->user
                ? table_get(c->txn, &identity_table,
                            identity_key(STATE__IDENTITY_KIND__IDENTITY_USER, key->user), &user)
                : 0;

    return r > 0 ? check_differs(c, "access key %s: there is no user %s", key->id, key->user)
                 : err_up(r);
}

int check_identities(struct tables_check *c)
{
    int r = check_references(c);

    if (r == 0)
        r = check_default_versions(c);
    if (r == 0 && !c->text)
        r = table_access_keys(c->txn, each_key, c);
    return err_up(r);
}
