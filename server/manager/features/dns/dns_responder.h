/*
 * Wraps dns_answer() for servers: a failed must() fails only one answer (guard.h), a query that has
 * crashed the manager is refused (quarantine.h), and repeated failures are logged once. Not
 * thread-safe.
 */
#pragma once

#include "server/manager/features/dns/dns_answer.h"

struct dns_responder;

/* Borrows its arguments. The last two may be NULL. */
struct dns_responder *dns_responder_new(struct env *env, struct live_managers *managers,
                                        struct unreachable *unreachable);
void dns_responder_free(struct dns_responder *responder);

void dns_respond(struct dns_responder *responder, uint64_t now_ms, struct bytes query,
                 size_t max_bytes, const struct dns_client *client, struct buffer *out);
