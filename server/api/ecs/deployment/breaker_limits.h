/*
 * A service's deployment circuit breaker settings: when a rollout counts as failed, and what
 * happens then.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/state.pb-c.h"

/* Return whether this deployment's task failures count. They do only in the rollout in progress,
 * and not in a rollback. */
bool breaker_watches(const State__Service *service, const State__Deployment *deployment);

/* Return the number of failures that fail a rollout, given the service's desired count. */
uint32_t breaker_threshold(const State__Service *service);

bool breaker_rolls_back(const State__Service *service);

/* Return whether a healthy task resets the failure count. */
bool breaker_resets(const State__Service *service);

/* Return whether a healthy task would change any of the deployment's stored failure state. */
bool deployment_needs_healthy_task(const State__Service *service,
                                   const State__Deployment *deployment);

enum {
    BACK_OFF_FIRST_MS = 1000,
    BACK_OFF_MAX_MS = 15 * 60 * 1000,
};

/* Return how long starts are delayed after this many consecutive failures. */
uint64_t breaker_back_off_ms(uint32_t failures);
