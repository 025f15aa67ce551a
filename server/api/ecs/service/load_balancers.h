/*
 * Services' load balancers: checks a request's `loadBalancers` against the target groups, and
 * tracks which services each target group has.
 */
#pragma once

#include "server/api/state/apply_internal.h"

struct load_balancers {
    size_t count;
    Ecs__LoadBalancer *const *items;
};

/* Return the load balancers of this revision's tasks, borrowed from the revision. */
struct load_balancers load_balancers_of_revision(const State__ServiceRevision *revision);

/* Return the ARN (borrowed) of the target group that has the revision's tasks, for the load
 * balancer at index `at` in that list. Traffic-shifting deployments change it
 * (deployment/shift_rules.h). */
const char *load_balancers_group(const State__ServiceRevision *revision, size_t at);

/* Return whether two ARNs name the same target group, ignoring region and account. */
bool load_balancers_same_group(const char *one, const char *other);

/* Return the load balancers that a service has after this update (borrowed). `spec` may be NULL. */
struct load_balancers load_balancers_after(const Ecs__CreateServiceRequest *spec,
                                           const Ecs__UpdateServiceRequest *request);

/* Refuse an update that would leave the service with settings that conflict with its load
 * balancers, or need ones that it does not have. */
int load_balancers_check_update(struct apply *a, const State__Service *service,
                                const Ecs__UpdateServiceRequest *request);

/* Refuse load balancers whose traffic this strategy cannot shift. `configuration` may be NULL. */
int load_balancers_check_strategy(struct apply *a, struct load_balancers balancers,
                                  const Ecs__DeploymentConfiguration *configuration);

/* Refuse load balancers whose target groups or rules do not exist or are not used by a listener,
 * that do not match the task definition, or whose role may not change their rules. */
int load_balancers_check(struct apply *a, struct load_balancers balancers,
                         const State__TaskDefinition *definition);
