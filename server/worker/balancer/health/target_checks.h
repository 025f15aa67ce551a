/*
 * Runs the health checks of one target, one after another, for as long as the target exists.
 */
#pragma once

#include <uv.h>

#include "proto/balancer.pb-c.h"
#include "server/base/scope.h"
#include "server/worker/balancer/health/verdict.h"

struct target_checks;

struct target_checks_config {
    const Balancer__TargetGroup *group; /* The health check settings; the needed ones are copied. */
    const char *address;
    uint32_t port;
    const char *dir, *source;       /* As in probe_config. */
    State__HealthState health;      /* The health known so far, or UNKNOWN. */
    void (*changed)(void *context); /* Called when the target's health has changed. */
    void *context;
};

/* Start checking at once. Free the result with target_checks_close(). */
struct target_checks *target_checks_new(uv_loop_t *loop, const struct target_checks_config *config);

/* Apply the group's settings, which may have changed. */
void target_checks_use(struct target_checks *checks, const Balancer__TargetGroup *group);

State__HealthState target_health(const struct target_checks *checks);

/* Return ELBv2's reason code, or the user-facing description, for a target that is not healthy;
 * otherwise "". The strings are valid until the next check. */
const char *target_reason(const struct target_checks *checks);
const char *target_health_description(const struct target_checks *checks);

/* Close `checks`, which may be NULL. It is freed in a later iteration of the loop. */
void target_checks_close(struct target_checks *checks);
