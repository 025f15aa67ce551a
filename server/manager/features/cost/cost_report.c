#include "server/manager/features/cost/cost_report.h"

#include <math.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/operator/cost/api.h"
#include "server/api/operator/cost/range.h"
#include "server/base/mem.h"

/* A group's totals in one period. */
struct total {
    struct usage_amounts amounts;
    double cost;
    bool is_unpriced;
};

/* The accounts that agree in all dimensions that the report is grouped by. */
struct group {
    char *key;
    const struct usage_account *first;
    struct total *totals; /* One for each period. */
};

struct listed {
    const char *text;
    struct usage_account account;
    struct group *group;
};

struct report {
    const struct cost_query *query;
    struct metric_store *store;
    struct cost_range range;
    unsigned by; /* Bit mask of enum cost_dimension. */

    /* The accounts' key strings, and a copy that is split into fields. */
    struct buffer texts, parts;
    struct listed *accounts;
    size_t account_count;
    struct group *groups; /* Has capacity for one per account. */
    size_t group_count;
    uint32_t *bounds_s; /* Period n is from bound n to bound n + 1. */
    size_t period_count;
};

static void report_fini(struct report *report)
{
    for (size_t i = 0; i < report->group_count; i++) {
        free(report->groups[i].key);
        free(report->groups[i].totals);
    }
    free(report->groups);
    free(report->accounts);
    free(report->bounds_s);
    buffer_fini(&report->texts);
    buffer_fini(&report->parts);
}

/* ---- groups and periods */

static bool is_requested(const Operator__GetCostRequest *request,
                         const struct usage_account *account)
{
    return (!request->cluster || strcmp(request->cluster, account->cluster) == 0) &&
           (!request->service || strcmp(request->service, account->name) == 0);
}

static void list_accounts(struct report *report)
{
    usage_store_accounts(report->store, report->range.since_s, &report->texts);
    if (report->texts.len > 0)
        buffer_append(&report->parts, report->texts.base, report->texts.len);
    for (size_t at = 0; at < report->texts.len;) {
        struct listed listed = {.text = (const char *)report->texts.base + at};

        if (usage_account_parse((char *)report->parts.base + at, &listed.account) &&
            is_requested(report->query->request, &listed.account)) {
            report->accounts = mem_grow(report->accounts, report->account_count, sizeof listed);
            report->accounts[report->account_count++] = listed;
        }
        at += strlen(listed.text) + 1;
    }
}

static void print_group(unsigned by, const struct usage_account *account, struct buffer *out)
{
    usage_account_print(
        &(struct usage_account){.cluster = by & COST_BY_CLUSTER ? account->cluster : "",
                                .name = by & COST_BY_SERVICE ? account->name : "",
                                .is_service = by & COST_BY_SERVICE && account->is_service,
                                .launch_type = by & COST_BY_LAUNCH_TYPE ? account->launch_type : "",
                                .spot = by & COST_BY_SPOT && account->spot,
                                .zone = by & COST_BY_ZONE ? account->zone : ""},
        out);
}

static void find_groups(struct report *report)
{
    scope(buffer_fini) struct buffer key = {0};
    struct textmap by_key = {0};

    report->groups = mem_new_array(struct group, report->account_count + 1);
    for (size_t i = 0; i < report->account_count; i++) {
        struct listed *listed = &report->accounts[i];

        buffer_clear(&key);
        print_group(report->by, &listed->account, &key);
        listed->group = textmap_get(&by_key, buffer_text(&key));
        if (listed->group)
            continue;
        listed->group = &report->groups[report->group_count++];
        *listed->group = (struct group){mem_string(buffer_text(&key)), &listed->account, NULL};
        textmap_add(&by_key, listed->group->key, listed->group);
    }
    textmap_fini(&by_key);
}

/* Choose as many periods as are sure to fit in a response, but at least one. */
static void find_periods(struct report *report)
{
    size_t max_periods = COST_ROWS_MAX / (report->group_count + 1), count = 0;
    uint32_t *bounds_s = mem_new_array(uint32_t, max_periods + 2);

    bounds_s[0] = report->range.since_s;
    do {
        bounds_s[count + 1] = cost_period_end(&report->range, bounds_s[count]);
        count++;
    } while (count < max_periods && bounds_s[count] < report->range.until_s);
    report->bounds_s = bounds_s;
    report->period_count = count;
}

/* Returns period_count if the time is after the last period. */
static size_t period_at(const struct report *report, uint32_t at_s)
{
    size_t low = 0, high = report->period_count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (at_s < report->bounds_s[middle + 1])
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* ---- adding up */

struct reading {
    const struct report *report;
    struct total *totals;
    struct hourly_rates rates;
    struct usage_amounts all;
};

static void add_part(void *context, uint32_t at_s, const struct usage_amounts *part)
{
    struct reading *reading = context;
    size_t period = period_at(reading->report, at_s);
    struct total *total;

    if (reading->report->query->adviser)
        usage_amounts_add(&reading->all, part);
    if (period == reading->report->period_count)
        return;
    total = &reading->totals[period];
    usage_amounts_add(&total->amounts, part);
    for (size_t i = 0; i < PRICED_COUNT; i++) {
        total->cost += part->reserved_s[i] / COST_HOUR_S * reading->rates.rate[i];
        total->is_unpriced |= part->reserved_s[i] > 0 && !reading->rates.is_set[i];
    }
}

struct reads {
    struct metric_range items[3];
    size_t count;
};

/* Return the ranges to read from the store. Whole days within one long period are read as days,
 * which takes 24 times fewer sets than hours. */
static struct reads reads_until(const struct report *report, uint32_t until_s)
{
    const uint32_t now_s = (uint32_t)(report->query->now_ms / 1000);
    const uint32_t since_s = report->range.since_s, step_s = report->range.step_s;
    const uint32_t first_s = (since_s + COST_DAY_S - 1) / COST_DAY_S * COST_DAY_S;
    const uint32_t last_s = until_s / COST_DAY_S * COST_DAY_S;

    if (report->range.period != COST_WHOLE || step_s == COST_DAY_S || first_s >= last_s)
        return (struct reads){{{since_s, until_s, step_s, now_s}}, 1};
    return (struct reads){{{since_s, first_s, step_s, now_s},
                           {first_s, last_s, COST_DAY_S, now_s},
                           {last_s, until_s, step_s, now_s}},
                          3};
}

static void add_account(const struct report *report, const struct listed *listed)
{
    const struct usage_account *account = &listed->account;
    struct adviser *adviser = report->query->adviser;
    const struct reads reads = reads_until(
        report, adviser ? report->range.until_s : report->bounds_s[report->period_count]);
    struct reading reading = {.report = report,
                              .rates = prices_find(report->query->prices, account->launch_type,
                                                   account->spot, account->zone)};

    if (!listed->group->totals)
        listed->group->totals = mem_new_array(struct total, report->period_count);
    reading.totals = listed->group->totals;
    for (size_t i = 0; i < reads.count; i++)
        usage_store_read(report->store, listed->text, &reads.items[i], add_part, &reading);
    if (adviser)
        adviser_add(adviser, account, &reading.all, &reading.rates);
}

/* ---- the response */

/* Round away floating-point noise. */
static double rounded(double value)
{
    return round(value * 1e9) / 1e9;
}

static void name_row(unsigned by, const struct usage_account *account, Operator__CostRow *row)
{
    if (by & COST_BY_CLUSTER)
        row->cluster = mem_string(account->cluster);
    if (by & COST_BY_SERVICE)
        *(account->is_service ? &row->service : &row->family) = mem_string(account->name);
    if (by & COST_BY_LAUNCH_TYPE)
        row->launch_type = mem_string(account->launch_type);
    if (by & COST_BY_SPOT)
        SET(row, spot, account->spot);
    if (by & COST_BY_ZONE)
        row->zone = mem_string(account->zone);
}

/* The caller frees the result. */
static Operator__CostRow *row_of(const struct report *report, const struct group *group,
                                 size_t period)
{
    Operator__CostRow *row = (void *)message_new(&operator__cost_row__descriptor);
    const struct total *total = &group->totals[period];
    const struct usage_amounts *amounts = &total->amounts;

    name_row(report->by, group->first, row);
    SET(row, since, report->bounds_s[period] * INT64_C(1000));
    SET(row, task_hours, rounded(amounts->task_s / COST_HOUR_S));
    SET(row, measured_task_hours, rounded(amounts->measured_s / COST_HOUR_S));
    SET(row, vcpu_hours, rounded(amounts->reserved_s[PRICED_VCPU] / COST_HOUR_S));
    SET(row, gb_hours, rounded(amounts->reserved_s[PRICED_GB] / COST_HOUR_S));
    SET(row, gpu_hours, rounded(amounts->reserved_s[PRICED_GPU] / COST_HOUR_S));
    SET(row, used_vcpu_hours, rounded(amounts->used_vcpu_s / COST_HOUR_S));
    SET(row, used_gb_hours, rounded(amounts->used_gb_s / COST_HOUR_S));
    if (report->query->prices->currency) {
        SET(row, cost, rounded(total->cost));
        SET(row, unpriced, total->is_unpriced);
    }
    return row;
}

static int by_cost(const void *a, const void *b, void *context)
{
    const struct group *first = a, *second = b;
    const size_t period = *(const size_t *)context;
    const struct total *one = &first->totals[period], *other = &second->totals[period];
    double more = rounded(other->cost) - rounded(one->cost);

    if (more == 0)
        more = other->amounts.reserved_s[PRICED_VCPU] - one->amounts.reserved_s[PRICED_VCPU];
    return more != 0 ? (more > 0) - (more < 0) : strcmp(first->key, second->key);
}

/* This reorders the groups, so the accounts' pointers to them are stale afterwards. */
static void add_period(struct report *report, size_t index, Operator__GetCostResponse *out)
{
    Operator__CostPeriod *period = (void *)message_new(&operator__cost_period__descriptor);

    SET(period, since, report->bounds_s[index] * INT64_C(1000));
    SET(period, until, report->bounds_s[index + 1] * INT64_C(1000));
    SET(period, recorded_seconds, 0);
    ADD(out, periods, period);
    qsort_r(report->groups, report->group_count, sizeof *report->groups, by_cost, &index);
    for (size_t i = 0; i < report->group_count; i++)
        if (report->groups[i].totals[index].amounts.task_s > 0)
            ADD(out, rows, row_of(report, &report->groups[i], index));
}

static void note_recorded(const struct report *report, Operator__GetCostResponse *out)
{
    const struct reads reads = reads_until(report, report->bounds_s[report->period_count]);
    const struct metric_range ever = {0, UINT32_MAX, COST_DAY_S, reads.items[0].now_s};
    scope(metric_sets_fini) struct metric_sets days = {0};

    /* In this order, an interval that arrives between the two reads is not mistaken for a gap. */
    usage_store_recorded(report->store, &ever, &days);
    for (size_t i = 0; i < reads.count; i++) {
        scope(metric_sets_fini) struct metric_sets steps = {0};

        usage_store_recorded(report->store, &reads.items[i], &steps);
        for (size_t n = 0; n < steps.count; n++)
            out->periods[period_at(report, steps.items[n].at_s)]->recorded_seconds +=
                llround(steps.items[n].count);
    }
    if (days.count == 0)
        return;
    SET(out, recorded_since, llround(days.items[0].min * 1000));
    SET(out, recorded_until, llround(days.items[days.count - 1].max * 1000));
}

Operator__GetCostResponse *cost_report(struct metric_store *store, const struct cost_query *query)
{
    const Operator__GetCostRequest *request = query->request;
    struct report report = {.query = query, .store = store};
    Operator__GetCostResponse *response;

    if (cost_range_of(request, query->now_ms, &report.range) != NULL)
        return NULL;
    for (size_t i = 0; i < request->n_group_by; i++)
        report.by |= cost_dimension_named(request->group_by[i]);
    list_accounts(&report);
    find_groups(&report);
    find_periods(&report);
    for (size_t i = 0; i < report.account_count; i++)
        add_account(&report, &report.accounts[i]);

    response = (void *)message_new(&operator__get_cost_response__descriptor);
    response->currency = mem_string(query->prices->currency);
    SET(response, since, report.range.since_s * INT64_C(1000));
    SET(response, until, report.range.until_s * INT64_C(1000));
    if (report.bounds_s[report.period_count] < report.range.until_s)
        SET(response, next_since, report.bounds_s[report.period_count] * INT64_C(1000));
    for (size_t i = 0; i < report.period_count; i++)
        add_period(&report, i, response);
    note_recorded(&report, response);
    report_fini(&report);
    if (response->n_rows <= COST_ROWS_MAX)
        return response;
    message_free(&response->base);
    return NULL;
}
