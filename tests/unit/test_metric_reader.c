/* Tests what the manager's own readers, such as forecasts, get from a real metrics store. */
#include <time.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/features/metrics/metric_reader.h"
#include "server/manager/features/metrics/metrics.h"
#include "server/manager/features/scaling/forecast.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

enum { SECOND_MS = 1000, MINUTE_MS = 60 * SECOND_MS, HOUR_MS = 60 * MINUTE_MS };

static struct metrics *metrics;
static uint64_t now_ms;

static void set_up(void)
{
    const struct metrics_config config = {.manager_dir = scratch, .max_bytes = 64 << 20};

    scratch_make();
    now_ms = (uint64_t)time(NULL) / 60 * MINUTE_MS; /* Samples expire by the real clock. */
    ck_assert_int_eq(metrics_open(&config, &metrics), 0);
}

static void tear_down(void)
{
    metrics_close(metrics);
    scratch_remove();
}

/* Parse JSON in which ' stands for ". Takes ownership of `text`. The caller frees the result. */
static void *parse(const ProtobufCMessageDescriptor *type, char *text)
{
    ProtobufCMessage *message = NULL;
    Command__Problem *problem = NULL;

    for (char *at = text; *at; at++)
        if (*at == '\'')
            *at = '"';
    ck_assert_msg(json_parse(type, text_bytes(text), &message, &problem) == 0, "%s", text);
    free(text);
    return message;
}

static void put(const char *space, const char *name, const char *members, uint64_t at_ms)
{
    scope(message_free) ProtobufCMessage *request =
        parse(&cloudwatch__put_metric_data_request__descriptor,
              mem_format("{'Namespace':'%s','MetricData':[{'MetricName':'%s',%s}]}", space, name,
                         members));

    ck_assert_uint_eq(metrics_put(metrics, (const void *)request, at_ms), 0);
}

static const struct {
    const char *members;
    size_t point_count;
} resolutions[] = {
    {"'Value':1,'StorageResolution':1", 1},
    {"'Value':1,'StorageResolution':60", 0},
    {"'Value':1", 0},
};

TEST(only_a_high_resolution_sample_is_read_by_the_second, .rows = ROWS(resolutions))
{
    uint64_t from_ms = now_ms - MINUTE_MS;
    scope(metric_points_fini) struct metric_points points = {0};
    Cloudwatch__MetricDataQuery *query =
        parse(&cloudwatch__metric_data_query__descriptor,
              mem_string("{'Id':'m','MetricStat':{'Stat':'Sum','Period':1,"
                         "'Metric':{'Namespace':'App','MetricName':'Depth'}}}"));
    const struct metric_reading reading = {&query, 1, from_ms, now_ms};

    put("App", "Depth", resolutions[_i].members, from_ms + 17 * SECOND_MS);
    ck_assert_int_eq(metrics_read(metrics, &reading, &points), 0);
    message_free(&query->base);
    ck_assert_uint_eq(points.count, resolutions[_i].point_count);
    if (points.count > 0)
        ck_assert_uint_eq(points.items[0].at_ms - from_ms, 17 * SECOND_MS);
}

/* ---- forecasts */

#define BALANCER    "app/front/0123456789abcdef"
#define GROUP(name) "targetgroup/" name "/0123456789abcdef"
#define LABEL(name) ",'ResourceLabel':'" BALANCER "/" GROUP(name) "'"
#define OF_SERVICE  "{'Name':'ClusterName','Value':'default'},{'Name':'ServiceName','Value':'web'}"
#define OF_GROUP                                                                                   \
    "{'Name':'LoadBalancer','Value':'" BALANCER "'},"                                              \
    "{'Name':'TargetGroup','Value':'" GROUP("web") "'}"

/* Two tasks ran in this hour yesterday, and one in the hour after it. */
static const struct {
    const char *space, *name, *dimensions, *values[2];
} history[] = {
    {"AWS/ECS", "CPUUtilization", OF_SERVICE, {"40,20", "20"}},
    {"AWS/ECS", "MemoryUtilization", OF_SERVICE, {"15,5", "80"}},
    {"AWS/ApplicationELB", "RequestCount", OF_GROUP, {"300,200", "500"}},
    {"AWS/ApplicationELB", "RequestCountPerTarget", OF_GROUP, {"150,100", "500"}},
};

#define METRIC(role, type)      "'Predefined" role "Specification':{'PredefinedMetricType':" type "}"
#define PAIR(type)              METRIC("MetricPair", type)
#define SEPARATE(load, scaling) METRIC("LoadMetric", load) "," METRIC("ScalingMetric", scaling)

/* At a target of 1, the forecast is this hour's share of the load (CPU 3/4, memory 1/5, requests
 * 1/2) times the scaling metric's total over tasks and hours (80, 100, 1000). */
static const struct {
    const char *members;
    uint32_t tasks;
} forecasts[] = {
    {PAIR("'ECSServiceCPUUtilization'"), 60},
    {PAIR("'ECSServiceMemoryUtilization'"), 20},
    {PAIR("'ALBRequestCount'" LABEL("web")), 500},
    {PAIR("'ALBRequestCount'" LABEL("other")), 0},
    {SEPARATE("'ECSServiceTotalCPUUtilization'", "'ECSServiceAverageMemoryUtilization'"), 75},
    {SEPARATE("'ECSServiceTotalMemoryUtilization'", "'ALBRequestCountPerTarget'" LABEL("web")),
     200},
    {SEPARATE("'TotalALBRequestCount'" LABEL("web"), "'ECSServiceAverageCPUUtilization'"), 40},
};

TEST(a_forecast_follows_its_predefined_metrics, .rows = ROWS(forecasts))
{
    scope(message_free) ProtobufCMessage *policy =
        parse(&scaling__predictive_scaling_policy_configuration__descriptor,
              mem_format("{'SchedulingBufferTime':0,'MetricSpecifications':[{'TargetValue':1,%s}]}",
                         forecasts[_i].members));

    for (size_t i = 0; i < ROWS(history); i++)
        for (uint64_t hour = 0; hour < 2; hour++) {
            scope(text_free) char *members = mem_format(
                "'Dimensions':[%s],'Values':[%s]", history[i].dimensions, history[i].values[hour]);

            put(history[i].space, history[i].name, members, now_ms - (24 - hour) * HOUR_MS);
        }
    ck_assert_uint_eq(forecast_floor(metrics, "service/default/web", (const void *)policy, now_ms),
                      forecasts[_i].tasks);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
