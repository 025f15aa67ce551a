/*
 * What the leader sends to other servers on its own: topic messages, the events of rules and
 * schedules, and metrics for Prometheus. Configured from the manager's options.
 */
#pragma once

#include "server/manager/consensus/members/member.h"
#include "server/manager/manager_options.h"
#include "server/manager/services/events/events.h"
#include "server/manager/services/notifications/notifications.h"
#include "server/manager/services/prometheus/remote_write.h"
#include "server/manager/services/runner.h"

/* Initialize to all zeroes. The counts may be read before opening and after closing. */
struct outbound {
    char *url; /* URL at which users reach the API. */
    struct notification_counts notification_counts;
    struct event_counts event_counts;
    struct remote_write_counts remote_write_counts;
};

struct outbound_config {
    /* Borrowed until outbound_close(), like all these fields. */
    const struct manager_options *options;
    const struct member *self;
    struct runner *runner;   /* The controllers are added to it. */
    struct metrics *metrics; /* NULL if this manager stores no metrics, and so sends none. */
};

/* Return NULL, or an error message about the options that the caller frees. Call outbound_close()
 * either way. */
char *outbound_open(struct outbound *outbound, const struct outbound_config *config);
/* Call after runner_stop(). */
void outbound_close(struct outbound *outbound);
