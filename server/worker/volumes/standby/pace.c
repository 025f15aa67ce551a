#include "server/worker/volumes/standby/pace.h"

#include <sys/param.h>

#include "proto/limits/volumes.h"

enum {
    /* The target may get its order a moment later, or drop a connection when another one ends. */
    QUIET_RETRIES = 3,
    QUIET_RETRY_MS = 300,
    EARLY_MS = 60000,
    FULL_PAUSE_FACTOR = 10,
    MAX_PAUSE_MS = 600000,
    BACKFILL_MS = 3600000,
    BACKFILL_RETRY_MS = 60000,
};

void pace_init(struct pace *pace, uint64_t now_ms)
{
    *pace = (struct pace){now_ms, now_ms, now_ms, .is_wanted = true};
}

uint64_t pace_due_ms(const struct pace *pace)
{
    return pace->is_wanted && !pace->is_running ? pace->earliest_ms : UINT64_MAX;
}

void pace_start(struct pace *pace, uint64_t now_ms)
{
    pace->started_ms = now_ms;
    pace->is_wanted = false;
    pace->is_running = true;
}

static bool is_premature(const struct pace *pace, const Volume__StandbyNews *news, uint64_t now_ms)
{
    return news->is_early && now_ms < pace->since_ms + EARLY_MS;
}

/* A round that fails after sending a lot is not repeated all the time. */
bool pace_end(struct pace *pace, const Volume__StandbyNews *news, uint64_t now_ms)
{
    uint64_t took_ms = now_ms - pace->started_ms;
    bool is_full = news->round->is_target_full, is_quiet;

    if (!pace->is_delivered)
        pace->backfill_ms = now_ms;
    pace->is_delivered = news->round->current_ms != 0;
    pace->is_running = false;
    pace->is_wanted |= news->wants_round;
    pace->failure_count = news->wants_round ? pace->failure_count + 1 : 0;
    is_quiet = news->wants_round && !news->is_early && !is_full &&
               pace->failure_count <= QUIET_RETRIES && took_ms < LIMIT_STANDBY_ROUND_MS;
    if (!news->wants_round)
        pace->earliest_ms = now_ms;
    else if (is_quiet)
        pace->earliest_ms = now_ms + (uint64_t)QUIET_RETRY_MS * pace->failure_count;
    else if (is_full || pace->failure_count > QUIET_RETRIES)
        pace->earliest_ms = now_ms + MIN(took_ms * (is_full ? FULL_PAUSE_FACTOR : 1), MAX_PAUSE_MS);
    if (news->wants_round && !is_quiet)
        pace->earliest_ms = MAX(pace->earliest_ms, pace->started_ms + LIMIT_STANDBY_ROUND_MS);
    return !is_quiet && !is_premature(pace, news, now_ms);
}

/* A round that overlaps the check knows better. */
bool pace_accepts_check(const struct pace *pace, const Volume__StandbyNews *news,
                        uint64_t started_ms)
{
    return !pace->is_running && pace->started_ms < started_ms &&
           !is_premature(pace, news, started_ms);
}

bool pace_wants_backfill(const struct pace *pace, uint64_t now_ms)
{
    return pace->is_delivered && now_ms >= pace->backfill_ms;
}

void pace_start_backfill(struct pace *pace, uint64_t now_ms)
{
    pace->backfill_ms = now_ms + BACKFILL_MS;
}

/* A state that does not fit is not sent all the time. */
void pace_fail_backfill(struct pace *pace, uint64_t started_ms, uint64_t now_ms)
{
    pace->backfill_ms = now_ms + MAX(BACKFILL_RETRY_MS, (now_ms - started_ms) * FULL_PAUSE_FACTOR);
}
