/* Creates, updates and deletes users, groups and roles. */
#include <string.h>
#include <strings.h>

#include "server/api/iam/changes/apply.h"
#include "server/api/iam/describe.h"
#include "server/api/iam/linked_roles.h"
#include "server/api/iam/names.h"
#include "server/api/iam/profiles/profiles.h"
#include "server/api/kit/tags.h"

static int conflict(struct apply *a, const char *what)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
                        "Cannot delete entity, must %s first.", what);
}

/* ---- creation */

/* Return a static capitalized kind name, such as "User", for the start of a refusal. */
static const char *capitalized_kind(State__IdentityKind kind)
{
    static const char *const words[] = {[STATE__IDENTITY_KIND__IDENTITY_USER] = "User",
                                        [STATE__IDENTITY_KIND__IDENTITY_GROUP] = "Group",
                                        [STATE__IDENTITY_KIND__IDENTITY_ROLE] = "Role"};

    return words[kind];
}

static int check_name_unused(struct apply *a, State__IdentityKind kind, const char *name)
{
    scope(identity_record_free) State__Identity *existing = NULL;
    int r = table_get(a->txn, &identity_table, identity_key(kind, name), &existing);

    if (r == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS,
                            "%s with name %s already exists.", capitalized_kind(kind),
                            existing->name);
    return r < 0 ? err_up(r) : 0;
}

static int check_quota(struct apply *a, State__IdentityKind kind)
{
    static const char *const quotas[] = {[STATE__IDENTITY_KIND__IDENTITY_USER] = "UsersPerAccount",
                                         [STATE__IDENTITY_KIND__IDENTITY_GROUP] =
                                             "GroupsPerAccount",
                                         [STATE__IDENTITY_KIND__IDENTITY_ROLE] = "RolesPerAccount"};
    size_t count;
    int r = table_count(a->txn, &identity_table, key_byte((uint8_t)kind), &count);

    if (r == 0 && count >= identity_quota(kind))
        return refuse_quota(a, quotas[kind], identity_quota(kind));
    return err_up(r);
}

/* Build a record without storing it, and run the checks common to all kinds. The caller frees
 * *out. */
static int new_identity(struct apply *a, const char *id, const struct iam_subject *subject,
                        const char *path, State__Identity **out)
{
    State__Identity *record;
    int r = check_created(a, id, subject->name);

    if (r == 0)
        r = check_name_unused(a, subject->kind, subject->name);
    if (r == 0)
        r = check_quota(a, subject->kind);
    if (r != 0)
        return out_up(r);
    record = mem_new(State__Identity);
    state__identity__init(record);
    record->kind = subject->kind;
    text_set(&record->name, subject->name);
    text_set(&record->path, path);
    text_set(&record->id, id);
    record->created_ms = a->now_ms;
    *out = record;
    return 0;
}

static void set_role_fields(State__Identity *record, const Iam__CreateRoleRequest *request)
{
    text_set(&record->trust_policy, request->assume_role_policy_document);
    text_set(&record->description, request->description);
    record->session_s =
        request->has_max_session_duration ? (uint32_t)request->max_session_duration : SESSION_S;
}

/* Set the response of CreateUser, CreateGroup, CreateRole and some other operations. */
static int set_identity_response(struct apply *a, const State__Identity *record)
{
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    if (record->kind == STATE__IDENTITY_KIND__IDENTITY_USER) {
        Iam__CreateUserResponse response = IAM__CREATE_USER_RESPONSE__INIT;

        response.user = describe_user(settings, record);
        apply_answer(a, &response.base);
        message_free(&response.user->base);
    } else if (record->kind == STATE__IDENTITY_KIND__IDENTITY_GROUP) {
        Iam__CreateGroupResponse response = IAM__CREATE_GROUP_RESPONSE__INIT;

        response.group = describe_group(settings, record);
        apply_answer(a, &response.base);
        message_free(&response.group->base);
    } else {
        Iam__CreateRoleResponse response = IAM__CREATE_ROLE_RESPONSE__INIT;

        response.role = describe_role(settings, record);
        apply_answer(a, &response.base);
        message_free(&response.role->base);
    }
    return 0;
}

int change_create_identity(struct apply *a, const char *id, const void *request)
{
    const struct iam_subject subject = iam_subject(request);
    const char *boundary = iam_text(request, "permissions_boundary");
    scope(identity_record_free) State__Identity *record = NULL;
    scope(text_free) char *arn = NULL;
    int r = new_identity(a, id, &subject, path_of(request), &record);

    if (r == 0)
        r = tags_change(a, NULL, record, request);
    if (r == 0 && boundary && *boundary)
        r = find_attachable(a, boundary, &arn);
    if (r != 0)
        return out_up(r);
    text_set(&record->boundary, arn);
    if (subject.kind == STATE__IDENTITY_KIND__IDENTITY_ROLE)
        set_role_fields(record, request);
    r = set_identity_response(a, record);
    return r < 0 ? err_up(r) : err_up(store_identity(a, record));
}

/* ---- service-linked roles */

int change_create_linked_role(struct apply *a, const char *id, const void *message)
{
    const Iam__CreateServiceLinkedRoleRequest *request = message;
    const char *service = request->aws_service_name ? request->aws_service_name : "";
    const struct iam_subject subject = {STATE__IDENTITY_KIND__IDENTITY_ROLE,
                                        linked_role_of(service)};
    scope(identity_record_free) State__Identity *record = NULL;
    int r;

    if (!subject.name)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                            "There is no service-linked role for %.128s.", service);
    r = table_get(a->txn, &identity_table, identity_key(subject.kind, subject.name), &record);
    if (r == 0) /* Scripts match this text. */
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                            "Service role name %s has been taken in this account, please try a "
                            "different suffix.",
                            subject.name);
    r = r < 0 ? r
              : new_identity(a, id, &subject, apply_text(a, LINKED_ROLE_PATH "%s/", service),
                             &record);
    if (r != 0)
        return out_up(r);
    text_set(&record->description, request->description);
    text_set(&record->trust_policy,
             apply_text(a,
                        "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\","
                        "\"Principal\":{\"Service\":\"%s\"},\"Action\":\"sts:AssumeRole\"}]}",
                        service));
    record->session_s = SESSION_S;
    r = set_identity_response(a, record);
    return r < 0 ? err_up(r) : err_up(store_identity(a, record));
}

int change_delete_linked_role(struct apply *a, const char *id, const void *request)
{
    Iam__DeleteServiceLinkedRoleResponse response = IAM__DELETE_SERVICE_LINKED_ROLE_RESPONSE__INIT;
    scope(identity_record_free) State__Identity *record = NULL;
    int r = find_identity(a, request, &record);

    if (r != 0)
        return out_up(r);
    if (!is_linked_role(record))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "The role %s is not a service-linked role: use DeleteRole.",
                            record->name);
    response.deletion_task_id =
        (char *)apply_text(a, "task%s%s/%s", record->path, record->name, id);
    apply_answer(a, &response.base);
    r = drop_identity(a, record);
    return r < 0 ? err_up(r) : err_up(trust_update_principals(a, record, NULL));
}

/* ---- changes */

/* Rename an identity, which moves its record to a new key. */
static int rename_identity(struct apply *a, State__Identity *record, const char *name)
{
    scope(text_free) char *before = mem_string(record->name);
    int r = check_created(a, record->id, name);

    if (r == 0 && strcasecmp(record->name, name) != 0)
        r = check_name_unused(a, record->kind, name);
    if (r == 0)
        r = drop_identity(a, record);
    if (r != 0)
        return out_up(r);
    text_set(&record->name, name);
    return record->kind == STATE__IDENTITY_KIND__IDENTITY_USER
               ? err_up(rename_in_keys(a, before, name))
               : err_up(rename_in_members(a, before, name));
}

int change_update_identity(struct apply *a, const char *id, const void *request)
{
    const char *path = iam_text(request, "new_path");
    scope(identity_record_free) State__Identity *record = NULL, *before = NULL;
    const char *name;
    int r = find_identity(a, request, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    before = (State__Identity *)message_copy(&record->base);
    name =
        iam_text(request, record->kind == STATE__IDENTITY_KIND__IDENTITY_USER ? "new_user_name"
                                                                              : "new_group_name");
    if (name && strcmp(name, record->name) != 0)
        r = rename_identity(a, record, name);
    if (r != 0)
        return out_up(r);
    if (path && *path)
        text_set(&record->path, path);
    r = store_identity(a, record);
    return r < 0 ? err_up(r) : err_up(trust_update_principals(a, before, record));
}

int change_update_role(struct apply *a, const char *id, const void *message)
{
    const Iam__UpdateRoleRequest *request = message;
    scope(identity_record_free) State__Identity *record = NULL;
    int r = find_identity(a, request, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    if (request->description)
        text_set(&record->description, request->description);
    record->session_s =
        request->has_max_session_duration ? (uint32_t)request->max_session_duration : SESSION_S;
    return err_up(store_identity(a, record));
}

int change_role_description(struct apply *a, const char *id, const void *request)
{
    scope(identity_record_free) State__Identity *record = NULL;
    int r = find_identity(a, request, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    text_set(&record->description, iam_text(request, "description"));
    r = set_identity_response(a, record);
    return r < 0 ? err_up(r) : err_up(store_identity(a, record));
}

int change_trust(struct apply *a, const char *id, const void *request)
{
    scope(identity_record_free) State__Identity *record = NULL;
    int r = find_modifiable_identity(a, request, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    text_set(&record->trust_policy, iam_text(request, "policy_document"));
    return err_up(store_identity(a, record));
}

/* The case of keys is ignored, as in IAM. */
int change_identity_tags(struct apply *a, const char *id, const void *request)
{
    scope(identity_record_free) State__Identity *record = NULL;
    int r = find_identity(a, request, &record);

    (void)id;
    if (r == 0 &&
        !tags_edit(record, request,
                   apply_is_before(a, LEVEL_TAGS_IGNORE_CASE) ? TAGS_APPEND : TAGS_IGNORE_CASE))
        r = tags_refuse(a, "LimitExceeded");
    if (r != 0)
        return out_up(r);
    return err_up(store_identity(a, record));
}

/* ---- deletion */

/* Refuse while the identity still has something that must be removed first. */
static int check_deletable(struct apply *a, const State__Identity *record)
{
    size_t keys = 0;
    bool members = false, in_profile = false;
    int r = 0;

    if (record->kind == STATE__IDENTITY_KIND__IDENTITY_USER)
        r = count_keys(a, record->name, &keys);
    else if (record->kind == STATE__IDENTITY_KIND__IDENTITY_GROUP)
        r = has_members(a, record->name, &members);
    else
        r = role_is_in_profile(a->txn, record->name, &in_profile);
    if (r < 0)
        return err_up(r);
    if (in_profile)
        return conflict(a, "remove roles from instance profile");
    if (record->n_attached_policies > 0)
        return conflict(a, "detach all policies");
    if (record->n_policies > 0)
        return conflict(a, "delete policies");
    if (keys > 0)
        return conflict(a, "delete access keys");
    return members || record->n_groups > 0 ? conflict(a, "remove users from group") : 0;
}

static int evict_oldest_former_role(struct apply *a)
{
    scope(scan_fini) struct scan scan =
        scan_identities(a->txn, STATE__IDENTITY_KIND__IDENTITY_FORMER_ROLE, "");
    scope(identity_record_free) State__Identity *oldest = NULL;
    const State__Identity *record;
    size_t count;
    int r = table_count(a->txn, &identity_table, scan.prefix, &count);

    if (r < 0 || count < QUOTA_FORMER_ROLES)
        return err_up(r);
    while (scan_next(&scan, &record)) {
        if (!oldest || record->created_ms < oldest->created_ms) {
            identity_record_free(oldest);
            oldest = scan_take(&scan);
        }
    }
    return err_up(scan.error < 0 ? scan.error : table_del(a->txn, &identity_table, oldest));
}

/* Remember a deleted role. A role that was never created does not restrict tasks, because users'
 * files name roles that exist only in AWS. A deleted role must not be treated that way. */
static int remember_role(struct apply *a, const State__Identity *role)
{
    State__Identity former = STATE__IDENTITY__INIT;
    int r = evict_oldest_former_role(a);

    former.kind = STATE__IDENTITY_KIND__IDENTITY_FORMER_ROLE;
    former.name = role->name;
    former.path = role->path;
    former.id = role->id;
    former.created_ms = a->now_ms;
    return r < 0 ? err_up(r) : err_up(table_put(a->txn, &identity_table, &former));
}

int change_delete_identity(struct apply *a, const char *id, const void *request)
{
    scope(identity_record_free) State__Identity *record = NULL;
    int r = find_modifiable_identity(a, request, &record);

    (void)id;
    if (r == 0)
        r = check_deletable(a, record);
    if (r != 0)
        return out_up(r);
    if (record->kind == STATE__IDENTITY_KIND__IDENTITY_ROLE)
        r = remember_role(a, record);
    if (r >= 0)
        r = drop_identity(a, record);
    return r < 0 ? err_up(r) : err_up(trust_update_principals(a, record, NULL));
}
