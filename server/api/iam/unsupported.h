/*
 * Policies that Cais cannot evaluate in full (server/policy/keys.h). New ones are refused, unless
 * the key is a global one on which all managers fail closed. Stored ones are reported to the
 * operator.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "server/api/validate_check.h"
#include "storage/env/env.h"

struct operation;
struct policy_search;

/* Check the policy that a valid request of any API would store. Return NULL if it is acceptable or
 * there is none, or else a problem that the caller frees. This is separate from validation, which
 * apply repeats for queues. */
Command__Problem *unsupported_policy_problem(const struct operation *operation,
                                             const ProtobufCMessage *request);

/* For operation.check_policy: check a resource's policy, or each attribute called Policy. Return
 * NULL if it may be stored, or an error message that the caller frees. */
char *resource_policy_refusal(const char *document);
char *policy_attribute_refusal(Ecs__MapEntry *const *entries, size_t count);

/* Validate the policy of a secret or repository. Return NULL if the request is refused, or else the
 * policy, which the caller frees. */
struct policy *check_attached_policy(struct check *check, const char *document);

/* `owner` is such as "user ann" or "queue jobs". `denies` is true if the key is in a Deny
 * statement. */
typedef void unsupported_policy_callback(void *context, const char *owner, const char *policy,
                                         const char *key, bool denies);

/* Report each stored policy with such a key. */
int unsupported_policies_find(struct txn *txn, unsupported_policy_callback *callback,
                              void *context);

/* For hooks.search_policies: examine the policy of a resource such as the "queue" "jobs".
 * `document` may be NULL. */
void policy_search_resource(const struct policy_search *search, const char *noun, const char *name,
                            const char *document);
