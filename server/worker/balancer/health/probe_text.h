/*
 * Builds a health check's request and evaluates the response.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"
#include "server/worker/balancer/health/probe.h"

/* Append the bytes to send, which may be none. */
void probe_request(struct buffer *out, const struct probe_config *config);

/* Evaluate the response received so far; `is_eof` means that no more will come. Return false if
 * more is needed. The caller frees *out_text. */
bool probe_evaluate(const struct probe_config *config, struct buffer *response, bool is_eof,
                    enum check_result *out, char **out_text);
