/*
 * Availability Zone rebalancing: decides which services take part in it.
 *
 * As in ECS, every service that can does, unless it specifies DISABLED.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"

/* Return why the service cannot be rebalanced, or NULL if it can. The static string completes the
 * sentence "Availability Zone rebalancing does not support ". */
const char *balance_unsupported_reason(const Ecs__CreateServiceRequest *spec);

bool balance_is_enabled(const Ecs__CreateServiceRequest *spec);
