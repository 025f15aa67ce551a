/*
 * Renders GetPrices, and GetCost from the reports of all managers. Their usage stores are copies of
 * each other, some with gaps, so nothing is summed: each period comes from the manager that
 * recorded the most of it.
 */
#include "proto/codec/message.h"
#include "proto/limits/consensus.h"
#include "server/api/operator/cost/api.h"
#include "server/api/operator/cost/prices.h"
#include "server/api/operator/cost/range.h"

/* The usage store is written every minute. Anything missing for longer than this is a gap. */
enum { LATE_MS = 3 * 60 * 1000 };

struct reports {
    const Operator__GetCostResponse *items[LIMIT_MANAGERS];
    size_t count;
};

/* Return a positive value if `a` is more trustworthy than `b`. */
static int compare_findings(const Operator__CostFinding *a, const Operator__CostFinding *b)
{
    if (a->prices_version != b->prices_version)
        return a->prices_version > b->prices_version ? 1 : -1;
    return b->is_behind - a->is_behind;
}

/* Select the reports that use the newest prices and, among those, the ones from managers that have
 * caught up, if there are any. */
static int choose_reports(struct render *render, struct reports *out)
{
    Operator__GetCostResponse *response = render->response;
    const Operator__CostFinding *best = NULL;

    for (size_t i = 0; i < render->part_count; i++) {
        const Operator__CostFinding *finding = (const void *)render->parts[i].response;
        int order = !finding ? -1 : !best ? 1 : compare_findings(finding, best);

        if (!finding)
            ADD(response, silent_managers, mem_string(render->parts[i].manager));
        if (order > 0) {
            best = finding;
            out->count = 0;
        }
        if (order >= 0)
            out->items[out->count++] = finding->report;
    }
    if (!best && render->part_count > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVER,
                             "no manager that keeps metrics responded in time");
    for (size_t i = 0; i < out->count; i++)
        if (!out->items[i])
            return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                 "one period has too many rows for a response (%d at most): group "
                                 "by fewer dimensions, or select one cluster",
                                 COST_ROWS_MAX);
    return 0;
}

static void merge_recorded_range(const struct reports *reports, Operator__GetCostResponse *response)
{
    for (size_t i = 0; i < reports->count; i++) {
        const Operator__GetCostResponse *report = reports->items[i];

        if (!report->has_recorded_since)
            continue;
        if (!response->has_recorded_since || report->recorded_since < response->recorded_since)
            SET(response, recorded_since, report->recorded_since);
        if (report->recorded_until > response->recorded_until)
            SET(response, recorded_until, report->recorded_until);
    }
}

/* Time before the first record is not a gap, because the cluster may not have existed yet. */
static int64_t missing_seconds(const struct render *render, const Operator__CostPeriod *period)
{
    const Operator__GetCostResponse *response = render->response;
    int64_t from_ms = response->recorded_since, to_ms = (int64_t)render->now_ms - LATE_MS;

    if (!response->has_recorded_since)
        return 0;
    to_ms = response->recorded_until > to_ms ? response->recorded_until : to_ms;
    to_ms = period->until < to_ms ? period->until : to_ms;
    from_ms = period->since > from_ms ? period->since : from_ms;
    return to_ms / 1000 - from_ms / 1000 > period->recorded_seconds
               ? to_ms / 1000 - from_ms / 1000 - period->recorded_seconds
               : 0;
}

/* Add the period at `index`, which every report has, from the most complete report. */
static void add_period(struct render *render, const struct reports *reports, size_t index)
{
    Operator__GetCostResponse *response = render->response;
    const Operator__GetCostResponse *best = reports->items[0];
    Operator__CostPeriod *period;

    for (size_t i = 1; i < reports->count; i++)
        if (reports->items[i]->periods[index]->recorded_seconds >
            best->periods[index]->recorded_seconds)
            best = reports->items[i];
    period = (Operator__CostPeriod *)message_copy(&best->periods[index]->base);
    SET(period, missing_seconds, missing_seconds(render, period));
    ADD(response, periods, period);
    for (size_t i = 0; i < best->n_rows; i++)
        if (best->rows[i]->since == period->since)
            ADD(response, rows, (Operator__CostRow *)message_copy(&best->rows[i]->base));
}

static double recorded_seconds(const Operator__GetCostResponse *report, size_t period_count)
{
    double seconds = 0;

    for (size_t i = 0; i < period_count; i++)
        seconds += (double)report->periods[i]->recorded_seconds;
    return seconds;
}

static void merge(struct render *render, const struct reports *reports)
{
    Operator__GetCostResponse *response = render->response;
    const Operator__GetCostResponse *shortest = reports->items[0], *fullest = reports->items[0];

    for (size_t i = 1; i < reports->count; i++)
        if (reports->items[i]->n_periods < shortest->n_periods)
            shortest = reports->items[i];
    for (size_t i = 1; i < reports->count; i++)
        if (recorded_seconds(reports->items[i], shortest->n_periods) >
            recorded_seconds(fullest, shortest->n_periods))
            fullest = reports->items[i];
    merge_recorded_range(reports, response);
    for (size_t i = 0; i < shortest->n_periods; i++)
        add_period(render, reports, i);
    for (size_t i = 0; i < fullest->n_advice; i++)
        ADD(response, advice, (Operator__CostAdvice *)message_copy(&fullest->advice[i]->base));
    response->currency = mem_string(fullest->currency);
    SET_TIME(response, next_since, shortest->next_since);
    SET(response, since, shortest->since);
    SET(response, until, shortest->until);
}

int render_get_cost(struct render *render)
{
    struct reports reports = {0};
    struct cost_range range;
    const char *error = cost_range_of(render->request, render->now_ms, &range);
    int r;

    if (error)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", error);
    r = choose_reports(render, &reports);
    if (r == 0 && reports.count > 0)
        merge(render, &reports);
    return r;
}

int render_get_prices(struct render *render)
{
    Operator__GetPricesResponse *response = render->response;
    scope(prices_free) Operator__GetPricesResponse *prices = NULL;
    int r = table_prices(render->txn, &prices);

    if (r < 0)
        return err_up(r);
    response->currency = steal(prices->currency);
    MOVE_LIST(response, prices, prices, prices);
    SET(response, version, prices->version);
    SET_TIME(response, changed_at, prices->changed_at);
    return 0;
}
