/*
 * Builds the JSON of bus events: those from PutEvents, and the four kinds of ECS events.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "server/api/render.h"
#include "server/api/state/state_changes.h"

/* The kinds of events that rules listen to. These values are stored. */
enum event_kind {
    EVENT_CUSTOM,
    EVENT_TASK,
    EVENT_INSTANCE,
    EVENT_SERVICE,
    EVENT_DEPLOYMENT,
    EVENT_KINDS,
};

/* `type` is state.BusEvent.type. */
enum event_kind event_kind_of(uint32_t type);

/* Return a bitmask of the event kinds that this pattern may match. */
uint32_t event_kinds_of_pattern(const char *pattern);

struct event_json {
    char *text;     /* NULL if ECS has no such event, or its resource was removed. */
    uint64_t order; /* As in state.Invocation. */
};

/* Print an event. Only the transaction and settings of `render` are used. The caller frees
 * out->text. */
int event_json_print(struct render *render, const State__BusEvent *event, struct event_json *out);

/* Like event_json_print(), for an entry of the state change log. The log has only statuses, so the
 * rest comes from the current records, minus any changes that are evidently newer. */
int event_json_of_change(struct render *render, const struct state_change *change,
                         struct event_json *out);
