/* The policies of users, groups and roles: inline policies, attached policies and permissions
 * boundaries. */
#include <string.h>

#include "server/api/iam/changes/apply.h"
#include "server/api/iam/documents.h"
#include "server/api/iam/names.h"

/* ---- inline policies, sorted by name */

/* Find an inline policy. *out_at is its index, or the index at which to insert it. */
static bool find_inline(const State__Identity *record, const char *name, size_t *out_at)
{
    size_t at = 0;

    while (at < record->n_policies && strcmp(record->policies[at]->name, name) < 0)
        at++;
    *out_at = at;
    return at < record->n_policies && strcmp(record->policies[at]->name, name) == 0;
}

static void insert_inline(State__Identity *record, size_t at, const char *name)
{
    State__InlinePolicy *policy = mem_new(State__InlinePolicy);

    state__inline_policy__init(policy);
    text_set(&policy->name, name);
    record->policies =
        mem_resize(record->policies, record->n_policies + 1, sizeof *record->policies);
    memmove(record->policies + at + 1, record->policies + at,
            (record->n_policies - at) * sizeof *record->policies);
    record->policies[at] = policy;
    record->n_policies++;
}

static size_t inline_chars(const State__Identity *record)
{
    size_t count = 0;

    for (size_t i = 0; i < record->n_policies; i++)
        count += document_chars(record->policies[i]->document);
    return count;
}

int change_put_policy(struct apply *a, const char *id, const void *request)
{
    const char *name = iam_text(request, "policy_name");
    scope(identity_record_free) State__Identity *record = NULL;
    size_t at;
    int r = find_modifiable_identity(a, request, &record);

    if (r == 0)
        r = check_created(a, record->id, name);
    (void)id;
    if (r != 0)
        return out_up(r);
    if (!find_inline(record, name, &at))
        insert_inline(record, at, name);
    text_set(&record->policies[at]->document, iam_text(request, "policy_document"));
    if (inline_chars(record) > inline_quota(record->kind))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "Maximum policy size of %zu bytes exceeded for %s %s",
                            inline_quota(record->kind), identity_kind_name(record->kind),
                            record->name);
    return err_up(store_identity(a, record));
}

int change_delete_inline(struct apply *a, const char *id, const void *request)
{
    const char *name = iam_text(request, "policy_name");
    scope(identity_record_free) State__Identity *record = NULL;
    size_t at;
    int r = find_modifiable_identity(a, request, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    if (!find_inline(record, name ? name : "", &at))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, NO_INLINE_POLICY,
                            identity_kind_name(record->kind), name ? name : "");
    state__inline_policy__free_unpacked(record->policies[at], NULL);
    record->n_policies--;
    memmove(record->policies + at, record->policies + at + 1,
            (record->n_policies - at) * sizeof *record->policies);
    return err_up(store_identity(a, record));
}

/* ---- attached policies */

static struct text_list attached_to(State__Identity *record)
{
    return (struct text_list){&record->attached_policies, &record->n_attached_policies};
}

int change_attach(struct apply *a, const char *id, const void *request)
{
    static const char *const quotas[] = {[STATE__IDENTITY_KIND__IDENTITY_USER] = "PoliciesPerUser",
                                         [STATE__IDENTITY_KIND__IDENTITY_GROUP] =
                                             "PoliciesPerGroup",
                                         [STATE__IDENTITY_KIND__IDENTITY_ROLE] = "PoliciesPerRole"};
    scope(identity_record_free) State__Identity *record = NULL;
    scope(text_free) char *arn = NULL;
    struct text_list attached;
    bool is_attached;
    size_t at;
    int r = find_modifiable_identity(a, request, &record);

    (void)id;
    if (r == 0)
        r = find_attachable(a, iam_text(request, "policy_arn"), &arn);
    if (r != 0)
        return out_up(r);
    attached = attached_to(record);
    is_attached = text_find(&attached, arn, &at);
    if (!is_attached && record->n_attached_policies >= QUOTA_ATTACHED)
        return refuse_quota(a, quotas[record->kind], QUOTA_ATTACHED);
    if (is_attached)
        return 0;
    text_insert(&attached, at, arn);
    return err_up(store_identity(a, record));
}

int change_detach(struct apply *a, const char *id, const void *request)
{
    scope(identity_record_free) State__Identity *record = NULL;
    scope(text_free) char *arn = NULL;
    const State__Settings *settings;
    struct text_list attached;
    size_t at;
    int r = find_modifiable_identity(a, request, &record);

    (void)id;
    if (r == 0)
        r = apply_settings(a, &settings);
    if (r != 0)
        return out_up(r);
    attached = attached_to(record);
    arn = policy_arn_in_account(settings, iam_text(request, "policy_arn"));
    if (!text_find(&attached, arn, &at))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "Policy %.300s was not found.", arn);
    text_remove(&attached, at);
    return err_up(store_identity(a, record));
}

/* ---- boundaries */

int change_put_boundary(struct apply *a, const char *id, const void *request)
{
    scope(identity_record_free) State__Identity *record = NULL;
    scope(text_free) char *arn = NULL;
    int r = find_modifiable_identity(a, request, &record);

    (void)id;
    if (r == 0)
        r = find_attachable(a, iam_text(request, "permissions_boundary"), &arn);
    if (r != 0)
        return out_up(r);
    text_set(&record->boundary, arn);
    return err_up(store_identity(a, record));
}

int change_delete_boundary(struct apply *a, const char *id, const void *request)
{
    scope(identity_record_free) State__Identity *record = NULL;
    int r = find_modifiable_identity(a, request, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    text_set(&record->boundary, "");
    return err_up(store_identity(a, record));
}
