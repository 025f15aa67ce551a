/*
 * Sends workers the secrets for their tasks: only those that the task definitions name, as of the
 * turn in which the worker gets its orders.
 */
#pragma once

#include <stdbool.h>

#include "proto/worker.pb-c.h"
#include "storage/env/env.h"

struct secrets_wanted {
    const Ecs__RegisterTaskDefinitionRequest *definition;
    const char *execution_role; /* ARN of the task's execution role, or NULL. */
};

struct principal;

/* Call `each` for the references to secrets that workers fetch for a definition, until it fails. */
int dispatch_each_secret(const Ecs__RegisterTaskDefinitionRequest *definition,
                         int (*each)(void *context, const char *value_from), void *context);

/* Return the response's entry for a reference and a role's ARN, or NULL. */
const Worker__Secret *dispatch_secret_in(const Worker__PullResponse *response,
                                         const char *value_from, const char *role);

/* Find the task's execution role, even if it was deleted. *out stays NULL if the role was never
 * created; otherwise the caller frees it. */
int dispatch_find_role(struct txn *txn, const State__Settings *settings,
                       const struct secrets_wanted *wanted, struct principal **out);

/* Add to the response each secret that a task's definition names, unless it is already there: its
 * value, or why there is none. If it names one member of a JSON secret, only that member is sent.
 * If the task's execution role exists, it must allow the access. */
int dispatch_add_secrets(struct txn *txn, const State__Settings *settings,
                         const struct secrets_wanted *wanted, uint64_t now_ms,
                         Worker__PullResponse *response);

/* A worker prefers its own files (--secrets) to the managers' values and refusals, so a task must
 * not start at all if its execution role lacks the right to a secret or file, or does not trust
 * tasks. In that case set *out_error, which the caller frees. */
int dispatch_check_role(struct txn *txn, const State__Settings *settings,
                        const struct secrets_wanted *wanted, uint64_t now_ms, char **out_error);

/* Return whether the definition's secrets are sure to fit, or no response has more space. */
bool dispatch_secrets_fit(const Ecs__RegisterTaskDefinitionRequest *definition,
                          const Worker__PullResponse *response);
