/*
 * What a health check says, and how it reads the answer.
 */
#pragma once

#include <stdbool.h>

#include "proto/base/bytes.h"
#include "server/worker/balancer/health/probe.h"

/* Append all that is sent, which may be nothing. */
void probe_request(struct buffer *out, const struct probe_config *config);

/* Judge what has come so far. False: there has to be more. Gives *out_text. is_over: there is none.
 */
bool probe_judge(const struct probe_config *config, struct buffer *answer, bool is_over,
                 enum check_result *out, char **out_text);
