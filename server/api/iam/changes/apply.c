/* ChangeIdentity: looks up the subject of a change and dispatches it to its handler. */
#include "server/api/iam/changes/apply.h"

#include <string.h>

#include "server/api/iam/api.h"
#include "server/api/iam/changes/like_aws.h"
#include "server/api/iam/linked_roles.h"
#include "server/api/iam/names.h"
#include "storage/key.h"

/* ---- lookups */

int find_identity(struct apply *a, const void *request, State__Identity **out)
{
    struct iam_subject subject = iam_subject(request);
    const char *name = subject.name ? subject.name : "";
    int r = table_get(a->txn, &identity_table, identity_key(subject.kind, name), out);

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, NO_IDENTITY,
                                identity_kind_name(subject.kind), name)
                 : err_up(r);
}

int find_modifiable_identity(struct apply *a, const void *request, State__Identity **out)
{
    scope(identity_record_free) State__Identity *record = NULL;
    int r = find_identity(a, request, &record);

    if (r != 0)
        return out_up(r);
    if (is_linked_role(record))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_UNMODIFIABLE_ENTITY,
                            "Cannot perform the operation on the protected role '%s' - this role "
                            "is only modifiable by AWS",
                            record->name);
    *out = steal(record);
    return 0;
}

int find_managed_policy(struct apply *a, const char *arn, State__ManagedPolicy **out)
{
    int r = table_managed_policy_by_arn(a->txn, arn, out);

    if (r > 0 && arn && is_aws_policy(arn))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                            "Policy %.300s is managed by AWS and cannot be changed.", arn);
    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                                "Policy %.300s was not found.", arn ? arn : "")
                 : err_up(r);
}

/* AWS-managed policies are compiled in, and another version may have more of them. So their
 * existence is checked before the command is built, and not here. */
int find_attachable(struct apply *a, const char *arn, char **out_arn)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    const State__Settings *settings;
    int r;

    if (arn && is_aws_policy(arn) && strlen(arn) <= IAM_ARN_CHARS) {
        *out_arn = mem_string(arn);
        return 0;
    }
    r = table_managed_policy_by_arn(a->txn, arn, &record);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "Policy %.300s does not exist or is not attachable.", arn ? arn : "");
    if (r == 0)
        r = apply_settings(a, &settings);
    if (r < 0)
        return err_up(r);
    *out_arn = managed_policy_arn(settings, record);
    return 0;
}

/* ---- storage */

int identities_changed(struct apply *a)
{
    uint64_t count;

    return apply_is_before(a, LEVEL_IDENTITIES)
               ? 0
               : err_up(apply_next_seq(a, COUNTER_IDENTITY, &count));
}

int store_identity(struct apply *a, const State__Identity *record)
{
    int r = table_put(a->txn, &identity_table, record);

    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}

int drop_identity(struct apply *a, const State__Identity *record)
{
    int r = table_del(a->txn, &identity_table, record);

    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}

int store_managed_policy(struct apply *a, const State__ManagedPolicy *record)
{
    int r = table_put(a->txn, &managed_policy_table, record);

    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}

int drop_managed_policy(struct apply *a, const State__ManagedPolicy *record)
{
    int r = table_del(a->txn, &managed_policy_table, record);

    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}

/* ---- checks */

int refuse_quota(struct apply *a, const char *quota, size_t limit)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                        "Cannot exceed quota for %s: %zu", quota, limit);
}

int check_created(struct apply *a, const char *id, const char *name)
{
    return key_name_fits(id) && key_name_fits(name)
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                              "A new resource must have a name and an id.");
}

const char *path_of(const void *request)
{
    const char *path = iam_text(request, "path");

    return path && *path ? path : "/";
}

/* ---- sorted string lists in a record */

bool text_find(const struct text_list *list, const char *text, size_t *out_at)
{
    size_t at = 0;

    while (at < *list->count && strcasecmp((*list->texts)[at], text) < 0)
        at++;
    *out_at = at;
    return at < *list->count && strcasecmp((*list->texts)[at], text) == 0;
}

void text_insert(const struct text_list *list, size_t at, const char *text)
{
    char **texts = mem_resize(*list->texts, *list->count + 1, sizeof *texts);

    memmove(texts + at + 1, texts + at, (*list->count - at) * sizeof *texts);
    texts[at] = mem_string(text);
    *list->texts = texts;
    ++*list->count;
}

void text_remove(const struct text_list *list, size_t at)
{
    char **texts = *list->texts;

    free(texts[at]);
    --*list->count;
    memmove(texts + at, texts + at + 1, (*list->count - at) * sizeof *texts);
}

/* ---- the command */

#define CHANGE(name, change)                                                                       \
    {                                                                                              \
        &iam__##name##_request__descriptor, change                                                 \
    }

static const struct {
    const ProtobufCMessageDescriptor *type;
    iam_change *change;
} changes[] = {
    CHANGE(create_user, change_create_identity),
    CHANGE(create_group, change_create_identity),
    CHANGE(create_role, change_create_identity),
    CHANGE(update_user, change_update_identity),
    CHANGE(update_group, change_update_identity),
    CHANGE(update_role, change_update_role),
    CHANGE(update_role_description, change_role_description),
    CHANGE(update_assume_role_policy, change_trust),
    CHANGE(delete_user, change_delete_identity),
    CHANGE(delete_group, change_delete_identity),
    CHANGE(delete_role, change_delete_identity),
    CHANGE(tag_user, change_identity_tags),
    CHANGE(tag_role, change_identity_tags),
    CHANGE(untag_user, change_identity_tags),
    CHANGE(untag_role, change_identity_tags),
    CHANGE(create_service_linked_role, change_create_linked_role),
    CHANGE(delete_service_linked_role, change_delete_linked_role),
    CHANGE(create_instance_profile, change_create_profile),
    CHANGE(delete_instance_profile, change_delete_profile),
    CHANGE(add_role_to_instance_profile, change_add_profile_role),
    CHANGE(remove_role_from_instance_profile, change_remove_profile_role),
    CHANGE(tag_instance_profile, change_profile_tags),
    CHANGE(untag_instance_profile, change_profile_tags),
    CHANGE(add_user_to_group, change_join),
    CHANGE(remove_user_from_group, change_leave),
    CHANGE(create_access_key, change_create_key),
    CHANGE(update_access_key, change_update_key),
    CHANGE(delete_access_key, change_delete_key),
    CHANGE(put_user_policy, change_put_policy),
    CHANGE(put_group_policy, change_put_policy),
    CHANGE(put_role_policy, change_put_policy),
    CHANGE(delete_user_policy, change_delete_inline),
    CHANGE(delete_group_policy, change_delete_inline),
    CHANGE(delete_role_policy, change_delete_inline),
    CHANGE(attach_user_policy, change_attach),
    CHANGE(attach_group_policy, change_attach),
    CHANGE(attach_role_policy, change_attach),
    CHANGE(detach_user_policy, change_detach),
    CHANGE(detach_group_policy, change_detach),
    CHANGE(detach_role_policy, change_detach),
    CHANGE(put_user_permissions_boundary, change_put_boundary),
    CHANGE(put_role_permissions_boundary, change_put_boundary),
    CHANGE(delete_user_permissions_boundary, change_delete_boundary),
    CHANGE(delete_role_permissions_boundary, change_delete_boundary),
    CHANGE(create_policy, change_create_policy),
    CHANGE(delete_policy, change_delete_policy),
    CHANGE(create_policy_version, change_create_version),
    CHANGE(delete_policy_version, change_delete_version),
    CHANGE(set_default_policy_version, change_default_version),
    CHANGE(tag_policy, change_policy_tags),
    CHANGE(untag_policy, change_policy_tags),
};

int apply_change_identity(struct apply *a, const void *message)
{
    const Command__ChangeIdentity *body = message;
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field(body->base.descriptor, body->request_case);
    const ProtobufCMessage *request =
        field ? message_const_member(message, ProtobufCMessage *, field->offset) : NULL;
    int r = request ? documents_check_like_aws(a, request) : 0;

    if (r != 0)
        return out_up(r);
    for (size_t i = 0; request && i < sizeof changes / sizeof *changes; i++)
        if (changes[i].type == request->descriptor)
            return out_up(changes[i].change(a, body->id, request));
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The change has no known body.");
}
