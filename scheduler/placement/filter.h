/*
 * Checks whether a worker can take a task: state, constraints, resources, fixed ports. Explains why
 * not.
 */
#pragma once

#include "scheduler/placement/place_group.h"

/* Return whether the worker can take another task of the group now. */
bool filter_allows(const struct view *view, const struct place_group *group,
                   const struct worker *worker);

/* Return whether the worker would take the service's tasks if it had capacity. */
bool filter_is_eligible(const struct view *view, const struct service *service,
                        const struct worker *worker);

/* Whether the worker is a last resort: it is impaired, or tasks of the group's deployment keep
 * failing there. False if all workers of the cluster are impaired. */
bool filter_avoids(const struct place_group *group, const struct worker *worker);

/* Return whether the deployment avoids every worker that could take its tasks, which means that its
 * program is at fault and not the workers. */
bool filter_avoids_all(const struct view *view, const struct place_group *group);

/* Return whether a worker that filter_allows() has accepted has capacity for another task. */
bool filter_has_capacity(const struct worker *worker, const struct need *need);

/* Return whether the worker is active, or takes back held tasks that a failed move has stopped. */
bool filter_is_open(const struct place_group *group, const struct worker *worker);

/* Return PLACE_OK, or the first failed condition. Later reasons mean that more conditions are
 * met. */
enum place_reason filter_worker(const struct view *view, const struct place_group *group,
                                const struct worker *worker);

/* Like filter_worker(), for a worker that may be in any of the shares' pools. */
enum place_reason filter_named_worker(const struct view *view, const struct place_group *group,
                                      const struct shares *shares, const struct worker *worker);

/* Return the name of the resource that the worker is short of, such as "GPU", or NULL. Borrowed
 * from the view. */
const char *filter_missing_resource(const struct view *view, const struct worker *worker,
                                    const struct need *need);

/* Determine why no worker in the cluster can take the task, and which worker came closest: the one
 * with the latest reason, then with the most of the missing resource, then with the lowest seq. The
 * cluster is NULL if it has no workers. Sets reason, missing, closest_seq and closest_id. */
void filter_explain(const struct view *view, const struct place_group *group,
                    struct place_result *out);

/* Return whether the group has subnets, and none is in a zone with an active, connected worker. */
bool filter_lacks_subnet(const struct view *view, const struct place_group *group);
