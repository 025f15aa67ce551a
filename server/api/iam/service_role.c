#include "server/api/iam/service_role.h"

#include <string.h>

#include "server/api/iam/names.h"
#include "server/api/operator/settings/stored.h"
#include "server/api/state/apply_internal.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"

/* Find a deleted role by name or ARN. */
static int find_former(struct txn *txn, const State__Settings *settings, const char *requested,
                       struct principal **out)
{
    struct iam_arn parts = {.name = requested};

    if (strchr(requested, ':') && !iam_arn_parse(requested, "role", &parts))
        return TABLE_ABSENT;
    return principal_read(txn, settings, STATE__IDENTITY_KIND__IDENTITY_FORMER_ROLE, parts.name,
                          out);
}

int service_role_find(struct txn *txn, const State__Settings *settings, const char *requested,
                      struct principal **out)
{
    scope(identity_record_free) State__Identity *record = NULL;
    int r;

    if (!requested || !*requested)
        return TABLE_ABSENT;
    r = task_role(txn, requested, &record);
    if (r == 0)
        r = principal_read(txn, settings, record->kind, record->name, out);
    else if (r > 0)
        r = find_former(txn, settings, requested, out);
    return r < 0 ? err_up(r) : r;
}

/* Add the global condition keys of a service's call. Apply decides with them, so none may depend on
 * a clock. */
static void put_account_keys(struct access *access, struct access_need *need)
{
    access_key(access, need, "aws:PrincipalAccount", access->settings->account);
    access_key(access, need, "aws:PrincipalIsAWSService", "false");
    access_key(access, need, "aws:ViaAWSService", "false");
    access_key(access, need, "aws:RequestedRegion", access->settings->region);
    access_key(access, need, "aws:SecureTransport", "true");
    access_key(access, need, "aws:ResourceAccount", access->settings->account);
}

static void put_keys(struct access *access, struct access_need *need, const struct principal *role)
{
    const State__Identity *record = role->record;

    put_account_keys(access, need);
    access_key(access, need, "aws:PrincipalArn", role->arn);
    access_key(access, need, "aws:PrincipalType", "AssumedRole");
    access_key(access, need, "aws:userid", access_text(access, "%s:cais", record->id));
    for (size_t i = 0; i < record->n_tags; i++)
        access_key(access, need, access_text(access, "aws:PrincipalTag/%s", record->tags[i]->key),
                   text_or(record->tags[i]->value, ""));
}

/* Evaluate a need, with its resource's policy if it has one. Return NULL if it is allowed, or else
 * an error message that the caller frees. */
static char *refusal(const struct access_need *need, struct policy_set set,
                     struct policy_request query, bool only_if_denied)
{
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL;
    scope(buffer_fini) struct buffer explanation = {0};
    struct policy_named resource = {.name = "the resource's policy"};
    struct policy_decision decision;

    if (need->resource_policy && !query.lenient) {
        if (policy_parse_attached(text_bytes(need->resource_policy), &policy, &error) != 0)
            return mem_format("the policy of %s cannot be parsed", need->resource);
        resource.policy = policy;
        set.resource = &resource;
    }
    access_decide(need, &set, &query, &decision);
    if (only_if_denied ? decision.verdict != POLICY_DENIED : decision.verdict == POLICY_ALLOWED)
        return NULL;
    policy_explain(&query, &decision, &explanation);
    return mem_string(buffer_text(&explanation));
}

char *service_role_refusal(const struct principal *role, struct access *access)
{
    const bool lenient = settings_are_before(access->settings, LEVEL_STRICT_POLICIES);
    const struct policy_set set = {.identity = role->policies,
                                   .identity_count = role->policy_count,
                                   .boundary = role->boundary.policy ? &role->boundary : NULL};

    if (is_former_role(role->record) && access->needs)
        return mem_format("the role %s was deleted (aws iam create-role)", role->arn);
    if (role->unparsed)
        return mem_format("%s has a policy that is not understood: %s", role->arn, role->unparsed);
    for (struct access_need *need = access->needs; need; need = need->next) {
        struct policy_request query = {.principal = {.arn = role->arn, .role = role->arn},
                                       .lenient = lenient};
        char *error;

        for (struct access_need *each = need; each && !lenient; each = each->alternative)
            put_keys(access, each, role);
        error = refusal(need, set, query, false);
        if (error)
            return error;
    }
    return NULL;
}

char *service_without_role_refusal(struct access *access)
{
    const struct policy_request query = {
        .principal.arn = access_text(access, "arn:aws:iam::%s:root", access->settings->account)};
    char *error = NULL;

    for (struct access_need *need = access->needs; need && !error; need = need->next) {
        put_account_keys(access, need);
        error = refusal(need, (struct policy_set){0}, query, true);
    }
    return error;
}

int service_role_is_unchecked(struct txn *txn, const struct principal *role, bool *out)
{
    scope(text_free) char *names = NULL;
    int r = stored_setting_read(txn, UNCHECKED_ROLES_SETTING, &names);

    if (r < 0)
        return err_up(r);
    *out = text_equals(names, "*");
    /* A name may contain commas, so spaces separate them. */
    for (const char *at = names ?: ""; *at && !*out; at += strspn(at, " ")) {
        const size_t len = strcspn(at, " ");

        *out = len == strlen(role->record->name) && strncmp(at, role->record->name, len) == 0;
        at += len;
    }
    return 0;
}

bool service_role_trusts(const State__Settings *settings, const struct principal *role,
                         struct role_use use)
{
    scope(text_free) char *ecs =
        mem_format("arn:aws:ecs:%s:%s:*", settings->region, settings->account);

    return is_former_role(role->record) ||
           role_trusts(settings, role->record, use.service, text_or(use.source_arn, ecs));
}

static int check_trust(struct txn *txn, const State__Settings *settings,
                       const struct principal *role, struct role_use use, char **out_error)
{
    bool is_unchecked = false;
    int r;

    if (settings_are_before(settings, LEVEL_SERVICE_ROLES) ||
        service_role_trusts(settings, role, use))
        return 0;
    r = service_role_is_unchecked(txn, role, &is_unchecked);
    if (r == 0 && !is_unchecked)
        *out_error = mem_format("Unable to assume role %s: its trust policy must allow "
                                "sts:AssumeRole for the Service %s",
                                role->arn, use.service);
    return err_up(r);
}

int service_role_check(struct txn *txn, const State__Settings *settings, uint64_t now_ms,
                       const struct principal *role, struct role_use use, char **out_error)
{
    struct access access = {.txn = txn, .settings = settings};
    int r = check_trust(txn, settings, role, use, out_error);

    if (r < 0 || *out_error || !use.collect)
        return err_up(r);
    if (now_ms)
        access_put_time(&access, now_ms);
    r = use.collect(&access, use.subject);
    if (r == 0 && access.needs)
        *out_error = service_role_refusal(role, &access);
    access_fini(&access);
    return err_up(r);
}

int service_role_evaluate(struct txn *txn, const State__Settings *settings, uint64_t now_ms,
                          struct role_use use, char **out_error)
{
    scope(principal_free) struct principal *role = NULL;
    int r = service_role_find(txn, settings, use.role, &role);

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    return err_up(service_role_check(txn, settings, now_ms, role, use, out_error));
}

int service_role_require(struct apply *a, struct role_use use)
{
    scope(text_free) char *error = NULL;
    const State__Settings *settings;
    int r;

    if (apply_is_before(a, LEVEL_SERVICE_ROLES))
        return 0;
    r = apply_settings(a, &settings);
    if (r == 0)
        r = service_role_evaluate(a->txn, settings, a->now_ms, use, &error);
    if (error)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "%s. " VERIFY_SERVICE_ROLE, error);
    return r < 0 ? err_up(r) : 0;
}

int access_without_role(struct access *access, struct role_use use)
{
    scope(identity_record_free) State__Identity *role = NULL;
    int r = task_role(access->txn, text_or(use.role, ""), &role);

    return err_up(r > 0 ? use.collect(access, use.subject) : r);
}
