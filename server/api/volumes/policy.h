/*
 * How a service's tasks follow their shared volumes: the tag cais:volumes and its default.
 */
#pragma once

#include "proto/limits/ecs.h"
#include "proto/state.pb-c.h"
#include "server/model/task/service_tags.h"
#include "storage/env/env.h"

/* The shared volumes that a definition mounts; the written ones first. Borrows from the definition.
 * Caches are omitted if it writes to another volume, since the task must be able to follow that. */
struct mounted {
    const char *names[LIMIT_VOLUMES];
    const Ecs__Volume *volumes[LIMIT_VOLUMES];
    size_t count;
    size_t written_count;
};

/* `definition` may be NULL. */
void mounted_of(const State__TaskDefinition *definition, struct mounted *out);

/* Return the policy of a service whose tasks write to a shared volume. Never VOLUMES_DEFAULT. */
enum service_volumes policy_of_service(const State__Settings *settings,
                                       const State__Service *service);

/* The same for a service whose tasks only read their shared volumes. */
enum service_volumes policy_of_reader(const State__Settings *settings,
                                      const State__Service *service);

/* Return the policy for those of its tasks that mount these volumes. If there are none,
 * `settings` may be NULL. */
enum service_volumes policy_of_tasks(const State__Settings *settings, const State__Service *service,
                                     const struct mounted *mounted);

/* Return the policy of a standalone task with these tags. Never VOLUMES_DEFAULT. */
enum service_volumes policy_of_standalone(const State__Settings *settings,
                                          struct service_tags tags);

/* Return whether a task of the service, or a standalone one, is a *sole writer* of the shared
 * volumes that it writes: it has not asked to share them. A volume has at most one. */
bool policy_is_sole_writer(const State__Settings *settings, const State__Service *service);
bool policy_is_sole_standalone(const State__Settings *settings, struct service_tags tags);

/* Return whether it is a DAEMON service that has not asked to write beside a sole writer. */
bool policy_is_untagged_daemon(const State__Service *service);

/* Return the service's cais:failover-after, which is also its new tasks' lease; or 0. */
uint32_t policy_failover_ms(const State__Service *service);

/* Get whether the worker has a copy that holds a service. That service may have no task now,
 * and would wait for this worker when it gets one. */
int policy_holds_on_worker(struct txn *txn, const State__Worker *worker, bool *out);
