/*
 * The rules of apply for services with the tag cais:exclusive (docs/dev/leases.md).
 */
#pragma once

#include "server/api/ecs/apply_shared.h"

/* Return the lease that a new task of this service gets, or 0 if it is not exclusive. `spec` may be
 * NULL. */
uint32_t exclusive_lease_ms(const Ecs__CreateServiceRequest *spec);

/* Refuse settings and tags that contradict cais:exclusive, cais:members or cais:volumes. */
int exclusive_check(struct apply *a, const Ecs__CreateServiceRequest *spec);

/* The same for a service whose tags were changed. It may become exclusive only while it has no
 * tasks, because those would have no lease. */
int exclusive_check_tagged(struct apply *a, const State__Service *service);

/* Get how many tasks may be placed for a service now: SIZE_MAX, unless it is exclusive. */
int exclusive_vacancies(struct apply *a, const State__Service *service, size_t *out);
