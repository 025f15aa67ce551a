/*
 * Executes an operation that is composed of others (OPERATION_COMPOSES). After a leader-confirmed
 * read, its composer returns the next missing request, which is submitted as if a client had sent
 * it. This repeats until nothing is missing. So an interrupted call resumes when it is repeated,
 * and losing the leader only delays it.
 */
#pragma once

#include "server/manager/http/http_internal.h"

/* Find the next missing request as of this transaction, and validate it like a client's. *out_next
 * stays NULL if nothing is missing. The caller frees *out_next, or *out_problem on
 * RENDER_PROBLEM. */
int composed_next(const struct operation *operation, const ProtobufCMessage *request,
                  const char *user_agent, unsigned step, struct txn *txn,
                  ProtobufCMessage **out_next, Command__Problem **out_problem);

/* Convert a step's refusal into an error that the operation's clients know. */
void composed_translate(const struct operation *operation, const struct operation *step,
                        Command__Problem *problem);

/* Continue after the core has completed a step, or the read before one. Return true if another step
 * was submitted or a response was queued; *out is then the result for libmicrohttpd. Return false
 * if exchange->pending is a read with the original request, to be answered like any other. */
bool composed_continue(struct http_exchange *exchange, enum MHD_Result *out);
