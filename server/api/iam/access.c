/* The permissions that IAM operations need: the user, group, role or managed policy that a request
 * names, by its full ARN. */
#include <stdlib.h>
#include <string.h>

#include "server/api/iam/api.h"
#include "server/api/iam/linked_roles.h"
#include "server/api/iam/names.h"
#include "server/api/iam/profiles/profiles.h"
#include "server/api/iam/request.h"
#include "server/api/iam/tables.h"
#include "server/api/operator/tables.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"

/* Get a managed policy's canonical ARN. The lookup ignores the case of the name and the account in
 * the ARN. */
static int policy_arn(struct access *access, const char *requested, const char **out)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    scope(text_free) char *canonical = NULL;
    int r = requested ? table_managed_policy_by_arn(access->txn, requested, &record) : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    canonical = r == 0 ? managed_policy_arn(access->settings, record)
                       : mem_string(requested ? requested : "");
    *out = *canonical ? access_text(access, "%s", canonical) : NULL;
    return 0;
}

/* Set the iam:PermissionsBoundary key. A caller that may only create or change users within a
 * boundary must not be able to omit or remove it. */
static int put_boundary(struct access *access, struct access_need *need,
                        const State__Identity *record)
{
    const char *requested;
    int r = policy_arn(access, access_member(access, "permissions_boundary"), &requested);

    if (r < 0)
        return err_up(r);
    if (requested)
        access_key(access, need, "iam:PermissionsBoundary", requested);
    else if (record && *record->boundary)
        access_key(access, need, "iam:PermissionsBoundary",
                   access_text(access, "%s", record->boundary));
    return 0;
}

/* Renaming or moving an identity also needs permission on its new ARN. */
static void need_new_name(struct access *access, const State__Identity *record)
{
    const char *name =
        text_or(access_member(access, "new_user_name"), access_member(access, "new_group_name"));
    const char *path = access_member(access, "new_path");

    if (name || path)
        ACCESS_TAGS(
            access,
            access_need(access,
                        access_text(access, "arn:aws:iam::%s:%s%s%s", access->settings->account,
                                    identity_kind_name(record->kind), text_or(path, record->path),
                                    text_or(name, record->name))),
            record);
}

static int need_identity(struct access *access, const struct iam_subject *subject)
{
    const char *path = access_member(access, "path");
    scope(identity_record_free) State__Identity *record = NULL;
    int r = table_get(access->txn, &identity_table, identity_key(subject->kind, subject->name),
                      &record);
    scope(text_free) char *arn =
        r == 0 ? identity_arn(access->settings, record)
               : mem_format("arn:aws:iam::%s:%s%s%s", access->settings->account,
                            identity_kind_name(subject->kind), path ? path : "/", subject->name);
    const char *policy = NULL;
    struct access_need *need;

    if (r >= 0)
        r = policy_arn(access, access_member(access, "policy_arn"), &policy);
    if (r < 0)
        return err_up(r);
    need = access_need(access, access_text(access, "%s", arn));
    access_key(access, need, "iam:PolicyARN", policy);
    if (record) {
        ACCESS_TAGS(access, need, record);
        need_new_name(access, record);
    }
    return err_up(put_boundary(access, need, record));
}

static int need_policy(struct access *access, const char *requested)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    struct access_need *need;
    const char *arn;
    int r = policy_arn(access, requested, &arn);

    if (r == 0)
        r = table_managed_policy_by_arn(access->txn, requested, &record);
    if (r < 0)
        return err_up(r);
    need = access_need(access, arn);
    if (record)
        ACCESS_TAGS(access, need, record);
    return 0;
}

/* Return the user, group or role in an ARN. The name is NULL for any other string. */
static struct iam_subject subject_of_arn(const char *arn)
{
    struct iam_arn parts;

    for (State__IdentityKind kind = STATE__IDENTITY_KIND__IDENTITY_USER;
         kind <= STATE__IDENTITY_KIND__IDENTITY_ROLE; kind++)
        if (iam_arn_parse(arn, identity_kind_name(kind), &parts))
            return (struct iam_subject){kind, parts.name};
    return (struct iam_subject){0};
}

/* Find the user that owns this access key, if any. */
static int subject_of_key(struct access *access, const char *id, struct iam_subject *out)
{
    State__AccessKey *key;
    int r = table_access_key(access->txn, id, &key);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (*key->user)
        *out = (struct iam_subject){STATE__IDENTITY_KIND__IDENTITY_USER,
                                    access_text(access, "%s", key->user)};
    state__access_key__free_unpacked(key, NULL);
    return 0;
}

/* Find the request's subject. Adding a user to a group needs permission on the group. */
static int find_subject(struct access *access, struct iam_subject *out)
{
    const char *group = access_member(access, "group_name");
    const char *source = access_member(access, "policy_source_arn");
    const char *key = access_member(access, "access_key_id");

    *out = source ? subject_of_arn(source) : iam_subject(access->request);
    if (group)
        *out = (struct iam_subject){STATE__IDENTITY_KIND__IDENTITY_GROUP, group};
    return !out->name && key ? err_up(subject_of_key(access, key, out)) : 0;
}

int access_iam(struct access *access)
{
    const char *account = access->settings->account, *policy = access_member(access, "policy_arn");
    const char *name = access_member(access, "policy_name"), *path = access_member(access, "path");
    const char *service = access_member(access, "aws_service_name");
    struct iam_subject subject;
    int r = find_subject(access, &subject);

    if (r < 0)
        return err_up(r);
    if (access_member(access, "instance_profile_name"))
        return err_up(access_profile(access));
    if (subject.name)
        return err_up(need_identity(access, &subject));
    if (policy)
        return err_up(need_policy(access, policy));
    if (name)
        access_need(access, access_text(access, "arn:aws:iam::%s:policy%s%s", account,
                                        text_or(path, "/"), name));
    else if (service && linked_role_of(service))
        access_need(access, access_text(access, "arn:aws:iam::%s:role" LINKED_ROLE_PATH "%s/%s",
                                        account, service, linked_role_of(service)));
    return access->needs ? 0 : err_up(access_any(access));
}
