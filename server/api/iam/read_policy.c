/* Renders the reads of policies: those of a user, group or role, and managed policies. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/iam/api.h"
#include "server/api/iam/describe.h"
#include "server/api/iam/documents.h"
#include "server/api/iam/names.h"
#include "server/api/iam/read.h"
#include "server/api/iam/request.h"
#include "server/api/iam/uses.h"
#include "server/base/text.h"

/* ---- the policies of one user, group or role */

int render_inline_policy(struct render *render)
{
    const char *requested = iam_text(render->request, "policy_name");
    scope(identity_record_free) State__Identity *record = NULL;
    scope(text_free) char *member = NULL;
    size_t at = 0;
    int r = read_identity(render, &record);

    if (r != 0)
        return render_up(r);
    while (at < record->n_policies && strcmp(record->policies[at]->name, requested) != 0)
        at++;
    if (at == record->n_policies)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                             NO_INLINE_POLICY, identity_kind_name(record->kind), requested);
    member = mem_format("%s_name", identity_kind_name(record->kind));
    iam_set_text(render->response, member, mem_string(record->name));
    iam_set_text(render->response, "policy_name", mem_string(requested));
    iam_set_text(render->response, "policy_document",
                 document_encoded(record->policies[at]->document));
    return 0;
}

static int by_name(const void *one, const void *other)
{
    return strcmp((*(State__InlinePolicy *const *)one)->name,
                  (*(State__InlinePolicy *const *)other)->name);
}

int render_inline_policies(struct render *render)
{
    scope(identity_record_free) State__Identity *record = NULL;
    struct page page;
    int r = read_identity(render, &record);

    if (r == 0)
        r = iam_page_open(&page, render);
    if (r != 0)
        return render_up(r);
    if (record->n_policies > 0)
        qsort(record->policies, record->n_policies, sizeof *record->policies, by_name);
    for (size_t i = 0; i < record->n_policies; i++)
        if (page_accept_sorted(&page, record->policies[i]->name))
            iam_add(render->response, "policy_names", mem_string(record->policies[i]->name));
    iam_page_end(&page);
    return 0;
}

/* Return whether the path in a policy ARN starts with `prefix`. */
static bool has_path_prefix(const char *arn, const char *prefix)
{
    struct iam_arn parts;

    return !prefix ||
           (iam_arn_parse(arn, "policy", &parts) && text_starts_with(parts.path, prefix));
}

/* Return a unique paging key: the policy's name and the start of its ARN, which shows the owner. A
 * full ARN may be too long for a marker. The caller frees the result. */
static char *key_of(const char *arn)
{
    return mem_format("%s %.16s", strrchr(arn, '/') + 1, arn);
}

static int by_key(const void *one, const void *other)
{
    scope(text_free) char *first = key_of(*(char *const *)one);
    scope(text_free) char *second = key_of(*(char *const *)other);

    return strcmp(first, second);
}

int render_attached_policies(struct render *render)
{
    const char *prefix = iam_text(render->request, "path_prefix");
    scope(identity_record_free) State__Identity *record = NULL;
    struct page page;
    int r = read_identity(render, &record);

    if (r == 0)
        r = iam_page_open(&page, render);
    if (r != 0)
        return render_up(r);
    if (record->n_attached_policies > 0)
        qsort(record->attached_policies, record->n_attached_policies, sizeof(char *), by_key);
    for (size_t i = 0; i < record->n_attached_policies; i++) {
        const char *arn = record->attached_policies[i];
        scope(text_free) char *key = key_of(arn);
        Iam__AttachedPolicy *policy;

        if (!has_path_prefix(arn, prefix) || !page_accept_sorted(&page, key))
            continue;
        policy = mem_new(Iam__AttachedPolicy);
        iam__attached_policy__init(policy);
        policy->policy_name = mem_string(strrchr(arn, '/') + 1);
        policy->policy_arn = mem_string(arn);
        iam_add(render->response, "attached_policies", policy);
    }
    iam_page_end(&page);
    return 0;
}

/* ---- one managed policy: a stored record, or AWS-managed */

struct found {
    State__ManagedPolicy *record; /* Owned. */
    const struct managed_policy *aws;
};

static void found_fini(struct found *found)
{
    managed_policy_record_free(found->record);
}

static inline void found_fini_scoped(struct found *found)
{
    found_fini(found);
}

static int find_policy(struct render *render, struct found *out)
{
    const char *arn = iam_text(render->request, "policy_arn");
    int r;

    out->aws = managed_policy_find(arn);
    r = out->aws ? 0 : table_managed_policy_by_arn(render->txn, arn, &out->record);
    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                                 "Policy %.300s was not found.", arn)
                 : err_up(r);
}

static Iam__Policy *policy_with_uses(const struct render *render, const struct found *found,
                                     const struct policy_uses *uses)
{
    Iam__Policy *policy = found->aws ? describe_aws_policy(found->aws)
                                     : describe_policy(render->settings, found->record);

    SET(policy, attachment_count, (int32_t)policy_uses_count(uses, policy->arn, USE_ATTACHED));
    SET(policy, permissions_boundary_usage_count,
        (int32_t)policy_uses_count(uses, policy->arn, USE_BOUNDARY));
    return policy;
}

int render_get_policy(struct render *render)
{
    Iam__GetPolicyResponse *response = render->response;
    scope(found_fini) struct found found = {0};
    scope(policy_uses_fini) struct policy_uses uses = {0};
    int r = find_policy(render, &found);

    if (r == 0)
        r = policy_uses_read(render->txn, &uses);
    if (r == 0)
        response->policy = policy_with_uses(render, &found, &uses);
    return render_up(r);
}

int render_policy_tags(struct render *render)
{
    scope(found_fini) struct found found = {0};
    int r = find_policy(render, &found);

    if (r != 0)
        return render_up(r);
    return found.aws ? render_up(render_tags(render, NULL, 0))
                     : render_up(render_tags(render, found.record->tags, found.record->n_tags));
}

/* ---- policy versions; an AWS-managed policy has exactly one */

static Iam__PolicyVersion *aws_version(const struct managed_policy *aws)
{
    Iam__PolicyVersion *version = mem_new(Iam__PolicyVersion);

    iam__policy_version__init(version);
    version->document = document_encoded(aws->document);
    version->version_id = mem_string("v1");
    SET(version, is_default_version, true);
    return version;
}

int render_policy_version(struct render *render)
{
    const Iam__GetPolicyVersionRequest *request = render->request;
    Iam__GetPolicyVersionResponse *response = render->response;
    scope(found_fini) struct found found = {0};
    uint32_t number = version_number(request->version_id);
    int r = find_policy(render, &found);

    if (r != 0)
        return render_up(r);
    if (found.aws && number == 1)
        response->policy_version = aws_version(found.aws);
    for (size_t i = 0; found.record && i < found.record->n_versions; i++)
        if (found.record->versions[i]->number == number)
            response->policy_version = describe_version(found.record, found.record->versions[i]);
    return response->policy_version
               ? 0
               : render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, NO_VERSION,
                               request->policy_arn, request->version_id);
}

/* List the versions newest first and without their documents, as IAM does. */
int render_policy_versions(struct render *render)
{
    scope(found_fini) struct found found = {0};
    struct page page;
    size_t count;
    int r = find_policy(render, &found);

    if (r == 0)
        r = iam_page_open(&page, render);
    if (r != 0)
        return render_up(r);
    count = found.aws ? 1 : found.record->n_versions;
    for (size_t i = count; i-- > 0;) {
        uint32_t number = found.aws ? 1 : found.record->versions[i]->number;
        scope(text_free) char *key = mem_format("%010u", UINT32_MAX - number);
        Iam__PolicyVersion *version;

        if (!page_accept_sorted(&page, key))
            continue;
        version = found.aws ? aws_version(found.aws)
                            : describe_version(found.record, found.record->versions[i]);
        message_set_text(&version->document, NULL);
        iam_add(render->response, "versions", version);
    }
    iam_page_end(&page);
    return 0;
}

/* ---- all managed policies: the account's, then AWS's */

struct policies {
    struct page page;
    struct policy_uses uses;
    const Iam__ListPoliciesRequest *request;
};

static bool is_wanted(const struct policies *policies, const Iam__Policy *policy)
{
    const Iam__ListPoliciesRequest *request = policies->request;
    const char *use = request->policy_usage_filter ? request->policy_usage_filter : "";

    return (!request->path_prefix || text_starts_with(policy->path, request->path_prefix)) &&
           (!request->only_attached || policy->attachment_count > 0) &&
           (strcmp(use, "PermissionsPolicy") != 0 || policy->attachment_count > 0) &&
           (strcmp(use, "PermissionsBoundary") != 0 ||
            policy->permissions_boundary_usage_count > 0);
}

/* A mark prefixes the paging key, to show whether a position is among the account's policies or
 * AWS's. */
enum { MARK_ACCOUNT = 'a', MARK_AWS = 'b' };

static void list_policy(struct policies *policies, const struct found *found)
{
    struct render *render = policies->page.render;
    Iam__Policy *policy = policy_with_uses(render, found, &policies->uses);
    scope(text_free) char *key =
        mem_format("%c%s", found->aws ? MARK_AWS : MARK_ACCOUNT, policy->policy_name);

    if (is_wanted(policies, policy) && page_accept_text(&policies->page, key))
        iam_add(render->response, "policies", policy);
    else
        message_free(&policy->base);
}

static int list_stored(struct policies *policies)
{
    const struct page *page = &policies->page;
    scope(scan_fini) struct scan scan = scan_all(page->render->txn, &managed_policy_table);
    State__ManagedPolicy *record;

    scan.key = managed_policy_key(page_after_text(page) + 1);
    while (!page->more && scan_next(&scan, &record))
        list_policy(policies, &(struct found){.record = record});
    return err_up(scan.error);
}

static void list_aws(struct policies *policies)
{
    const char *after = page_after_text(&policies->page);
    bool has_started = *after != MARK_AWS;

    for (size_t i = 0; i < managed_policy_count() && !policies->page.more; i++) {
        if (has_started)
            list_policy(policies, &(struct found){.aws = managed_policy_at(i)});
        else
            has_started = text_equals(managed_policy_at(i)->name, after + 1);
    }
}

int render_list_policies(struct render *render)
{
    const Iam__ListPoliciesRequest *request = render->request;
    struct policies policies = {.request = request};
    int r = iam_page_open(&policies.page, render);

    if (r == 0)
        r = policy_uses_read(render->txn, &policies.uses);
    if (r == 0 && !text_equals(request->scope, "AWS") &&
        *page_after_text(&policies.page) != MARK_AWS)
        r = list_stored(&policies);
    if (r == 0 && !text_equals(request->scope, "Local"))
        list_aws(&policies);
    if (r == 0)
        iam_page_end(&policies.page);
    policy_uses_fini(&policies.uses);
    return render_up(r);
}

/* ---- the groups, users and roles that use a policy */

static bool matches_request(const Iam__ListEntitiesForPolicyRequest *request, const char *arn,
                            const State__Identity *record)
{
    const char *use = request->policy_usage_filter;
    bool attached = identity_uses(record, arn, USE_ATTACHED);
    bool boundary = identity_uses(record, arn, USE_BOUNDARY);

    if (request->path_prefix && !text_starts_with(record->path, request->path_prefix))
        return false;
    if (!use || !*use)
        return attached || boundary;
    return strcmp(use, "PermissionsBoundary") == 0 ? boundary : attached;
}

static void list_entity(struct page *page, const State__Identity *record)
{
    static const ProtobufCMessageDescriptor *const types[] = {
        [STATE__IDENTITY_KIND__IDENTITY_USER] = &iam__policy_user__descriptor,
        [STATE__IDENTITY_KIND__IDENTITY_GROUP] = &iam__policy_group__descriptor,
        [STATE__IDENTITY_KIND__IDENTITY_ROLE] = &iam__policy_role__descriptor};
    scope(text_free) char *key = mem_format("%d%s", (int)record->kind, record->name);
    const char *kind_name = identity_kind_name(record->kind);
    scope(text_free) char *list = mem_format("policy_%ss", kind_name);
    scope(text_free) char *name = mem_format("%s_name", kind_name);
    scope(text_free) char *id = mem_format("%s_id", kind_name);
    ProtobufCMessage *item;

    if (!page_accept_text(page, key))
        return;
    item = message_new(types[record->kind]);
    iam_set_text(item, name, mem_string(record->name));
    iam_set_text(item, id, mem_string(record->id));
    iam_add(page->render->response, list, item);
}

/* List the entities of one kind, if the filter includes it, starting after the previous page. */
static int list_entities(struct page *page, const char *arn, State__IdentityKind kind)
{
    const Iam__ListEntitiesForPolicyRequest *request = page->render->request;
    const char *filter = request->entity_filter, *after = page_after_text(page);
    int reached = *after ? *after - '0' : 0;
    scope(scan_fini) struct scan scan =
        scan_identities(page->render->txn, kind, *after && (int)kind == reached ? after + 1 : "");
    const State__Identity *record;

    if ((filter && strcasecmp(filter, identity_kind_name(kind)) != 0) || (int)kind < reached)
        return 0;
    while (!page->more && scan_next(&scan, &record))
        if (matches_request(request, arn, record))
            list_entity(page, record);
    return err_up(scan.error);
}

int render_policy_entities(struct render *render)
{
    struct page page;
    scope(found_fini) struct found found = {0};
    scope(text_free) char *arn = NULL;
    int r = find_policy(render, &found);

    if (r == 0)
        r = iam_page_open(&page, render);
    if (r != 0)
        return render_up(r);
    arn =
        found.aws ? mem_string(found.aws->arn) : managed_policy_arn(render->settings, found.record);
    for (int kind = STATE__IDENTITY_KIND__IDENTITY_USER;
         kind <= STATE__IDENTITY_KIND__IDENTITY_ROLE && r == 0; kind++)
        r = list_entities(&page, arn, (State__IdentityKind)kind);
    if (r == 0)
        iam_page_end(&page);
    return render_up(r);
}
