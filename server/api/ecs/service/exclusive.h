/*
 * The rules of apply for services with the tag cais:exclusive (docs/dev/leases.md).
 */
#pragma once

#include "server/api/ecs/apply_shared.h"

/* Return the lease that a new task of this service gets, or 0 if it is not exclusive. `spec` may be
 * NULL. */
uint32_t exclusive_lease_ms(const Ecs__CreateServiceRequest *spec);

/* Get how many tasks may be placed for a service now: SIZE_MAX, unless it is exclusive. */
int exclusive_vacancies(struct apply *a, const State__Service *service, size_t *out);
