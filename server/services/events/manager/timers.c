#include "server/services/events/manager/timers.h"

#include <errno.h>

#include "proto/codec/message.h"
#include "server/cron/schedule.h"
#include "server/cron/time_zone_file.h"
#include "server/services/events/api/json/envelope.h"
#include "server/system/log.h"

enum {
    SECOND_MS = 1000,
    MINUTE_MS = 60 * SECOND_MS,
    BATCH_RUNS = 128,
    UNKNOWN_RETRY_MS = 10 * MINUTE_MS, /* Another leader, or a newer tzdata, may know the zone. */
    WINDOW_MARGIN_MS = 10 * SECOND_MS, /* A window ends this long before the next scheduled time. */
};

/* The timing of a rule or schedule. */
struct calendar {
    const char *expression, *zone_name;
    const State__Timing *timing;
    int64_t start_s, end_s; /* 0 if not set. */
    uint64_t window_ms;
    bool waits_first; /* A rate's first run is after one period, not immediately. */

    struct schedule schedule;
    const struct time_zone *zone;
};

static int64_t later(int64_t one, int64_t other)
{
    return one > other ? one : other;
}

static int64_t seconds(uint64_t ms)
{
    return (int64_t)(ms / SECOND_MS);
}

/* Return the time that a rate counts from. */
static int64_t begin_s(const struct calendar *calendar)
{
    if (calendar->start_s)
        return calendar->start_s;
    return seconds(calendar->timing->since_ms) +
           (calendar->waits_first ? calendar->schedule.rate_s : 0);
}

/* Return the first scheduled time after `after_s`, or SCHEDULE_NEVER. */
static int64_t next_s(const struct calendar *calendar, int64_t after_s)
{
    int64_t at_s =
        calendar->schedule.kind == SCHEDULE_AT
            ? SCHEDULE_NEVER
            : schedule_next(&calendar->schedule, calendar->zone, begin_s(calendar), after_s);

    return calendar->end_s && at_s > calendar->end_s ? SCHEDULE_NEVER : at_s;
}

/* at() ignores start and end, and runs even if its time has passed, but only once. */
static int64_t first_s(const struct calendar *calendar)
{
    int64_t last_s = seconds(calendar->timing->last_ms), at_s;
    int64_t after_s =
        seconds(calendar->timing->since_ms) - (calendar->schedule.kind == SCHEDULE_RATE);

    if (calendar->schedule.kind != SCHEDULE_AT)
        return next_s(calendar, later(later(after_s, last_s), calendar->start_s - 1));
    at_s = later(time_zone_instant(calendar->zone, calendar->schedule.at_s), 1);
    return at_s == last_s ? SCHEDULE_NEVER : at_s;
}

/* Return the latest scheduled time from `at_s` up to now. */
static int64_t latest_s(const struct calendar *calendar, int64_t at_s, int64_t now_s)
{
    int64_t until_s = calendar->end_s && calendar->end_s < now_s ? calendar->end_s : now_s;

    if (next_s(calendar, at_s) > until_s)
        return at_s;
    return schedule_last(&calendar->schedule, calendar->zone, begin_s(calendar), at_s, until_s);
}

/* Schedule the next run for this time. */
static void plan(const struct calendar *calendar, int64_t at_s, struct rng *rng,
                 Command__TimerRun *run)
{
    uint64_t window_ms = calendar->window_ms;
    int64_t then_s;

    run->next_at_ms = run->next_due_ms = at_s == SCHEDULE_NEVER ? 0 : (uint64_t)at_s * SECOND_MS;
    if (at_s == SCHEDULE_NEVER || window_ms == 0)
        return;
    then_s = next_s(calendar, at_s);
    if (then_s != SCHEDULE_NEVER &&
        window_ms + WINDOW_MARGIN_MS > (uint64_t)(then_s - at_s) * SECOND_MS)
        window_ms = (uint64_t)later((then_s - at_s) * SECOND_MS - WINDOW_MARGIN_MS, 1);
    run->next_due_ms += rng_below(rng, window_ms);
}

/* ---- the timers that are due */

struct timer_scan {
    struct txn *txn;
    const State__Settings *settings;
    uint64_t wall_ms;
    struct rng *rng;
    struct timers_due due;
    char *zone_name; /* Cached, because most timers have the same zone as the previous one. */
    struct time_zone *zone;
};

static bool parse_calendar(struct timer_scan *timer_scan, struct calendar *calendar)
{
    const char *name = text_or(calendar->zone_name, "UTC"), *error;

    if (!text_same(timer_scan->zone_name, name)) {
        time_zone_free(timer_scan->zone);
        timer_scan->zone = time_zone_open(name);
        free(timer_scan->zone_name);
        timer_scan->zone_name = mem_string(name);
    }
    calendar->zone = timer_scan->zone;
    return timer_scan->zone &&
           schedule_parse(text_or(calendar->expression, ""), &calendar->schedule, &error);
}

static void decide(struct timer_scan *timer_scan, struct calendar *calendar, const char *arn,
                   Command__TimerRun *run)
{
    int64_t at_s = seconds(calendar->timing->at_ms), now_s = seconds(timer_scan->wall_ms);

    if (!parse_calendar(timer_scan, calendar)) {
        log_warning("schedule.unknown action=\"%s\" schedule=\"%s\" time_zone=\"%s\"", arn,
                    text_or(calendar->expression, ""), timer_scan->zone_name);
        run->next_at_ms = calendar->timing->at_ms;
        run->next_due_ms = timer_scan->wall_ms + UNKNOWN_RETRY_MS;
        return;
    }
    if (at_s == 0) {
        at_s = first_s(calendar);
        plan(calendar, at_s, timer_scan->rng, run);
        if (at_s == SCHEDULE_NEVER || run->next_due_ms > timer_scan->wall_ms)
            return;
    }
    at_s = latest_s(calendar, at_s, now_s);
    run->at_ms = (uint64_t)at_s * SECOND_MS;
    run->event = envelope_scheduled(timer_scan->settings, arn, run->at_ms);
    plan(calendar, next_s(calendar, at_s), timer_scan->rng, run);
}

static int decide_rule(struct timer_scan *timer_scan, const State__Timer *timer,
                       Command__TimerRun *run)
{
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    scope(text_free) char *arn = event_rule_arn(timer_scan->settings, timer->name);
    int r = table_get(timer_scan->txn, &event_rule_table, key_text(timer->name), &rule);

    if (r != 0 || !rule->timing)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    decide(timer_scan,
           &(struct calendar){rule->spec->schedule_expression, NULL, rule->timing,
                              .waits_first = true},
           arn, run);
    return 0;
}

static int decide_schedule(struct timer_scan *timer_scan, const State__Timer *timer,
                           Command__TimerRun *run)
{
    scope(schedule_record_free) State__Schedule *schedule = NULL;
    scope(text_free) char *arn = schedule_arn(timer_scan->settings, timer->group, timer->name);
    const Scheduler__CreateScheduleRequest *spec;
    int r = table_get(timer_scan->txn, &schedule_table, schedule_key(timer->group, timer->name),
                      &schedule);

    if (r != 0 || !schedule->timing)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    spec = schedule->spec;
    decide(timer_scan,
           &(struct calendar){
               spec->schedule_expression, spec->schedule_expression_timezone, schedule->timing,
               .start_s = spec->start_date / SECOND_MS,
               .end_s = spec->has_end_date ? later(spec->end_date / SECOND_MS, 1) : 0,
               .window_ms =
                   (uint64_t)spec->flexible_time_window->maximum_window_in_minutes * MINUTE_MS},
           arn, run);
    return 0;
}

/* Add a run for each due timer of the scan, until the batch is full. */
static int add_due(struct timer_scan *timer_scan, struct scan *scan)
{
    struct timers_due *due = &timer_scan->due;
    State__Timer *timer;

    while (scan_next(scan, &timer)) {
        uint64_t due_ms = be64_get(scan->key.at);
        Command__TimerRun *run;

        if (scan->key.len != 2 * sizeof(uint64_t))
            return err_new(-EUCLEAN);
        if (due_ms > timer_scan->wall_ms) {
            due->next_ms = due_ms;
            break;
        }
        if (!due->runs)
            due->runs = (Command__RunTimers *)message_new(&command__run_timers__descriptor);
        if (due->runs->n_runs == BATCH_RUNS)
            break;
        run = (Command__TimerRun *)message_new(&command__timer_run__descriptor);
        run->seq = be64_get(scan->key.at + sizeof due_ms);
        run->due_ms = due_ms;
        ADD(due->runs, runs, run);
        scan->error = *timer->group ? decide_schedule(timer_scan, timer, run)
                                    : decide_rule(timer_scan, timer, run);
    }
    return err_up(scan->error);
}

/* Due timers go before new ones, of which there may be thousands. */
int timers_scan(struct txn *txn, const State__Settings *settings, uint64_t wall_ms, struct rng *rng,
                struct timers_due *out)
{
    struct timer_scan timer_scan = {txn, settings, wall_ms, rng, .due = {.next_ms = UINT64_MAX}};
    scope(scan_fini) struct scan planned = scan_all(txn, &event_timer_table);
    scope(scan_fini) struct scan added = scan_prefix(txn, &event_timer_table, key_number(0));
    int r;

    planned.key = key_numbers(0, UINT64_MAX); /* New timers have the due time 0. */
    r = add_due(&timer_scan, &planned);
    if (r == 0)
        r = add_due(&timer_scan, &added);
    time_zone_free(timer_scan.zone);
    free(timer_scan.zone_name);
    if (r < 0)
        command__run_timers__free_unpacked(timer_scan.due.runs, NULL);
    else
        *out = timer_scan.due;
    return err_up(r);
}
