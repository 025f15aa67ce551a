/*
 * The rules of apply for services with the tag cais:exclusive (docs/dev/leases.md).
 */
#pragma once

#include "server/api/ecs/apply_shared.h"

/* Return the lease that a new task of this service gets, or 0 if it is not exclusive. `spec` may be
 * NULL. */
uint32_t exclusive_lease_ms(const Ecs__CreateServiceRequest *spec);

/* Turn the tag on for a service that never runs two tasks at once, if `definition` writes to a
 * volume in the pool: no worker holds it any more. Call this before its tasks are placed. */
int exclusive_if_pooled(struct apply *a, struct loaded *service,
                        const State__TaskDefinition *definition);

/* Start a deployment if the service has tasks, so that they get its new lease. */
int exclusive_redeploy(struct apply *a, uint64_t service_seq);

/* Get how many tasks may be placed for a service now: SIZE_MAX, unless it is exclusive. */
int exclusive_vacancies(struct apply *a, const State__Service *service, size_t *out);
