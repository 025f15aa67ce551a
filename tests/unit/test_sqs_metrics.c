/* Tests turning the queue tables into AWS/SQS data points in a real store. */
#include <ftw.h>
#include <time.h>

#include "server/api/cloudwatch/queue_metrics.h"
#include "server/manager/features/metrics/metric_answers.h"
#include "server/manager/features/metrics/metric_reader.h"
#include "server/services/sqs/api/tables_write.h"
#include "server/services/sqs/manager/measure_queues.h"
#include "tests/unit/cases.h"
#include "tests/unit/queue_world.h"
#include "tests/unit/target_world.h"

enum { SAMPLE_MS = 10000, MINUTE_MS = 60000, SAMPLES_PER_MINUTE = 6, NONE = -1 };

static struct measured_queues *queues;
static struct metrics *metrics;
static char dir[] = "/tmp/queues-XXXXXX";

static void set_up(void)
{
    struct metrics_config config = {.manager_dir = dir, .max_bytes = 64 << 20};

    world_open();
    w.now_ms = ((uint64_t)time(NULL) / 60 - 30) * MINUTE_MS;
    strcpy(dir + strlen(dir) - 6, "XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(metrics_open(&config, &metrics), 0);
    queues = measured_queues_new();
    expect("CreateQueue", "'QueueName':'q'", "QueueUrl");
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status, (void)kind, (void)walk;
    return remove(path);
}

static void tear_down(void)
{
    measured_queues_free(queues);
    metrics_close(metrics);
    nftw(dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    queues_close();
}

/* Store the points and empty the broadcast. Return the number of messages it had. */
static size_t store_points(struct broadcast *points)
{
    size_t count = points->count;

    for (size_t i = 0; i < count; i++) {
        scope(buffer_fini) struct buffer answer = {0};

        ck_assert_int_eq(metric_query_handler(metrics, broadcast_query(points, i), &answer), 0);
    }
    broadcast_fini(points);
    return count;
}

/* Sample the queues `times` times, ten seconds apart. Return the number of messages produced. */
static size_t sample(unsigned times)
{
    struct broadcast points = {0};

    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    for (unsigned i = 0; i < times; i++) {
        w.now_ms += SAMPLE_MS;
        ck_assert_int_eq(measure_queues(queues, w.env, w.now_ms - SAMPLE_MS, w.now_ms, &points), 0);
    }
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
    return store_points(&points);
}

/* Return the statistic for the period that has just ended, or NONE. */
static double last_statistic(const char *name, const char *statistic, int32_t period_s)
{
    Cloudwatch__Dimension dimension = {.name = "QueueName", .value = "q"}, *list = &dimension;
    Cloudwatch__Metric metric = {.namespace_ = "AWS/SQS",
                                 .metric_name = (char *)name,
                                 .dimensions = &list,
                                 .n_dimensions = 1};
    Cloudwatch__MetricStat stat = {
        .metric = &metric, .period = period_s, .stat = (char *)statistic};
    Cloudwatch__MetricDataQuery query = {.id = "m", .metric_stat = &stat}, *only = &query;
    const struct metric_reading reading = {&only, 1, w.now_ms - (uint64_t)period_s * 1000,
                                           w.now_ms};
    scope(metric_points_fini) struct metric_points points = {0};

    ck_assert_int_eq(metrics_read(metrics, &reading, &points), 0);
    return points.count > 0 ? points.items[0].value : NONE;
}

TEST(a_point_has_what_there_is_and_what_was_done)
{
    sample(1);
    send_each("q", "abcdefg", "");
    send_each("q", "h", ",'DelaySeconds':900");
    expect_bodies("'QueueUrl':'q','MaxNumberOfMessages':3", "abc");
    expect_done("DeleteMessage", "'QueueUrl':'q','ReceiptHandle':$b");
    sample(1);
    ck_assert_double_eq(last_statistic(QUEUE_METRIC_VISIBLE, "Maximum", 10), 4);
    ck_assert_double_eq(last_statistic(QUEUE_METRIC_IN_FLIGHT, "Maximum", 10), 2);
    ck_assert_double_eq(last_statistic(QUEUE_METRIC_DELAYED, "Maximum", 10), 1);
    ck_assert_double_eq_tol(last_statistic(QUEUE_METRIC_AGE, "Maximum", 10), 10, 1.5);
    ck_assert_double_eq(last_statistic("NumberOfMessagesSent", "Sum", 10), 8);
    ck_assert_double_eq(last_statistic("NumberOfMessagesReceived", "Sum", 10), 3);
    ck_assert_double_eq(last_statistic("NumberOfMessagesDeleted", "Sum", 10), 1);
    ck_assert_double_eq(last_statistic("NumberOfEmptyReceives", "Sum", 10), 0);
}

TEST(the_sum_of_a_minute_is_the_depth_as_in_sqs)
{
    sample(SAMPLES_PER_MINUTE);
    send_each("q", "abcdefg", "");
    w.now_ms -= w.now_ms % MINUTE_MS;
    sample(SAMPLES_PER_MINUTE);
    ck_assert_double_eq(last_statistic(QUEUE_METRIC_VISIBLE, "Sum", 60), 7);
    ck_assert_double_eq(last_statistic(QUEUE_METRIC_VISIBLE, "SampleCount", 60), 1);
    ck_assert_double_eq(last_statistic("NumberOfMessagesSent", "Sum", 60), 7);
    sample(SAMPLES_PER_MINUTE);
    ck_assert_double_eq(last_statistic(QUEUE_METRIC_VISIBLE, "Sum", 120), 14);
}

TEST(a_new_leader_does_not_count_again_what_was_sent_before)
{
    send_each("q", "abc", "");
    sample(1);
    ck_assert_double_eq(last_statistic(QUEUE_METRIC_VISIBLE, "Sum", 10), 3);
    ck_assert_double_eq(last_statistic("NumberOfMessagesSent", "Sum", 10), NONE);
    sample(1);
    ck_assert_double_eq(last_statistic("NumberOfMessagesSent", "Sum", 10), 0);
}

TEST(counts_go_on_after_a_purge_and_begin_again_with_another_queue)
{
    send_each("q", "abc", "");
    sample(1);
    expect_done("PurgeQueue", "'QueueUrl':'q'");
    send_each("q", "de", "");
    sample(1);
    ck_assert_double_eq(last_statistic("NumberOfMessagesSent", "Sum", 10), 2);
    expect_done("DeleteQueue", "'QueueUrl':'q'");
    expect("CreateQueue", "'QueueName':'q'", "QueueUrl");
    send_each("q", "f", "");
    sample(1);
    ck_assert_double_eq(last_statistic("NumberOfMessagesSent", "Sum", 10), 1);
}

TEST(an_idle_queue_has_one_point_a_minute)
{
    sample(SAMPLES_PER_MINUTE);
    ck_assert_uint_eq(sample(2 * SAMPLES_PER_MINUTE), 2);
    ck_assert_double_eq(last_statistic(QUEUE_METRIC_VISIBLE, "Sum", 60), 0);
    send_each("q", "a", "");
    expect_done("PurgeQueue", "'QueueUrl':'q'");
    ck_assert_uint_eq(sample(15 * SAMPLES_PER_MINUTE), 15 * SAMPLES_PER_MINUTE);
    ck_assert_uint_eq(sample(SAMPLES_PER_MINUTE), 1);
}

TEST(an_alarm_with_short_periods_gets_all_its_points)
{
    const struct operation *operation = operation_named("cloudwatch.PutMetricAlarm");
    Command__Problem *problem = NULL;
    scope(message_free) ProtobufCMessage *request =
        request_of(operation,
                   "'AlarmName':'a','Namespace':'AWS/SQS','MetricName':'" QUEUE_METRIC_VISIBLE "',"
                   "'Dimensions':[{'Name':'QueueName','Value':'q'}],'Statistic':'Sum','Period':10,"
                   "'EvaluationPeriods':1,'Threshold':1,'ComparisonOperator':'LessThanThreshold'",
                   &problem);
    Command__Command *command;

    ck_assert_ptr_null(problem);
    command = command_build(operation, request, &(struct stamp){0});
    apply_command(command);
    command_release(command, request);
    ck_assert_uint_eq(sample(2 * SAMPLES_PER_MINUTE), 2 * SAMPLES_PER_MINUTE);
}

TEST(a_message_has_the_points_of_a_thousand_queues)
{
    send_each("q", "a", "");
    /* Write directly: each command triggers a full check. */
    for (unsigned i = 1000; i < 2000; i++) {
        scope(text_free) char *name = mem_format("a%u", i);
        State__Queue queue = STATE__QUEUE__INIT;

        queue.name = name;
        queue.id = queue.seq = i;
        ck_assert_int_eq(table_put(w.txn, &queue_table, &queue), 0);
    }
    ck_assert_uint_eq(sample(1), 2);
    ck_assert_double_eq(last_statistic(QUEUE_METRIC_VISIBLE, "Sum", 10), 1);
}

TEST(the_empty_receives_of_all_managers_add_up)
{
    struct empty_receives receives = {0};
    struct broadcast points = {0};

    sample(1);
    for (int manager = 0; manager < 2; manager++) {
        empty_receives_add(&receives, "q");
        measure_empty_receives(&receives, w.now_ms - SAMPLE_MS, &points);
    }
    empty_receives_fini(&receives);
    store_points(&points);
    ck_assert_double_eq(last_statistic("NumberOfEmptyReceives", "Sum", 10), 1 + 2);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
