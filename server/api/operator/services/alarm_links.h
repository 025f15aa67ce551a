/*
 * Which alarms are about which services. A metric alarm is about the services that the dimensions
 * of its metrics name: directly, by a target group, or by a load balancer.
 */
#pragma once

#include "server/api/render.h"

struct alarm_links;

/* Read all alarms, or only those in the state ALARM. The caller frees *out. */
int alarm_links_read(struct txn *txn, bool only_firing, struct alarm_links **out);
void alarm_links_free(struct alarm_links *links);

struct alarm_link {
    const State__Alarm *alarm; /* Borrowed from the links. */
    /* It is firing, and neither scales a service nor watches a load balancer that others share. */
    bool is_trouble;
};

/* Visit the alarms that are about a service, or that its deployments watch. Start with *at = 0.
 * Return false at the end. */
bool alarm_links_next(const struct alarm_links *links, const State__Service *service, size_t *at,
                      struct alarm_link *out);

SCOPED(struct alarm_links *, alarm_links_free);
