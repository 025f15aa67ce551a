/* Test the conversion of CloudWatch data points to valid Prometheus names and labels. */
#include <check.h>
#include <string.h>

#include "proto/prometheus.pb-c.h"
#include "server/base/mem.h"
#include "server/manager/features/prometheus/write_request.h"
#include "tests/unit/cases.h"

enum { AT_S = 1700000040 };

/* Add a metric. `text` is a key as metric_key() builds it, with "|" in place of each NUL. */
static bool add(struct write_request *request, const char *text, const struct metric_set *set)
{
    scope(text_free) char *key = mem_string(text);

    for (size_t i = 0; text[i]; i++)
        if (text[i] == '|')
            key[i] = '\0';
    return write_request_add(request, (struct bytes){key, strlen(text)}, set);
}

/* Return one line per sample. The caller frees the result. */
static char *print(const struct write_request *request)
{
    Prometheus__WriteRequest *read =
        prometheus__write_request__unpack(NULL, request->packed.len, request->packed.base);
    scope(buffer_fini) struct buffer out = {0};

    ck_assert_uint_eq(read->n_timeseries, request->sample_count);
    for (size_t i = 0; i < read->n_timeseries; i++) {
        const Prometheus__TimeSeries *series = read->timeseries[i];
        uint64_t bits;

        for (size_t n = 0; n < series->n_labels; n++)
            buffer_append_format(&out, "%s=%s ", series->labels[n]->name, series->labels[n]->value);
        ck_assert_int_eq(series->samples[0]->timestamp, (int64_t)AT_S * 1000);
        memcpy(&bits, &series->samples[0]->value, sizeof bits);
        if (bits == 0x7ff0000000000002)
            buffer_append_text(&out, "stale\n");
        else
            buffer_append_format(&out, "%g\n", series->samples[0]->value);
    }
    prometheus__write_request__free_unpacked(read, NULL);
    return mem_string(buffer_text(&out));
}

#define REQUEST scope(write_request_fini) struct write_request request = empty

static const struct write_request empty = {.job = "j", .at_ms = (uint64_t)AT_S * 1000};
static const struct metric_set three = {.count = 3, .sum = 12, .min = 1, .max = 7};

static const struct {
    const char *key, *first;
    size_t samples;
} names[] = {
    {"AWS/ECS|CPUUtilization|Percent|ClusterName|a|ServiceName|b|",
     "__name__=aws_ecs_cpuutilization_average cluster_name=a job=j service_name=b unit=Percent 4\n",
     5},
    {"AWS/ApplicationELB|HTTPCode_Target_5XX_Count|Count|",
     "__name__=aws_applicationelb_httpcode_target_5_xx_count_average job=j unit=Count 4\n", 5},
    {"9 Läden|a--b.|None|2nd|x|__name__|y|",
     "_2nd=x __name__=_9_l_den_a_b_average _name_=y job=j 4\n", 5},
    {"a|b|Count|Job|1|Unit|2|job|3|",
     "__name__=a_b_average exported_exported_job=3 exported_job=1 exported_unit=2 job=j unit=Count "
     "4\n",
     5},
    {"/|.|None|", "__name__=_average job=j 4\n", 5},
    {"a|b|Seconds|", "__name__=a_b_average job=j unit=Seconds 4\n", 8},
    {"ECS/ContainerInsights|CpuUtilized|None|TaskId|1|",
     "__name__=ecs_containerinsights_cpu_utilized_average job=j task_id=1 4\n", 1},
    {"no metric", "", 0},
};

TEST(names_are_valid_and_labels_sorted, .rows = ROWS(names))
{
    REQUEST;
    scope(text_free) char *lines = NULL;

    ck_assert(add(&request, names[_i].key, &three));
    lines = print(&request);
    ck_assert_msg(strncmp(lines, names[_i].first, strlen(names[_i].first)) == 0, "%s", lines);
    ck_assert_uint_eq(request.sample_count, names[_i].samples);
}

TEST(each_statistic_is_a_series_and_what_has_ended_is_stale)
{
    REQUEST;
    scope(text_free) char *lines = NULL;

    ck_assert(add(&request, "a|b|None|", &three));
    ck_assert(add(&request, "ECS/ContainerInsights|c|None|TaskId|1|", NULL));
    lines = print(&request);
    ck_assert_str_eq(lines, "__name__=a_b_average job=j 4\n"
                            "__name__=a_b_sum job=j 12\n"
                            "__name__=a_b_sample_count job=j 3\n"
                            "__name__=a_b_minimum job=j 1\n"
                            "__name__=a_b_maximum job=j 7\n"
                            "__name__=ecs_containerinsights_c_average job=j task_id=1 stale\n");
}

TEST(of_two_metrics_with_one_name_the_second_is_left_out)
{
    REQUEST;

    ck_assert(add(&request, "a|QueueDepth|None|", &three));
    write_request_clear(&request);
    ck_assert(!add(&request, "A|queue.depth|None|", &three));
    ck_assert_uint_eq(request.sample_count, 0);
    ck_assert(add(&request, "a|QueueDepth|Count|", &three));
}
