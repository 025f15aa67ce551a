#include "server/worker/supervisor/checks/health.h"

enum {
    EARLY_FIRST_MS = 100,
    EARLY_MAX_MS = 5000, /* Docker's start interval. */
};

static uint64_t next_docker_ms(const struct health *health, uint64_t now_ms)
{
    const bool is_starting = !health->has_passed && now_ms < health->failures_count_from_ms;

    return now_ms + (is_starting ? health->check->start_interval_ms : health->check->interval_ms);
}

void health_begin(struct health *health, const Supervise__HealthCheck *check, uint64_t now_ms)
{
    *health = (struct health){.check = check};
    if (!check)
        return;
    health->state = STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    if (check->start_interval_ms) {
        health->failures_count_from_ms = now_ms + check->start_period_ms;
        health->due_ms = next_docker_ms(health, now_ms);
        return;
    }
    health->early_ms = EARLY_FIRST_MS;
    health->due_ms = now_ms + EARLY_FIRST_MS;
    health->failures_count_from_ms =
        now_ms +
        (check->start_period_ms > check->interval_ms ? check->start_period_ms : check->interval_ms);
}

void health_end(struct health *health)
{
    health->due_ms = HEALTH_NEVER;
    health->checking = false;
}

enum health_action health_tick(struct health *health, uint64_t now_ms)
{
    if (health->due_ms == HEALTH_NEVER || health->due_ms > now_ms)
        return HEALTH_WAIT;
    if (health->checking) {
        health->due_ms = HEALTH_NEVER;
        return HEALTH_KILL;
    }
    health->checking = true;
    health->started_ms = now_ms;
    health->due_ms = now_ms + health->check->timeout_ms;
    return HEALTH_CHECK;
}

static bool is_early(const struct health *health)
{
    return health->state == STATE__HEALTH_STATE__HEALTH_UNKNOWN &&
           health->started_ms < health->failures_count_from_ms;
}

static uint64_t next_ms(struct health *health, uint64_t now_ms)
{
    uint64_t early_ms = now_ms + health->early_ms;

    if (health->check->start_interval_ms)
        return next_docker_ms(health, now_ms);
    if (!is_early(health))
        return now_ms + health->check->interval_ms;
    health->early_ms = health->early_ms < EARLY_MAX_MS / 2 ? 2 * health->early_ms : EARLY_MAX_MS;
    if (early_ms >
        health->failures_count_from_ms) /* The first check that counts must not be late. */
        return health->failures_count_from_ms > now_ms ? health->failures_count_from_ms : now_ms;
    return early_ms;
}

bool health_checked(struct health *health, bool success, uint64_t now_ms)
{
    State__HealthState before = health->state;

    if (!health->checking) /* The check was killed because the container is stopping. */
        return false;
    health->checking = false;
    if (success) {
        health->failures = 0;
        health->has_passed = true;
        health->state = STATE__HEALTH_STATE__HEALTH_HEALTHY;
    } else if (!is_early(health) && ++health->failures >= health->check->retries) {
        health->state = STATE__HEALTH_STATE__HEALTH_UNHEALTHY;
    }
    health->due_ms = next_ms(health, now_ms);
    return health->state != before;
}

State__HealthState health_worse(State__HealthState a, State__HealthState b)
{
    static const int badness[] = {
        [STATE__HEALTH_STATE__HEALTH_NONE] = 0,
        [STATE__HEALTH_STATE__HEALTH_HEALTHY] = 1,
        [STATE__HEALTH_STATE__HEALTH_UNKNOWN] = 2,
        [STATE__HEALTH_STATE__HEALTH_UNHEALTHY] = 3,
    };

    return badness[a] > badness[b] ? a : b;
}
