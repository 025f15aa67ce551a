/*
 * Filter policies, as in SNS's documentation: which messages a subscription receives.
 *
 *     {"event": ["order", {"prefix": "cart-"}], "price": [{"numeric": [">", 0, "<=", 150]}]}
 *
 * They are patterns (server/services/events/api/json/pattern.h). Their keys name a message's
 * attributes or, if the scope is the body, the members of a JSON object, which may be nested.
 */
#pragma once

#include <stdbool.h>

#include "proto/sns_state.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/services/events/api/json/pattern.h"

/* Validate a policy. Return NULL, or an error message that the caller frees. */
char *filter_problem(const char *policy, bool on_body);

/* A message that is parsed once for all policies. Initialize it to zero except for `message`. */
struct filter_input {
    const State__TopicMessage *message;
    json_t *attributes, *body;
};

void filter_input_fini(struct filter_input *input);

/* Like event_pattern_match_within(). Parsing costs one step per byte. */
enum event_pattern_result filter_match(const char *policy, bool on_body, struct filter_input *input,
                                       size_t max_steps, size_t *steps);

/* Return whether the message matches. A policy that cannot be parsed matches nothing. */
bool filter_accepts(const char *policy, bool on_body, const State__TopicMessage *message);
