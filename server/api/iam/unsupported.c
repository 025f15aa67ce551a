#include "server/api/iam/unsupported.h"

#include <string.h>

#include "proto/codec/problem.h"
#include "proto/iam.pb-c.h"
#include "proto/sts.pb-c.h"
#include "server/api/access.h"
#include "server/api/hooks.h"
#include "server/api/iam/names.h"
#include "server/api/iam/tables.h"
#include "server/api/operation.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/policy/managed.h"

/* Return NULL if the document is absent or malformed. The caller frees the result. */
static struct policy *parse(const char *document, enum policy_kind kind)
{
    scope(text_free) char *error = NULL;
    struct policy *policy = NULL;

    if (!text_or(document, NULL))
        return NULL;
    if (kind == POLICY_RESOURCE)
        policy_parse_attached(text_bytes(document), &policy, &error);
    else
        policy_parse(text_bytes(document), kind, &policy, &error);
    return policy;
}

/* ---- new policies */

/* Return NULL if the document may be stored, or an error message that the caller frees. */
static char *refusal(const char *document, enum policy_kind kind)
{
    scope(policy_free) struct policy *policy = parse(document, kind);
    char *error = policy ? policy_refusal(policy) : NULL;
    const char *id = policy ? policy_deleted_principal(policy) : NULL;

    if (error)
        return error;
    return id ? mem_format("Invalid principal in policy: \"%.128s\" is the unique id of a deleted "
                           "user or role. Specify an ARN.",
                           id)
              : NULL;
}

char *resource_policy_refusal(const char *document)
{
    return refusal(document, POLICY_RESOURCE);
}

/* Check every entry, because a form may repeat a name. */
char *policy_attribute_refusal(Ecs__MapEntry *const *entries, size_t count)
{
    char *error = NULL;

    for (size_t i = 0; i < count && !error; i++)
        if (text_same(entries[i]->key, "Policy"))
            error = refusal(entries[i]->value, POLICY_RESOURCE);
    return error;
}

Command__Problem *unsupported_policy_problem(const struct operation *operation,
                                             const ProtobufCMessage *request)
{
    const ProtobufCMessageDescriptor *type = request->descriptor;
    Command__ErrorCode code = COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY;
    scope(text_free) char *error = NULL;

    if (operation->check_policy)
        return operation->check_policy(request);
    if (type == &sts__assume_role_request__descriptor ||
        type == &sts__assume_role_with_web_identity_request__descriptor) {
        error = refusal(access_text_in(request, "policy"), POLICY_IDENTITY);
        code = COMMAND__ERROR_CODE__ERROR_INVALID_INPUT;
    } else if (type == &iam__create_role_request__descriptor) {
        error = refusal(access_text_in(request, "assume_role_policy_document"), POLICY_TRUST);
    } else if (type == &iam__update_assume_role_policy_request__descriptor) {
        error = refusal(access_text_in(request, "policy_document"), POLICY_TRUST);
    } else {
        error = refusal(access_text_in(request, "policy_document"), POLICY_IDENTITY);
    }
    return error ? problem_new(code, "%s", error) : NULL;
}

struct policy *check_attached_policy(struct check *check, const char *document)
{
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL;

    if (check->problem)
        return NULL;
    if (policy_parse_attached(text_bytes(text_or(document, "")), &policy, &error) == 0)
        error = refusal(document, POLICY_RESOURCE);
    if (!error)
        return steal(policy);
    check_refuse(check, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY, "%s", error);
    return NULL;
}

/* ---- stored policies */

struct policy_search {
    unsupported_policy_callback *callback;
    void *context;
};

static void inspect(const struct policy_search *search, const char *kind_name, const char *owner,
                    const char *name, const char *document, enum policy_kind kind)
{
    scope(policy_free) struct policy *policy = parse(document, kind);
    const char *key = policy ? policy_unsupported_key(policy, false) : NULL;
    const char *denying = key ? policy_unsupported_key(policy, true) : NULL;
    scope(text_free) char *owner_label = key ? mem_format("%s %s", kind_name, owner) : NULL;

    if (key)
        search->callback(search->context, owner_label, name, text_or(denying, key),
                         denying != NULL);
}

void policy_search_resource(const struct policy_search *search, const char *noun, const char *name,
                            const char *document)
{
    inspect(search, noun, name, "Policy", document, POLICY_RESOURCE);
}

static int inspect_identities(struct txn *txn, const struct policy_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &identity_table);
    const State__Identity *record;

    while (scan_next(&scan, &record) && !is_former_role(record)) {
        const char *kind_name = identity_kind_name(record->kind);

        for (size_t i = 0; i < record->n_policies; i++)
            inspect(search, kind_name, record->name, record->policies[i]->name,
                    record->policies[i]->document, POLICY_IDENTITY);
        inspect(search, kind_name, record->name, "trust policy", record->trust_policy,
                POLICY_TRUST);
    }
    return err_up(scan.error);
}

static int inspect_managed(struct txn *txn, const struct policy_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &managed_policy_table);
    const State__ManagedPolicy *record;

    while (scan_next(&scan, &record)) {
        scope(text_free) char *version = mem_format("v%u", record->default_version);

        for (size_t i = 0; i < record->n_versions; i++)
            if (record->versions[i]->number == record->default_version)
                inspect(search, "policy", record->name, version, record->versions[i]->document,
                        POLICY_IDENTITY);
    }
    return err_up(scan.error);
}

int unsupported_policies_find(struct txn *txn, unsupported_policy_callback *callback, void *context)
{
    struct policy_search search = {callback, context};
    int r = inspect_managed(txn, &search);

    if (r == 0)
        r = inspect_identities(txn, &search);
    return err_up(r < 0 ? r : HOOKS_CALL(search_policies, txn, &search));
}
