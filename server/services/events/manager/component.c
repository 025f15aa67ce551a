#include "server/services/events/manager/component.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/services/events/manager/events.h"
#include "server/services/sns/manager/component.h"

static char *start_events(struct component_start *start)
{
    if (!start->state)
        start->state = mem_new(struct event_counts);
    runner_replace(start->runner, events_new(sns_allowlist(start), start->state));
    return NULL;
}

static int print_counts(const struct api_config *config, const void *counts, struct buffer *out)
{
    (void)config;
    events_print(counts, out);
    return 0;
}

const struct component events_component = {
    .start = start_events,
    .follows = &sns_component,
    .free = free,
    .print_metrics = print_counts,
};
