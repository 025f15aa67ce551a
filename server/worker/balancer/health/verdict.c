#include "server/worker/balancer/health/verdict.h"

enum {
    NEW_FIRST_MS = 20, /* Initial delay between a new target's checks, which then grows. */
    NEW_MAX_MS = 1000,
};

static bool change(struct verdict *verdict, State__HealthState health, enum check_result result)
{
    *verdict = (struct verdict){.health = health, .last = result};
    return true;
}

static bool is_unknown(const struct verdict *verdict)
{
    return verdict->health == STATE__HEALTH_STATE__HEALTH_UNKNOWN;
}

static bool record_failure(struct verdict *verdict, const struct verdict_rules *rules,
                           uint64_t now_ms, enum check_result result)
{
    if (verdict->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY) {
        verdict->streak = 0;
        verdict->last = result;
        return false;
    }
    if (is_unknown(verdict) && now_ms < verdict->counts_from_ms)
        return false;
    verdict->counts_from_ms = now_ms + rules->interval_ms;
    if (++verdict->streak < rules->unhealthy_count)
        return false;
    return change(verdict, STATE__HEALTH_STATE__HEALTH_UNHEALTHY, result);
}

static bool record_success(struct verdict *verdict, const struct verdict_rules *rules)
{
    if (verdict->health == STATE__HEALTH_STATE__HEALTH_HEALTHY) {
        verdict->streak = 0;
        return false;
    }
    if (!is_unknown(verdict) && ++verdict->streak < rules->healthy_count)
        return false;
    return change(verdict, STATE__HEALTH_STATE__HEALTH_HEALTHY, CHECK_GOOD);
}

bool verdict_record(struct verdict *verdict, const struct verdict_rules *rules, uint64_t now_ms,
                    enum check_result result)
{
    if (result == CHECK_NOT_RUN)
        return false;
    return result == CHECK_GOOD ? record_success(verdict, rules)
                                : record_failure(verdict, rules, now_ms, result);
}

uint64_t verdict_pause_ms(struct verdict *verdict, const struct verdict_rules *rules)
{
    uint64_t pause_ms = verdict->pause_ms ? verdict->pause_ms : NEW_FIRST_MS;

    if (!is_unknown(verdict))
        return rules->interval_ms;
    verdict->pause_ms = pause_ms * 3 / 2 < NEW_MAX_MS ? pause_ms * 3 / 2 : NEW_MAX_MS;
    return pause_ms;
}

const char *check_reason(enum check_result result)
{
    switch (result) {
    case CHECK_GOOD:
    case CHECK_NOT_RUN:
        return "";
    case CHECK_MISMATCH:
        return "Target.ResponseCodeMismatch";
    case CHECK_TIMEOUT:
        return "Target.Timeout";
    case CHECK_FAILED:
        return "Target.FailedHealthChecks";
    }
    return "";
}
