/*
 * A task's IAM role (taskRoleArn), which its programs use to call APIs.
 */
#pragma once

#include "server/api/iam/tables.h"

#define TASKS_PRINCIPAL "ecs-tasks.amazonaws.com"
#define ECS_PRINCIPAL   "ecs.amazonaws.com"

/* Return the role that the overrides name, or else the definition: an ARN, a name, or "" for none.
 * Both arguments may be NULL. The result is borrowed from them. */
const char *task_role_requested(const Ecs__TaskOverride *overrides,
                                const Ecs__RegisterTaskDefinitionRequest *definition);

/* Look up a role by ARN or name. Return TABLE_ABSENT if it does not exist. */
int task_role(struct txn *txn, const char *requested, State__Identity **out);

/* Return whether the role's trust policy lets the service assume it for this resource. */
bool role_trusts(const State__Settings *settings, const State__Identity *role, const char *service,
                 const char *source_arn);

/* Check that the role's trust policy allows ecs-tasks.amazonaws.com. Return NULL, or an error
 * message that the caller frees. */
char *task_role_refusal(const State__Settings *settings, const State__Identity *role,
                        const char *task_arn);
