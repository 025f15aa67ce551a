/*
 * Judges calls by the policies of who makes them
 * (docs/dev/decisions/0069-policies-are-asked-where-a-request-comes-in.md).
 *
 * The caller is known by then (authenticate.c), and the request valid. Its operation says what it
 * needs (server/api/access.h), and policies decide (server/policy/policy.h). The operator, and who
 * has a key of `cais keys`, has no policies: only a role's trust policy is asked about them.
 *
 * For calls that the audit trail has (recorded.h), exchange->record is made here, with all of that.
 */
#pragma once

#include "server/manager/http/http_internal.h"

/* Why exchange->caller may not make this request, or NULL. Gives. session: the caller's, or NULL.
 * A request must not be submitted while this leaves exchange->lacks_definition set. */
Command__Problem *authorize(struct exchange *exchange, const Sts__Session *session,
                            const ProtobufCMessage *request);

/* Begin the record of a call that was refused before, to a caller who has proved who he is. */
void record_refused(struct exchange *exchange, const Sts__Session *session);
