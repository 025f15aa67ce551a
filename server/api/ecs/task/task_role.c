#include "server/api/ecs/task/task_role.h"

#include <string.h>

#include "server/api/iam/names.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/policy/policy.h"

#define TASKS_PRINCIPAL "ecs-tasks.amazonaws.com"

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

static bool trusts_tasks(const State__Settings *settings, const struct policy *trust,
                         const char *role_arn, const char *task_arn)
{
    const struct policy_key keys[] = {
        {"aws:SourceArn", (const char *const[]){task_arn}, 1},
        {"aws:SourceAccount", (const char *const[]){settings->account}, 1},
    };
    const struct policy_request query = {.principal = {.service = TASKS_PRINCIPAL},
                                         .action = "sts:AssumeRole",
                                         .resource = role_arn,
                                         .keys = keys,
                                         .key_count = sizeof keys / sizeof *keys};
    const struct policy_named named = {trust, role_arn};
    struct policy_decision decision;

    policy_decide(&(struct policy_set){.resource = &named}, &query, &decision);
    return decision.verdict == POLICY_ALLOWED;
}

char *task_role_refusal(const State__Settings *settings, const State__Identity *role,
                        const char *task_arn)
{
    const struct bytes text = {role->trust_policy, strlen(role->trust_policy)};
    scope(text_free) char *arn = identity_arn(settings, role), *error = NULL;
    scope(policy_free) struct policy *trust = NULL;

    if (policy_parse(text, POLICY_TRUST, &trust, &error) == 0 &&
        trusts_tasks(settings, trust, arn, task_arn))
        return NULL;
    return mem_format(
        "The trust policy of the role %s does not let tasks assume it. Use `aws iam "
        "update-assume-role-policy` to allow sts:AssumeRole for the Service " TASKS_PRINCIPAL ".",
        role->name);
}
