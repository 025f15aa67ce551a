/*
 * Checks whether a rule or schedule may invoke its target.
 *
 * A target with a role acts as that role, which must exist, trust the service and allow the action.
 * A target without a role acts as the service, which the topic's or queue's own policy must allow.
 * Each function leaves *out_error NULL if access is allowed, or sets it to an error message that
 * includes the fix and that the caller frees.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "server/api/iam/principal.h"
#include "server/services/events/api/tables.h"

/* Check that the service of this rule or schedule may assume the role. */
int role_trust_refusal(struct txn *txn, const State__Settings *settings, const char *role_arn,
                       const char *source_arn, char **out_error);

/* Check that `service` may assume the role on behalf of the resource whose ARN is `source`. */
int role_trust_refusal_to(struct txn *txn, const State__Settings *settings, const char *role_arn,
                          const char *service, const char *source, char **out_error);

/* The permissions of one target, valid for the duration of the transaction. The first three fields
 * are borrowed. */
struct target_rights {
    struct txn *txn;
    const State__Settings *settings;
    const State__TargetBacklog *backlog;
    struct principal *role; /* NULL if the target has no role or may not assume it. */
    char *untrusted;        /* Why the role may not be assumed. */
};

/* Fill in the last two fields. Release them with target_rights_fini(), even on failure. */
int target_rights_read(struct target_rights *rights);
void target_rights_fini(struct target_rights *rights);

/* Check that the target may be invoked. `request` is the RunTask request for a cluster target. A
 * queue's own policy is evaluated when the message is sent. */
int target_refusal(const struct target_rights *rights, const ProtobufCMessage *request,
                   char **out_error);

/* Set *out_error if the dead letter queue may not be used. A schedule uses it as its role, and a
 * rule as the service. */
int target_dead_letter_refusal(const struct target_rights *rights, char **out_error);
