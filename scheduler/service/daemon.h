/*
 * DAEMON services: one task on each worker that is ACTIVE, connected, and satisfies the
 * constraints.
 *
 * A worker without its task gets one immediately. Until then its capacity is reserved, so that no
 * other task takes it. Older services come first. If a worker no longer matches, the task is
 * stopped; on a DRAINING worker it is stopped once only daemon tasks are left. A new revision
 * replaces the old one worker by worker: the old task is stopped, and the new one starts when it is
 * gone. At least ceil(workers * minimum percent) tasks are healthy at any time.
 */
#pragma once

#include "scheduler/plan.h"
#include "scheduler/view/view_internal.h"

static inline bool service_is_daemon(const struct service *service)
{
    return !list_is_empty(&service->daemon);
}

/* reconcile() for a daemon. */
uint32_t daemon_reconcile(struct view *view, struct service *service, uint64_t now_ms,
                          struct plan *plan);

/* Call when a worker or its tasks have changed. Reserves capacity for missing daemons, and queues
 * the daemons that have work to do there. */
void daemon_on_worker_changed(struct view *view, struct worker *worker);

/* Call when a service's record has changed: adds it to its cluster's daemons, or removes it. */
void daemon_on_service_changed(struct view *view, struct service *service, bool is_daemon);
