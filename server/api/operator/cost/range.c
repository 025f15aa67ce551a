#include "server/api/operator/cost/range.h"

#include <stdbool.h>
#include <string.h>

enum cost_period cost_period_named(const char *name)
{
    static const char *const names[] = {
        [COST_HOUR] = "hour", [COST_DAY] = "day", [COST_MONTH] = "month"};

    for (enum cost_period period = COST_HOUR; name && period <= COST_MONTH; period++)
        if (strcmp(names[period], name) == 0)
            return period;
    return COST_WHOLE;
}

static uint32_t days_of(unsigned year, unsigned month_index)
{
    static const uint8_t days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);

    return days[month_index] + (month_index == 1 && is_leap ? 1u : 0);
}

struct month {
    uint64_t begin_s, end_s;
};

static struct month month_of(uint64_t at_s)
{
    struct month month = {0};

    for (unsigned i = 0; month.end_s <= at_s; i++) {
        month.begin_s = month.end_s;
        month.end_s += (uint64_t)days_of(1970 + i / 12, i % 12) * COST_DAY_S;
    }
    return month;
}

static uint64_t round_up(uint64_t at_s, uint32_t step_s)
{
    return (at_s + step_s - 1) / step_s * step_s;
}

static uint64_t days_before(uint64_t now_s, uint64_t days)
{
    uint64_t today = now_s / COST_DAY_S;

    return today > days ? (today - days) * COST_DAY_S : 0;
}

const char *cost_range_of(const Operator__GetCostRequest *request, uint64_t now_ms,
                          struct cost_range *out)
{
    enum cost_period period = cost_period_named(request->period);
    uint64_t now_s = now_ms / 1000, oldest_s = days_before(now_s, COST_KEPT_DAYS), since_s, until_s;
    bool is_open = !request->has_until || (uint64_t)request->until > now_ms, is_old;
    uint32_t step_s;

    if (now_s > UINT32_MAX - 2 * COST_DAY_S)
        return "the manager's clock is far in the future";
    until_s = is_open ? now_s + 1 : round_up((uint64_t)request->until, 1000) / 1000;
    if (until_s <= oldest_s)
        return "until is too early: costs are kept for 800 days";
    since_s = request->has_since ? (uint64_t)request->since / 1000 : month_of(until_s - 1).begin_s;
    if (since_s >= until_s)
        return "since is in the future";
    since_s = since_s < oldest_s ? oldest_s : since_s;
    is_old = since_s < days_before(now_s, COST_HOURS_KEPT_DAYS);
    if (is_old && period == COST_HOUR)
        return "hourly costs are kept for 62 days: use days or months, or a later time";

    since_s -= since_s % COST_HOUR_S;
    until_s = round_up(until_s, COST_HOUR_S);
    step_s = COST_HOUR_S;
    if (is_old || period == COST_DAY || period == COST_MONTH ||
        (period == COST_WHOLE && since_s % COST_DAY_S == 0 &&
         (is_open || until_s % COST_DAY_S == 0)))
        step_s = COST_DAY_S;
    *out = (struct cost_range){.since_s = (uint32_t)(since_s - since_s % step_s),
                               .until_s = (uint32_t)round_up(until_s, step_s),
                               .step_s = step_s,
                               .period = period};
    return NULL;
}

uint32_t cost_period_end(const struct cost_range *range, uint32_t begin_s)
{
    uint64_t end_s = range->period == COST_WHOLE   ? range->until_s
                     : range->period == COST_MONTH ? month_of(begin_s).end_s
                                                   : begin_s + range->step_s;

    return end_s < range->until_s ? (uint32_t)end_s : range->until_s;
}
