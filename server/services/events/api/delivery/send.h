/*
 * Delivery to targets that live in the replicated state: queues, topics and the bus. Apply sends to
 * them in the command that finishes the invocation, so they get each event exactly once.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "server/services/events/api/delivery/bus_write.h"

/* The result of an attempt. The strings are valid until the command ends. */
struct verdict {
    Command__AttemptOutcome outcome;
    const char *error_code, *error;
};

/* Send `body`, which is the event or the target's input in its place. */
int invocation_send(struct apply *a, const State__TargetBacklog *backlog,
                    const State__Invocation *invocation, const char *body, struct verdict *out);

/* Send an abandoned event to the target's dead letter queue. `exhausted` names the retry policy
 * limit that was reached, or is NULL. *out_error stays NULL if the event was sent. */
int invocation_dead_letter(struct apply *a, const State__TargetBacklog *backlog,
                           const State__Invocation *invocation, const char *body,
                           const char *exhausted, const char **out_error);
