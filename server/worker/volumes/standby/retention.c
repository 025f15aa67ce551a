#include "server/worker/volumes/standby/retention.h"

static const struct period {
    uint64_t ms;
    uint64_t span_ms; /* For how long its last state is kept. */
} periods[] = {
    {RETENTION_MINUTE_MS, 10 * RETENTION_MINUTE_MS},
    {10 * RETENTION_MINUTE_MS, RETENTION_HOUR_MS},
    {RETENTION_HOUR_MS, RETENTION_DAY_MS},
    {RETENTION_DAY_MS, RETENTION_WEEK_MS},
};

/* Return whether a state that was the newest until `until_ms` was so at the start of a period that
 * is less than its span ago. */
static bool is_periodic(uint64_t ms, uint64_t until_ms, uint64_t now_ms)
{
    for (size_t i = 0; i < sizeof periods / sizeof *periods; i++) {
        uint64_t start_ms = until_ms / periods[i].ms * periods[i].ms;

        if (ms < start_ms && start_ms + periods[i].span_ms > now_ms)
            return true;
    }
    return false;
}

void retention_judge(struct retained_state *states, size_t count, uint64_t unordered_ms,
                     uint64_t now_ms)
{
    bool has_expired = unordered_ms && now_ms >= unordered_ms + RETENTION_WEEK_MS;
    uint64_t end_ms = unordered_ms ? unordered_ms : now_ms; /* Without an order, none ages. */
    uint64_t until_ms = end_ms;

    for (size_t i = count; i-- > 0;) {
        struct retained_state *state = &states[i];
        bool is_newest = i == count - 1;

        if (has_expired)
            state->reason = RETAIN_NOT;
        else if (is_newest && unordered_ms)
            state->reason = RETAIN_KEPT;
        else if (is_periodic(state->ms, until_ms, end_ms))
            state->reason = RETAIN_PERIODIC;
        else
            state->reason = is_newest || state->is_shared ? RETAIN_FOR_ROUNDS : RETAIN_NOT;
        if (state->kept_ms && now_ms < state->kept_ms + RETENTION_WEEK_MS)
            state->reason = RETAIN_KEPT;
        if (!state->kept_ms) /* A kept state may be of one volume, and displaces none. */
            until_ms = state->ms;
    }
}
