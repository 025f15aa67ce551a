/* Tests GetMetricData: pagination by time, and merging managers' samples into one response. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/cloudwatch/data_page.h"
#include "server/api/cloudwatch/query.h"
#include "server/api/cloudwatch/samples.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

enum { PERIOD_S = 300, POINTS = 50, MAX_POINTS = 12 };

#define BEGIN_MS 1700000000000 /* Not aligned to a minute. */

static Cloudwatch__Metric metric = CLOUDWATCH__METRIC__INIT;
static Cloudwatch__MetricStat stat = CLOUDWATCH__METRIC_STAT__INIT;
static Cloudwatch__MetricDataQuery query = CLOUDWATCH__METRIC_DATA_QUERY__INIT, *queries = &query;
static Cloudwatch__GetMetricDataRequest request = CLOUDWATCH__GET_METRIC_DATA_REQUEST__INIT;

static void set_up(void)
{
    metric.namespace_ = "a";
    metric.metric_name = "b";
    stat.metric = &metric;
    stat.has_period = true;
    stat.period = PERIOD_S;
    stat.stat = "Sum";
    query.id = "m";
    query.metric_stat = &stat;
    request.metric_data_queries = &queries;
    request.n_metric_data_queries = 1;
    request.has_start_time = request.has_end_time = request.has_max_datapoints = true;
    request.start_time = BEGIN_MS;
    request.end_time = BEGIN_MS + (int64_t)POINTS * PERIOD_S * 1000;
    request.max_datapoints = MAX_POINTS;
}

/* Return the requested page from a manager that is missing every third point. */
static Metrics__Samples *part(unsigned missing)
{
    Metrics__Samples *samples = (Metrics__Samples *)message_new(&metrics__samples__descriptor);
    scope(metric_sets_fini) struct metric_sets sets = {0};
    struct metric_range range;
    struct data_page page;

    data_page_find(&request, &page);
    range = metric_range_of(page.from_ms, page.to_ms, PERIOD_S, BEGIN_MS);
    for (uint32_t at_s = range.from_s; at_s < range.to_s; at_s += PERIOD_S)
        if (at_s / PERIOD_S % 3 != missing)
            metric_sets_add_value(&sets, at_s, at_s, 1);
    samples_add(samples, 0, NULL, &sets);
    return samples;
}

static Cloudwatch__GetMetricDataResponse *get_metric_data(void)
{
    Metrics__Samples *first = part(0), *second = part(1);
    struct manager_part parts[] = {{"x", &first->base}, {"y", &second->base}, {"z", NULL}};
    struct render render = {.request = &request,
                            .parts = parts,
                            .part_count = 3,
                            .response =
                                message_new(&cloudwatch__get_metric_data_response__descriptor),
                            .now_ms = BEGIN_MS};

    ck_assert_int_eq(render_get_metric_data(&render), 0);
    message_free(&first->base);
    message_free(&second->base);
    return render.response;
}

/* In both directions, each point appears once and in order. */
TEST(pages_follow_each_other, .rows = 2)
{
    bool is_ascending = _i == 1;
    int64_t last_ms = is_ascending ? 0 : INT64_MAX;
    size_t count = 0, pages = 0;

    request.scan_by = is_ascending ? "TimestampAscending" : NULL;
    request.next_token = NULL;
    do {
        Cloudwatch__GetMetricDataResponse *answer = get_metric_data();
        const Cloudwatch__MetricDataResult *result = answer->metric_data_results[0];

        ck_assert_uint_eq(answer->n_metric_data_results, 1);
        ck_assert_str_eq(result->status_code, answer->next_token ? "PartialData" : "Complete");
        ck_assert_uint_le(result->n_timestamps, MAX_POINTS + 1);
        for (size_t i = 0; i < result->n_timestamps; i++, count++) {
            int64_t at_ms = result->timestamps[i];

            ck_assert(is_ascending ? at_ms > last_ms : at_ms < last_ms);
            ck_assert(result->values[i] * 1000 == (double)at_ms);
            last_ms = at_ms;
        }
        free(request.next_token);
        request.next_token = answer->next_token ? mem_string(answer->next_token) : NULL;
        message_free(&answer->base);
        pages++;
    } while (request.next_token);
    ck_assert_uint_ge(count, POINTS);
    ck_assert_uint_le(count, POINTS + 1); /* The start is rounded down. */
    ck_assert_uint_eq(pages, (POINTS + MAX_POINTS - 1) / MAX_POINTS);
}

TEST(no_response_from_any_manager_is_a_server_error)
{
    struct manager_part parts[] = {{"x", NULL}};
    struct render render = {.request = &request, .parts = parts, .part_count = 1};

    ck_assert_int_eq(render_get_metric_data(&render), RENDER_PROBLEM);
    ck_assert_int_eq((int)render.problem->code, COMMAND__ERROR_CODE__ERROR_SERVER);
    problem_free(render.problem);
}

SUITE(.set_up = set_up);
