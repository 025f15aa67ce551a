/*
 * The permissions that operator operations need. Most need only cais:NAME. Those that could
 * escalate a caller's privileges also need the equivalent IAM actions.
 */
#include "server/api/iam/names.h"
#include "server/api/iam/tables.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"

static const char *user_arn(struct access *access, const char *name)
{
    return access_text(access, "arn:aws:iam::%s:user/%s", access->settings->account, name);
}

/* A `cais keys` key has no policies, a backup contains all keys, and a joining machine receives
 * secrets. So these are only for a caller that could create an administrator anyway. */
int access_whole_cluster(struct access *access)
{
    const char *any_user = user_arn(access, "*");

    access_need(access, "*");
    access_action(access, "iam:CreateUser", any_user);
    access_key(access, access_action(access, "iam:AttachUserPolicy", any_user), "iam:PolicyARN",
               "arn:aws:iam::aws:policy/AdministratorAccess");
    access_action(access, "iam:CreateAccessKey", any_user);
    return 0;
}

/* A plan can send any secret or volume to any server, and run commands in a task. A job with the
 * volume's stored plan does only what an administrator has set up. */
int access_backup_volume(struct access *access)
{
    const Operator__BackupVolumeRequest *request = (const void *)access->request;

    return err_up(request->plan ? access_whole_cluster(access) : access_any(access));
}

/* A snapshot that is named may be that of any volume in the repository. */
int access_restore_volume(struct access *access)
{
    const Operator__RestoreVolumeRequest *request = (const void *)access->request;

    return err_up(request->plan || request->snapshot ? access_whole_cluster(access)
                                                     : access_any(access));
}

/* Get the ARN of the user that owns this key. A `cais keys` key signs as the user with the key's
 * name. */
static int find_owner(struct access *access, const State__AccessKey *key, const char **out)
{
    scope(identity_record_free) State__Identity *user = NULL;
    scope(text_free) char *arn = NULL;
    int r = *key->user
                ? table_get(access->txn, &identity_table,
                            identity_key(STATE__IDENTITY_KIND__IDENTITY_USER, key->user), &user)
                : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    arn = user ? identity_arn(access->settings, user) : NULL;
    *out = arn ? access_text(access, "%s", arn) : user_arn(access, key->name);
    return 0;
}

int access_delete_access_key(struct access *access)
{
    const char *id = access_member(access, "id"), *owner = user_arn(access, "*");
    State__AccessKey *key;
    int r = id ? table_access_key(access->txn, id, &key) : TABLE_ABSENT;

    if (r == 0) {
        r = find_owner(access, key, &owner);
        state__access_key__free_unpacked(key, NULL);
    }
    if (r < 0)
        return err_up(r);
    access_need(access, "*");
    access_action(access, "iam:DeleteAccessKey", owner);
    return 0;
}
