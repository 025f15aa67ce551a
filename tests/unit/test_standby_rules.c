/* Which states are retained, which are given up for space, and when rounds run. */
#include <string.h>

#include "proto/limits/volumes.h"
#include "server/worker/volumes/standby/budget.h"
#include "server/worker/volumes/standby/pace.h"
#include "tests/unit/cases.h"

/* A time as day, hour and minute. */
#define AT(d, h, m) ((d)*RETENTION_DAY_MS + (h)*RETENTION_HOUR_MS + (m)*UINT64_C(60000))
#define SECONDS(s)  ((s)*UINT64_C(1000))

static const struct {
    const char *why;
    struct retained_state states[5];
    uint64_t unordered_ms, now_ms;
    const char *reasons; /* By enum retention_reason: -, r, p or k. */
} histories[] = {
    {"the peer's and the newest of this minute",
     {{.ms = AT(9, 5, 1)},
      {.ms = AT(9, 5, 1) + SECONDS(5)},
      {.ms = AT(9, 5, 1) + SECONDS(10), 0, true},
      {.ms = AT(9, 5, 1) + SECONDS(15)}},
     0,
     AT(9, 5, 1) + SECONDS(20),
     "--rr"},
    {"the last of each minute, for ten minutes",
     {{.ms = AT(9, 4, 50)},
      {.ms = AT(9, 5, 1)},
      {.ms = AT(9, 5, 2)},
      {.ms = AT(9, 5, 2) + SECONDS(5)},
      {.ms = AT(9, 5, 3)}},
     0,
     AT(9, 5, 12),
     "p--pp"},
    {"the last of each ten minutes, for an hour",
     {{.ms = AT(9, 3, 50)},
      {.ms = AT(9, 4, 9)},
      {.ms = AT(9, 4, 11)},
      {.ms = AT(9, 4, 19)},
      {.ms = AT(9, 4, 21)}},
     0,
     AT(9, 5, 12),
     "p--pp"},
    {"the last of each hour",
     {{.ms = AT(9, 3, 10)},
      {.ms = AT(9, 3, 59)},
      {.ms = AT(9, 4, 0)},
      {.ms = AT(9, 4, 1)},
      {.ms = AT(9, 5, 3)}},
     0,
     AT(9, 5, 3),
     "-p-pr"},
    {"an idle volume's newest", {{.ms = AT(1, 5, 1)}}, 0, AT(30, 5, 3), "p"},
    {"an old state that was the newest until just now",
     {{.ms = AT(1, 5, 1)}, {.ms = AT(30, 5, 3)}},
     0,
     AT(30, 5, 3),
     "pr"},
    {"hours end after a day",
     {{.ms = AT(8, 4, 30)}, {.ms = AT(8, 5, 30)}, {.ms = AT(8, 6, 30)}},
     0,
     AT(9, 5, 3),
     "-pp"},
    {"days end after a week",
     {{.ms = AT(1, 23, 0)}, {.ms = AT(2, 9, 0)}, {.ms = AT(2, 23, 0)}, {.ms = AT(3, 9, 0)}},
     0,
     AT(9, 5, 3),
     "--pp"},
    {"a kept state displaces none",
     {{.ms = AT(7, 4, 10)}, {.ms = AT(7, 4, 20), AT(7, 4, 20)}, {.ms = AT(9, 5, 3)}},
     0,
     AT(9, 5, 3),
     "pkr"},
    {"the week counts from when it was set aside",
     {{.ms = AT(1, 4, 1), AT(2, 5, 0)}, {.ms = AT(1, 4, 2), AT(2, 6, 0)}, {.ms = AT(1, 4, 3)}},
     0,
     AT(9, 5, 3),
     "-kp"},
    {"a peer's clock is ahead", {{.ms = AT(9, 6, 1)}, {.ms = AT(9, 6, 2)}}, 0, AT(9, 5, 3), "pr"},
    {"without an order, nothing ages",
     {{.ms = AT(2, 4, 30)}, {.ms = AT(2, 5, 30)}},
     AT(2, 5, 40),
     AT(9, 5, 39),
     "pk"},
    {"until a week has passed",
     {{.ms = AT(2, 4, 30)}, {.ms = AT(2, 5, 30), 0, true}, {.ms = AT(3, 0, 0), AT(3, 0, 0)}},
     AT(2, 5, 40),
     AT(9, 5, 40),
     "--k"},
};

TEST(states_are_retained, .rows = ROWS(histories))
{
    struct retained_state states[5];
    size_t count = strlen(histories[_i].reasons);
    char reasons[6] = "";

    memcpy(states, histories[_i].states, sizeof states);
    retention_judge(states, count, histories[_i].unordered_ms, histories[_i].now_ms);
    for (size_t i = 0; i < count; i++)
        reasons[i] = "-rpk"[states[i].reason];
    ck_assert_msg(strcmp(reasons, histories[_i].reasons) == 0, "%s: %s", histories[_i].why,
                  reasons);
}

TEST(a_busy_volume_keeps_its_last_minutes_hours_and_days)
{
    struct retained_state states[LIMIT_HISTORY_STATES];
    size_t count = 0;

    for (uint64_t now_ms = AT(1, 0, 7); now_ms < AT(20, 12, 30); now_ms += SECONDS(50)) {
        size_t judged = count + 1;

        ck_assert_uint_lt(count, LIMIT_HISTORY_STATES);
        states[count] = (struct retained_state){.ms = now_ms};
        retention_judge(states, judged, 0, now_ms);
        count = 0;
        for (size_t i = 0; i < judged; i++)
            if (states[i].reason != RETAIN_NOT)
                states[count++] = states[i];
    }
    ck_assert_uint_eq(count, 6 + 23 + 5 + 10 + 1); /* Each period shares one with the next. */
    ck_assert_uint_ge(states[0].ms, AT(13, 23, 59));
    ck_assert_uint_lt(states[0].ms, AT(14, 0, 0));
}

static const struct {
    struct retained_state state;
    bool is_newest;
    enum budget_role role;
    uint64_t needed_bytes; /* It goes if less is free, with a headroom of 100. */
} budgets[] = {
    {{.reason = RETAIN_PERIODIC}, false, BUDGET_TARGET, 200},
    {{.reason = RETAIN_KEPT}, false, BUDGET_SOURCE, 100},
    {{.reason = RETAIN_KEPT}, true, BUDGET_UNORDERED, 100},
    {{.reason = RETAIN_PERIODIC}, true, BUDGET_SOURCE, 50},
    {{.reason = RETAIN_FOR_ROUNDS, .is_shared = true}, false, BUDGET_SOURCE, 50},
    {{.reason = RETAIN_PERIODIC}, true, BUDGET_TARGET, 0},
    {{.reason = RETAIN_FOR_ROUNDS, .is_shared = true}, false, BUDGET_TARGET, 0},
};

TEST(states_are_given_up_by_their_worth, .rows = ROWS(budgets))
{
    enum budget_class class =
        budget_classify(&budgets[_i].state, budgets[_i].is_newest, budgets[_i].role);

    ck_assert(!budget_is_exceeded(class, budgets[_i].needed_bytes, 100));
    if (budgets[_i].needed_bytes > 0)
        ck_assert(budget_is_exceeded(class, budgets[_i].needed_bytes - 1, 100));
}

/* Run the round that is due. Returns whether it is reported. */
static bool run_round(struct pace *pace, uint64_t took_ms, Volume__StandbyNews news, bool is_full)
{
    uint64_t now_ms = pace_due_ms(pace);

    ck_assert_uint_ne(now_ms, UINT64_MAX);
    news.round = &(Volume__RoundResult){.is_target_full = is_full};
    pace_start(pace, now_ms);
    ck_assert_uint_eq(pace_due_ms(pace), UINT64_MAX);
    return pace_end(pace, &news, now_ms + took_ms);
}

static const Volume__StandbyNews succeeded, failed = {.wants_round = true};

TEST(a_failure_is_reported_after_quick_retries)
{
    struct pace pace;
    int quiet_count = 0;

    pace_init(&pace, 1000);
    ck_assert_uint_eq(pace_due_ms(&pace), 1000);
    while (!run_round(&pace, 10, failed, false))
        ck_assert_int_le(++quiet_count, 3);
    ck_assert_int_eq(quiet_count, 3);
    ck_assert_uint_eq(pace_due_ms(&pace), pace.started_ms + LIMIT_STANDBY_ROUND_MS);
    ck_assert(run_round(&pace, 10, succeeded, false));
    ck_assert_uint_eq(pace_due_ms(&pace), UINT64_MAX);
}

TEST(a_full_target_is_reported_at_once_and_not_filled_all_the_time)
{
    struct pace pace;

    pace_init(&pace, 0);
    ck_assert(run_round(&pace, 4000, failed, true));
    ck_assert_uint_eq(pace_due_ms(&pace), 44000);
}

TEST(a_missing_port_or_directory_is_reported_after_a_minute)
{
    struct pace pace;

    pace_init(&pace, 0);
    while (!run_round(&pace, 10, (Volume__StandbyNews){.wants_round = true, .is_early = true}, 0))
        ck_assert_uint_lt(pace.started_ms, 60000);
    ck_assert_uint_ge(pace.started_ms, 60000);
}

TEST(a_check_does_not_overrule_a_later_round)
{
    struct pace pace;

    pace_init(&pace, 1000);
    run_round(&pace, 10, succeeded, false);
    ck_assert(!pace_accepts_check(&pace, &succeeded, 999));
    ck_assert(pace_accepts_check(&pace, &succeeded, 2000));
}

TEST(earlier_states_are_sent_when_rounds_arrive_again_and_after_a_pause_if_that_fails)
{
    const Volume__StandbyNews delivered = {.round = &(Volume__RoundResult){.current_ms = 1}};
    struct pace pace;

    pace_init(&pace, 0);
    for (int i = 0; i < 2; i++) {
        pace.is_wanted = true;
        run_round(&pace, 10, failed, false);
        ck_assert(!pace_wants_backfill(&pace, AT(1, 0, 0)));
        pace_end(&pace, &delivered, 5000);
        ck_assert(pace_wants_backfill(&pace, 5000));
        pace_start_backfill(&pace, 5000);
        pace_end(&pace, &delivered, 6000);
        ck_assert(!pace_wants_backfill(&pace, AT(0, 0, 59)));
    }
    pace_fail_backfill(&pace, 0, AT(0, 0, 1));
    ck_assert(!pace_wants_backfill(&pace, AT(0, 0, 10)));
    ck_assert(pace_wants_backfill(&pace, AT(0, 0, 11)));
}
