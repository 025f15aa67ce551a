/* What IAM's operations need of policies: the user, group, role or managed policy that a request
 * names, by its whole ARN. */
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "server/api/iam/api.h"
#include "server/api/iam/linked_roles.h"
#include "server/api/iam/names.h"
#include "server/api/iam/request.h"
#include "server/api/iam/tables.h"
#include "server/api/operator/tables.h"
#include "server/api/text.h"

/* A managed policy is found by its name in any case, and whatever account its ARN names. */
static int policy_arn(struct access *access, const char *asked, const char **out)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    scope(text_free) char *own = NULL;
    int r = asked ? table_managed_policy_by_arn(access->txn, asked, &record) : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    own = r == 0 ? managed_policy_arn(access->settings, record) : mem_string(asked ? asked : "");
    *out = *own ? access_text(access, "%s", own) : NULL;
    return 0;
}

/* Who may make or change users only within a boundary must not leave it out, or take it away. */
static int put_boundary(struct access *access, struct access_need *need,
                        const State__Identity *record)
{
    const char *asked;
    int r = policy_arn(access, access_member(access, "permissions_boundary"), &asked);

    if (r < 0)
        return err_up(r);
    if (asked)
        access_key(access, need, "iam:PermissionsBoundary", asked);
    else if (record && *record->boundary)
        access_key(access, need, "iam:PermissionsBoundary",
                   access_text(access, "%s", record->boundary));
    return 0;
}

/* Who renames or moves somebody needs the right to what he is called then, too. */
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
                                    identity_word(record->kind), text_or(path, record->path),
                                    text_or(name, record->name))),
            record);
}

static int need_identity(struct access *access, const struct iam_subject *subject)
{
    const char *path = access_member(access, "path");
    scope(identity_record_free) State__Identity *record = NULL;
    int r = table_identity(access->txn, subject->kind, subject->name, &record);
    scope(text_free) char *arn =
        r == 0 ? identity_arn(access->settings, record)
               : mem_format("arn:aws:iam::%s:%s%s%s", access->settings->account,
                            identity_word(subject->kind), path ? path : "/", subject->name);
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

static int need_policy(struct access *access, const char *asked)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    struct access_need *need;
    const char *arn;
    int r = policy_arn(access, asked, &arn);

    if (r == 0)
        r = table_managed_policy_by_arn(access->txn, asked, &record);
    if (r < 0)
        return err_up(r);
    need = access_need(access, arn);
    if (record)
        ACCESS_TAGS(access, need, record);
    return 0;
}

/* The user, group or role of an ARN; its name stays NULL for any other text. */
static struct iam_subject subject_of_arn(const char *arn)
{
    struct iam_arn parts;

    for (State__IdentityKind kind = STATE__IDENTITY_KIND__IDENTITY_USER;
         kind <= STATE__IDENTITY_KIND__IDENTITY_ROLE; kind++)
        if (iam_arn_read(arn, identity_word(kind), &parts))
            return (struct iam_subject){kind, parts.name};
    return (struct iam_subject){0};
}

/* The user who has this key, if there is one. */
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

/* Who puts a user into a group has to be allowed to change the group. */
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
