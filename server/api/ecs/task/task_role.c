#include "server/api/ecs/task/task_role.h"

#include <string.h>

#include "server/api/iam/names.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/policy/policy.h"

const char *task_role_requested(const Ecs__TaskOverride *overrides,
                                const Ecs__RegisterTaskDefinitionRequest *definition)
{
    if (overrides && overrides->task_role_arn && *overrides->task_role_arn)
        return overrides->task_role_arn;
    return definition && definition->task_role_arn ? definition->task_role_arn : "";
}

int task_role(struct txn *txn, const char *requested, State__Identity **out)
{
    scope(identity_record_free) State__Identity *record = NULL;
    int r = strchr(requested, ':')
                ? table_identity_by_arn(txn, requested, &record)
                : table_get(txn, &identity_table,
                            identity_key(STATE__IDENTITY_KIND__IDENTITY_ROLE, requested), &record);

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    if (record->kind != STATE__IDENTITY_KIND__IDENTITY_ROLE)
        return TABLE_ABSENT;
    *out = steal(record);
    return 0;
}

bool role_trusts(const State__Settings *settings, const State__Identity *role, const char *service,
                 const char *source_arn)
{
    scope(text_free) char *arn = identity_arn(settings, role), *error = NULL;
    scope(policy_free) struct policy *trust = NULL;
    const struct policy_key keys[] = {
        {"aws:SourceArn", (const char *const[]){source_arn}, 1},
        {"aws:SourceAccount", (const char *const[]){settings->account}, 1},
    };
    const struct policy_request query = {.principal = {.service = service},
                                         .action = "sts:AssumeRole",
                                         .resource = arn,
                                         .keys = keys,
                                         .key_count = sizeof keys / sizeof *keys};
    struct policy_decision decision;

    if (policy_parse(text_bytes(role->trust_policy), POLICY_TRUST, &trust, &error) != 0)
        return false;
    policy_decide(&(struct policy_set){.resource = &(struct policy_named){trust, arn}}, &query,
                  &decision);
    return decision.verdict == POLICY_ALLOWED;
}

char *task_role_refusal(const State__Settings *settings, const State__Identity *role,
                        const char *task_arn)
{
    if (role_trusts(settings, role, TASKS_PRINCIPAL, task_arn))
        return NULL;
    return mem_format(
        "The trust policy of the role %s does not let tasks assume it. Use `aws iam "
        "update-assume-role-policy` to allow sts:AssumeRole for the Service " TASKS_PRINCIPAL ".",
        role->name);
}
