/*
 * Authorizes calls against the caller's policies
 * (docs/dev/decisions/0069-policies-are-checked-where-a-request-arrives.md).
 *
 * At this point the caller is authenticated (authenticate.c) and the request is valid. The
 * operation lists the permissions it needs (server/api/access.h), and the policies decide
 * (server/policy/policy.h). The operator and keys from `cais keys` have no policies: only a role's
 * trust policy is evaluated for them.
 *
 * For audited calls (audit_calls.h), exchange->record is created here and filled in with these
 * results.
 */
#pragma once

#include "server/manager/http/http_internal.h"

/* Return NULL if exchange->caller may make this request, or else a problem that the caller frees.
 * `session` is the caller's session, or NULL. Do not submit the request if this leaves
 * exchange->lacks_definition set. */
Command__Problem *authorize(struct http_exchange *exchange, const Sts__Session *session,
                            const ProtobufCMessage *request);

/* Return whether the caller's policies would also allow this request of another operation. That is
 * not audited. No transaction may be open. */
bool authorize_also(struct http_exchange *exchange, const ProtobufCMessage *request);

/* Remove containers' output from a rendered response, unless the caller may read their logs
 * (redact.h). No transaction may be open. */
void authorize_output(struct http_exchange *exchange, ProtobufCMessage *response);

/* Start the audit record for an authenticated caller whose call was refused before
 * authorization. */
void record_refused(struct http_exchange *exchange, const Sts__Session *session);
