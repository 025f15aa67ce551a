/* Customer-managed policies and their versions. */
#include <string.h>

#include "server/api/iam/changes/apply.h"
#include "server/api/iam/describe.h"
#include "server/api/iam/documents.h"
#include "server/api/iam/names.h"
#include "server/api/iam/uses.h"
#include "server/api/kit/tags.h"

/* ---- versions */

/* Return the index of a version, or n_versions if it does not exist. */
static size_t version_at(const State__ManagedPolicy *record, const char *id)
{
    uint32_t number = version_number(id ? id : "");
    size_t at = 0;

    while (at < record->n_versions && record->versions[at]->number != number)
        at++;
    return at;
}

static int refuse_no_version(struct apply *a, const void *request)
{
    const char *arn = iam_text(request, "policy_arn"), *id = iam_text(request, "version_id");

    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, NO_VERSION,
                        arn ? arn : "", id ? id : "");
}

static State__PolicyVersion *add_version(const struct apply *a, State__ManagedPolicy *record,
                                         const char *document, bool is_default)
{
    State__PolicyVersion *version = mem_new(State__PolicyVersion);

    state__policy_version__init(version);
    version->number = ++record->last_version;
    version->created_ms = a->now_ms;
    text_set(&version->document, document);
    ADD(record, versions, version);
    record->updated_ms = a->now_ms;
    if (is_default)
        record->default_version = version->number;
    return version;
}

int change_create_version(struct apply *a, const char *id, const void *message)
{
    const Iam__CreatePolicyVersionRequest *request = message;
    Iam__CreatePolicyVersionResponse response = IAM__CREATE_POLICY_VERSION_RESPONSE__INIT;
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    const State__PolicyVersion *version;
    int r = find_managed_policy(a, request->policy_arn, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    if (record->n_versions >= QUOTA_VERSIONS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "A managed policy can have up to %d versions. Before you create a new "
                            "version, you must delete an existing version.",
                            QUOTA_VERSIONS);
    version = add_version(a, record, request->policy_document, request->set_as_default);
    response.policy_version = describe_version(record, version);
    message_set_text(&response.policy_version->document, NULL);
    apply_answer(a, &response.base);
    message_free(&response.policy_version->base);
    return err_up(store_managed_policy(a, record));
}

int change_delete_version(struct apply *a, const char *id, const void *request)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    size_t at;
    int r = find_managed_policy(a, iam_text(request, "policy_arn"), &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    at = version_at(record, iam_text(request, "version_id"));
    if (at == record->n_versions)
        return refuse_no_version(a, request);
    if (record->versions[at]->number == record->default_version)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
                            "Cannot delete the default version of a policy.");
    state__policy_version__free_unpacked(record->versions[at], NULL);
    record->n_versions--;
    memmove(record->versions + at, record->versions + at + 1,
            (record->n_versions - at) * sizeof *record->versions);
    record->updated_ms = a->now_ms;
    return err_up(store_managed_policy(a, record));
}

int change_default_version(struct apply *a, const char *id, const void *request)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    size_t at;
    int r = find_managed_policy(a, iam_text(request, "policy_arn"), &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    at = version_at(record, iam_text(request, "version_id"));
    if (at == record->n_versions)
        return refuse_no_version(a, request);
    record->default_version = record->versions[at]->number;
    record->updated_ms = a->now_ms;
    return err_up(store_managed_policy(a, record));
}

/* ---- policies */

static int check_can_create(struct apply *a, const char *name)
{
    scope(managed_policy_record_free) State__ManagedPolicy *existing = NULL;
    size_t count;
    int r = table_get(a->txn, &managed_policy_table, managed_policy_key(name), &existing);

    if (r == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS,
                            "A policy called %s already exists. Duplicate names are not allowed.",
                            existing->name);
    r = r < 0 ? r : txn_count(a->txn, TABLE_MANAGED_POLICY, &count);
    if (r < 0)
        return err_up(r);
    return count < QUOTA_POLICIES ? 0 : refuse_quota(a, "PoliciesPerAccount", QUOTA_POLICIES);
}

int change_create_policy(struct apply *a, const char *id, const void *message)
{
    const Iam__CreatePolicyRequest *request = message;
    Iam__CreatePolicyResponse response = IAM__CREATE_POLICY_RESPONSE__INIT;
    scope(managed_policy_record_free) State__ManagedPolicy *record = mem_new(State__ManagedPolicy);
    const State__Settings *settings;
    int r = check_created(a, id, request->policy_name);

    state__managed_policy__init(record);
    if (r == 0)
        r = check_can_create(a, request->policy_name);
    if (r == 0)
        r = tags_change(a, NULL, record, request);
    if (r == 0)
        r = apply_settings(a, &settings);
    if (r != 0)
        return out_up(r);
    text_set(&record->name, request->policy_name);
    text_set(&record->path, path_of(request));
    text_set(&record->id, id);
    text_set(&record->description, request->description);
    record->created_ms = a->now_ms;
    add_version(a, record, request->policy_document, true);
    response.policy = describe_policy(settings, record);
    apply_answer(a, &response.base);
    message_free(&response.policy->base);
    return err_up(store_managed_policy(a, record));
}

int change_delete_policy(struct apply *a, const char *id, const void *request)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    scope(text_free) char *arn = NULL;
    const State__Settings *settings;
    bool is_used;
    int r = find_managed_policy(a, iam_text(request, "policy_arn"), &record);

    (void)id;
    if (r == 0)
        r = apply_settings(a, &settings);
    if (r != 0)
        return out_up(r);
    arn = managed_policy_arn(settings, record);
    r = policy_is_used(a->txn, arn, &is_used);
    if (r < 0)
        return err_up(r);
    if (is_used)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
                            "Cannot delete a policy attached to entities.");
    if (record->n_versions > 1)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
                            "This policy has more than one version. Before you delete a policy, "
                            "you must delete the policy's versions. The default version is deleted "
                            "with the policy.");
    return err_up(drop_managed_policy(a, record));
}

/* ---- tags */

int change_policy_tags(struct apply *a, const char *id, const void *request)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    int r = find_managed_policy(a, iam_text(request, "policy_arn"), &record);

    (void)id;
    if (r == 0)
        r = tags_change(a, "LimitExceeded", record, request);
    if (r != 0)
        return out_up(r);
    return err_up(store_managed_policy(a, record));
}
