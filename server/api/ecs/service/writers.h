/*
 * Apply's rule that a shared volume has at most one sole writer (volumes/policy.h).
 *
 * A service counts as that writer while its desired count is above 0, and a standalone task until
 * it is told to stop. Requests that would add a second one are refused. Placements are checked too,
 * because desired counts and definitions also change without a request. A DAEMON service needs a
 * tag to write beside such a writer.
 */
#pragma once

#include "server/api/ecs/apply_shared.h"
#include "server/api/volumes/policy.h"

struct placing;

/* Return whether the service's controller or strategy runs two revisions at once. */
bool writers_overlap(const Ecs__CreateServiceRequest *spec);

/* Refuse a service, as it would be after a request, that could add a writer or start empty without
 * having asked for that. With a NULL `definition`, those of its deployments are checked. */
int writers_check_service(struct apply *a, const State__Service *service,
                          const State__TaskDefinition *definition);

/* The same for a service that auto scaling may give `max_count` tasks. */
int writers_check_scaling(struct apply *a, const State__Service *service, uint32_t max_count);

/* The same for `count` standalone tasks. */
int writers_check_standalone(struct apply *a, const struct placing *placing, size_t count);

/* Set *out_refusal if a sole writer's new task would meet another one. `service` may be NULL. */
int writers_check_placement(struct apply *a, struct loaded *service, const State__Task *task,
                            const struct mounted *mounted, const char **out_refusal);
