/* Tests ListMetrics: filtering, and merging pages from several managers. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/metric_list.h"
#include "server/api/operation.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

enum { NOW_MS = 2000000000, HOUR_MS = 3600000, MANY = 1200 };

typedef Cloudwatch__ListMetricsResponse Page;

static struct metric_list list;

static Page *page_new(void)
{
    return (Page *)message_new(&cloudwatch__list_metrics_response__descriptor);
}

/* Add a metric with at most one dimension, written "name=value". */
static void add_metric(const char *space, const char *name, char *dimension, uint64_t age_ms)
{
    Cloudwatch__Metric metric = CLOUDWATCH__METRIC__INIT;
    Cloudwatch__Dimension only = CLOUDWATCH__DIMENSION__INIT, *dimensions = &only;
    scope(text_free) char *text = dimension ? mem_string(dimension) : NULL;

    metric.namespace_ = (char *)(uintptr_t)space;
    metric.metric_name = (char *)(uintptr_t)name;
    if (text) {
        only.name = text;
        only.value = text + strcspn(text, "=") + 1;
        only.value[-1] = '\0';
        metric.dimensions = &dimensions;
        metric.n_dimensions = 1;
    }
    metric_list_add(&list, &metric, NOW_MS - age_ms);
}

static Page *list_all(const Cloudwatch__ListMetricsRequest *request)
{
    Page *page = page_new();

    metric_list_begin(&list, request, NOW_MS);
    add_metric("a", "cpu", "host=1", 0);
    add_metric("a", "cpu", "host=2", 4 * HOUR_MS);
    add_metric("a", "cpu", "host=1", 0); /* In another unit. */
    add_metric("a", "disk", NULL, 0);
    add_metric("b", "cpu", NULL, 15 * 24 * (uint64_t)HOUR_MS);
    metric_list_end(&list, page);
    return page;
}

static size_t count_of(const Cloudwatch__ListMetricsRequest *request)
{
    Page *page = list_all(request);
    size_t count = page->n_metrics;

    message_free(&page->base);
    return count;
}

TEST(matching_metrics_are_listed_once)
{
    Cloudwatch__ListMetricsRequest request = CLOUDWATCH__LIST_METRICS_REQUEST__INIT;
    Cloudwatch__DimensionFilter filter = CLOUDWATCH__DIMENSION_FILTER__INIT, *filters = &filter;

    ck_assert_uint_eq(count_of(&request), 3); /* The metric in b is over two weeks old. */
    request.recently_active = "PT3H";
    ck_assert_uint_eq(count_of(&request), 2);
    request.recently_active = NULL;
    request.metric_name = "cpu";
    ck_assert_uint_eq(count_of(&request), 2);
    request.namespace_ = "b";
    ck_assert_uint_eq(count_of(&request), 0);
    request.namespace_ = "a";
    filter.name = "host";
    request.dimensions = &filters;
    request.n_dimensions = 1;
    ck_assert_uint_eq(count_of(&request), 2);
    filter.value = "2";
    ck_assert_uint_eq(count_of(&request), 1);
    filter.name = "zone";
    ck_assert_uint_eq(count_of(&request), 0);
}

/* Return a page from a manager that is missing every third metric, starting at `missing`. */
static Page *page_of(unsigned missing, const char *token)
{
    Cloudwatch__ListMetricsRequest request = CLOUDWATCH__LIST_METRICS_REQUEST__INIT;
    Page *page = page_new();

    request.next_token = (char *)(uintptr_t)token;
    metric_list_begin(&list, &request, NOW_MS);
    for (unsigned i = 0; i < MANY; i++) {
        scope(text_free) char *name = mem_format("m%u", i);

        if (i % 3 != missing)
            add_metric("a", name, NULL, 0);
    }
    metric_list_end(&list, page);
    return page;
}

TEST(pages_of_several_managers_have_each_metric_once)
{
    bool seen[MANY] = {false};
    char *token = NULL;
    size_t count = 0;

    do {
        Page *parts[] = {page_of(0, token), NULL, page_of(1, token)}, *merged = page_new();

        metric_list_merge((const Page *const *)parts, 3, merged);
        ck_assert_uint_le(merged->n_metrics, METRICS_PER_PAGE);
        for (size_t i = 0; i < merged->n_metrics; i++, count++) {
            bool *is_seen = &seen[strtoul(merged->metrics[i]->metric_name + 1, NULL, 10)];

            ck_assert(!*is_seen);
            *is_seen = true;
            ck_assert(i == 0 || metric_compare(merged->metrics[i - 1], merged->metrics[i]) < 0);
        }
        free(token);
        token = merged->next_token ? mem_string(merged->next_token) : NULL;
        message_free(&parts[0]->base);
        message_free(&parts[2]->base);
        message_free(&merged->base);
    } while (token);
    ck_assert_uint_eq(count, MANY);
}

/* ---- requests */

static const struct {
    const char *member; /* Members of the only datum. */
    Command__ErrorCode code;
} refused[] = {
    {"", COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST}, /* No value. */
    {"\"Value\":1,\"Values\":[1]", COMMAND__ERROR_CODE__ERROR_CONFLICT},
    {"\"Value\":1e200", COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER},
    {"\"Value\":1,\"Unit\":\"Furlongs\"", COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER},
    {"\"Value\":1,\"StorageResolution\":5", COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER},
    {"\"Values\":[1,2],\"Counts\":[1]", COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER},
    {"\"Value\":1,\"Dimensions\":[{\"Name\":\"a\",\"Value\":\"b\"},{\"Name\":\"a\",\"Value\":\"c\"}"
     "]",
     COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER},
    {"\"Value\":1,\"Dimensions\":[{\"Name\":\"a\"}]", COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST},
    {"\"StatisticValues\":{\"SampleCount\":1,\"Sum\":1,\"Minimum\":2,\"Maximum\":1}",
     COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER},
    {"\"Value\":1", COMMAND__ERROR_CODE__ERROR_NONE},
    {"\"Values\":[1,2],\"Counts\":[1,0.5],\"Unit\":\"Bytes/Second\",\"StorageResolution\":1",
     COMMAND__ERROR_CODE__ERROR_NONE},
};

TEST(malformed_samples_are_refused, .rows = ROWS(refused))
{
    scope(text_free) char *text =
        mem_format("{\"Namespace\":\"a\",\"MetricData\":[{\"MetricName\":\"m\"%s%s}]}",
                   *refused[_i].member ? "," : "", refused[_i].member);
    ProtobufCMessage *request = NULL;
    Command__Problem *problem = NULL;

    ck_assert_int_eq(json_parse(&cloudwatch__put_metric_data_request__descriptor,
                                (struct bytes){text, strlen(text)}, &request, &problem),
                     0);
    (void)validate_request(request, &problem);
    ck_assert_int_eq(problem ? (int)problem->code : 0, (int)refused[_i].code);
    problem_free(problem);
    message_free(request);
}
