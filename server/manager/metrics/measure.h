/*
 * One look at clusters, services and load balancers, for CloudWatch's metrics AWS/ECS,
 * ECS/ContainerInsights, AWS/ApplicationELB and AWS/NetworkELB: what the tables have, and what
 * workers and nodes have reported to the leader.
 */
#pragma once

#include <stdint.h>

#include "proto/state.pb-c.h"
#include "server/manager/balancing/group_traffic.h"
#include "server/manager/metrics/measured.h"
#include "server/manager/remote/usage.h"
#include "storage/env/env.h"

struct measure_sources {
    struct env *env;
    struct usages *usages;
    struct group_traffic *traffic;
};

/* A cluster's setting containerInsights. */
enum insights { INSIGHTS_DISABLED, INSIGHTS_ENABLED, INSIGHTS_ENHANCED };
enum insights cluster_insights(const State__Cluster *record);

/* Clusters and services. */
int measure_tasks(const struct measure_sources *sources, uint64_t now_ms,
                  struct measured *measured);

/* Capacity providers with managed scaling, as the core has last counted them. */
struct core;
void measure_capacity(struct core *core, struct measured *measured);

/* What the proxies of Service Connect had counted at the last look. */
struct measured_proxies;
struct measured_proxies *measured_proxies_new(uint64_t now_ms);
void measured_proxies_free(struct measured_proxies *proxies);

int measure_connect(const struct measure_sources *sources, struct measured_proxies *proxies,
                    uint64_t now_ms, struct measured *measured);

/* What each target group had counted at the last look; all zeroes at first. */
struct measured_groups {
    struct measured_group *items;
    size_t count;
};

int measure_balancers(const struct measure_sources *sources, struct measured_groups *groups,
                      struct measured *measured);
void measured_groups_fini(struct measured_groups *groups);
