/*
 * Filter policies: which messages a subscription wants, as SNS's documentation has them.
 *
 *     {"event": ["order", {"prefix": "cart-"}], "price": [{"numeric": [">", 0, "<=", 150]}]}
 *
 * They are patterns (server/api/events/content/pattern.h). Names are those of a message's
 * attributes, or, if its scope is the body, of the members of a JSON object, and may then be
 * nested.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"
#include "server/api/events/content/pattern.h"

/* Is it a policy that Cais can follow? NULL: yes. Gives why not. */
char *filter_problem(const char *policy, bool of_body);

/* A message that is parsed once for all policies. Starts as zeros but for `message`. */
struct filter_input {
    const State__TopicMessage *message;
    json_t *attributes, *body;
};

void filter_input_fini(struct filter_input *input);

/* As event_pattern_match_within(). Parsing counts as a step a byte. */
enum pattern_fit filter_match(const char *policy, bool of_body, struct filter_input *input,
                              size_t most, size_t *steps);

/* A policy that cannot be read wants nothing. */
bool filter_wants(const char *policy, bool of_body, const State__TopicMessage *message);
