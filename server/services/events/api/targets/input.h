/*
 * The input that a target gets instead of the event: its constant Input, the part that its
 * InputPath selects, or the output of its InputTransformer.
 *
 * A value inserted into a JSON string of the template is escaped, so an event cannot inject members
 * into the target's input.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "proto/state.pb-c.h"

enum input_outcome {
    INPUT_TOO_LARGE = 1,
};

/* Build the target's input. *out stays NULL if the target gets the event unchanged. The caller
 * frees *out. */
int target_input(const State__TargetBacklog *backlog, const State__Invocation *invocation,
                 char **out);
