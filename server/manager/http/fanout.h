/*
 * Executes an operation that fans out to all managers (members/inquiries.h). Its renderer gets
 * their responses. It needs neither a leader nor a majority.
 */
#pragma once

#include "server/manager/http/http_internal.h"

/* Used instead of submitting to the core: query the managers, then call pending->call.done(). */
void fanout_start(struct pending_call *pending);

/* Unpack the responses for render.parts and return their number. A malformed response counts as
 * missing. */
size_t fanout_responses(const struct pending_call *pending,
                        struct manager_part out[LIMIT_MANAGERS]);
void fanout_responses_free(const struct manager_part *parts, size_t count);
