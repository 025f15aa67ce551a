/*
 * Policies with a condition key that is not supported (server/policy/keys.h): new ones are refused,
 * and stored ones are found for the operator.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "storage/env/env.h"

/* Why a valid request, of any API, may not store the policy that it brings; NULL: it may, or brings
 * none. Gives. It is no part of validation, which apply repeats for queues. */
Command__Problem *unsupported_policy_problem(const ProtobufCMessage *request);

/* owner: "user ann", "queue jobs". denies: the key is in a Deny. */
typedef void unsupported_policy_seen(void *context, const char *owner, const char *policy,
                                     const char *key, bool denies);

/* Report each stored policy with such a key. */
int unsupported_policies_find(struct txn *txn, unsupported_policy_seen *seen, void *context);
