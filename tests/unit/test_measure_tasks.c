/* Tests turning the tables and workers' reports into the data points that a manager stores. */
#include <errno.h>

#include "proto/worker.pb-c.h"
#include "server/base/hex.h"
#include "server/manager/features/metrics/enhanced.h"
#include "server/manager/features/metrics/metric_answers.h"
#include "tests/unit/apply_world.h"
#include "tests/unit/scratch.h"

enum { AT_S = 1700000040, SAMPLE_MS = 10000, WORKER = 99, TASKS = 3 };

#define WEB     "ClusterName|default|ServiceName|web|"
#define MAIN    "ClusterName|default|ContainerName|main|ServiceName|web|"
#define TASK(n) "TaskId|0000000000000000000000000000000" #n "|"

static struct metrics *metrics;
static struct measure_sources sources;
static uint64_t now_ms, worker_seq;
static uint64_t cpu_ms[TASKS + 1];

static void create_default(char *insights)
{
    Ecs__ClusterSetting setting = ECS__CLUSTER_SETTING__INIT, *settings[] = {&setting};
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;
    Command__CreateCluster body = COMMAND__CREATE_CLUSTER__INIT;

    setting.has_name = true;
    setting.name = ECS__CLUSTER_SETTING_NAME__VALUE__containerInsights;
    setting.value = insights;
    request.cluster_name = "default";
    request.n_settings = 1;
    request.settings = settings;
    body.request = &request;
    APPLY(CREATE_CLUSTER, create_cluster, &body);
}

/* Register a definition whose one container reserves 256 CPU units, 100 of its 400 MiB, and a
 * GPU. */
static void register_web(void)
{
    Ecs__ResourceRequirement gpu = ECS__RESOURCE_REQUIREMENT__INIT, *needs[] = {&gpu};
    Ecs__ContainerRestartPolicy restart = ECS__CONTAINER_RESTART_POLICY__INIT;
    Ecs__ContainerDefinition main = ECS__CONTAINER_DEFINITION__INIT, *containers[] = {&main};
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Command__RegisterTaskDefinition body = COMMAND__REGISTER_TASK_DEFINITION__INIT;

    gpu.has_type = true;
    gpu.type = ECS__RESOURCE_TYPE__VALUE__GPU;
    gpu.value = "1";
    restart.has_enabled = restart.enabled = true;
    main.name = "main";
    main.image = "image";
    main.has_cpu = main.has_memory = main.has_memory_reservation = true;
    main.cpu = 256;
    main.memory = 400;
    main.memory_reservation = 100;
    main.restart_policy = &restart;
    main.n_resource_requirements = request.n_container_definitions = 1;
    main.resource_requirements = needs;
    request.family = "web";
    request.container_definitions = containers;
    body.request = &request;
    APPLY(REGISTER_TASK_DEFINITION, register_task_definition, &body);
}

static void register_worker_with_gpus(void)
{
    State__Quantity gpus = STATE__QUANTITY__INIT, *resources[] = {&gpus};
    Command__RegisterWorker body = COMMAND__REGISTER_WORKER__INIT;

    gpus.name = "GPU";
    gpus.count = 4;
    body.id = id_of(WORKER);
    body.cluster = "default";
    body.name = "w";
    body.zone = "us-east-1a";
    body.address = "127.0.0.1";
    body.cpu = body.memory = 4096;
    body.session = 1;
    body.n_resources = 1;
    body.resources = resources;
    APPLY(REGISTER_WORKER, register_worker, &body);
    worker_seq = w.result->seq;
}

/* Report usage for tasks `first` to `last`: task n uses n eighths of a core, and 50 MiB. */
static void report_usage(unsigned first, unsigned last)
{
    Worker__Group group = WORKER__GROUP__INIT, *groups[] = {&group};
    Worker__ContainerUsage containers[TASKS], *container_list[TASKS];
    Worker__TaskUsage tasks[TASKS], *task_list[TASKS];
    Worker__Usage usage = WORKER__USAGE__INIT;
    scope(buffer_fini) struct buffer packed = {0};
    uint8_t ids[TASKS][16];

    group.cluster = "default";
    group.name = "service:web";
    for (unsigned n = first, i = 0; n <= last; n++, i++) {
        worker__container_usage__init(container_list[i] = &containers[i]);
        worker__task_usage__init(task_list[i] = &tasks[i]);
        containers[i].name = "main";
        containers[i].cpu_ms = cpu_ms[n] += n * SAMPLE_MS / 8;
        containers[i].memory_kib = 50 << 10;
        ck_assert(hex_get(id_of(n), sizeof ids[i], ids[i]));
        tasks[i].id = (ProtobufCBinaryData){sizeof ids[i], ids[i]};
        tasks[i].n_containers = 1;
        tasks[i].containers = &container_list[i];
    }
    usage.n_groups = 1;
    usage.groups = groups;
    usage.n_tasks = last + 1 - first;
    usage.tasks = task_list;
    peer_query_pack(&usage.base, &packed);
    now_ms += SAMPLE_MS;
    usages_put(sources.usages, id_of(WORKER), (struct bytes){packed.base, packed.len}, now_ms);
}

static void begin(char *insights)
{
    uint64_t service_seq;

    scratch_make();
    create_default(insights);
    register_web();
    register_worker_with_gpus();
    service_seq = create_service("web", "web", TASKS, 1);
    place_tasks(service_seq, 1, 1, TASKS, worker_seq);
    ck_assert_done();
    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    ck_assert_int_eq(
        metrics_open(&(struct metrics_config){.manager_dir = scratch, .max_bytes = 1 << 20},
                     &metrics),
        0);
    sources = (struct measure_sources){.env = w.env, .usages = usages_new()};
    report_usage(1, TASKS);
}

static void end(void)
{
    usages_free(sources.usages);
    metrics_close(metrics);
    scratch_remove();
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
}

static void store_points(struct broadcast *points)
{
    for (size_t i = 0; i < points->count; i++)
        ck_assert_int_eq(metric_query_handler(metrics, broadcast_query(points, i), NULL), 0);
    broadcast_fini(points);
}

/* Return the data point for a key written with "|" for each NUL. A missing point has no samples. */
static struct metric_set point(const char *text, uint32_t at_s)
{
    scope(metric_sets_fini) struct metric_sets sets = {0};
    scope(text_free) char *key = mem_string(text);

    for (size_t i = 0; text[i]; i++)
        if (text[i] == '|')
            key[i] = '\0';
    metric_store_read(metrics_store(metrics), (struct bytes){key, strlen(text)},
                      &(struct metric_range){at_s, at_s + 60, 60, at_s}, &sets);
    return sets.count > 0 ? sets.items[0] : (struct metric_set){0};
}

#define INSIGHT(key) point(METRICS_INSIGHTS "|" key, AT_S)

static size_t sample(struct enhanced *enhanced, unsigned first, unsigned last)
{
    size_t unmeasured;

    report_usage(first, last);
    ck_assert_int_eq(enhanced_sample(enhanced, &sources, now_ms, &unmeasured), 0);
    return unmeasured;
}

static void end_period(struct enhanced *enhanced, uint32_t at_s)
{
    struct broadcast points = {0};

    enhanced_end_period(enhanced, at_s, false, &points);
    store_points(&points);
}

TEST(a_cluster_has_its_share_of_gpus_and_no_metrics_of_single_tasks)
{
    struct enhanced *enhanced = enhanced_new(ENHANCED_MAX);
    struct measured *measured = measured_new();
    struct broadcast points = {0};

    begin("enabled");
    sample(enhanced, 1, TASKS);
    end_period(enhanced, AT_S);
    ck_assert_int_eq(measure_tasks(&sources, now_ms, measured), 0);
    measured_broadcast(measured, AT_S, false, &points);
    store_points(&points);
    ck_assert_double_eq(point("AWS/ECS|GPUReservation|Percent|ClusterName|default|", AT_S).sum, 75);
    ck_assert_double_eq(INSIGHT("CpuUtilized|None|" WEB).sum, 768);
    ck_assert_double_eq(INSIGHT("TaskSetCount|Count|" WEB).count, 1);
    ck_assert_double_eq(INSIGHT("CpuUtilized|None|" WEB TASK(1)).count, 0);
    measured_free(measured);
    enhanced_free(enhanced);
    end();
}

TEST(each_task_and_container_is_one_sample)
{
    struct enhanced *enhanced = enhanced_new(ENHANCED_MAX);
    struct metric_set all;

    begin("enhanced");
    sample(enhanced, 1, TASKS);
    sample(enhanced, 1, TASKS);
    end_period(enhanced, AT_S);
    ck_assert_double_eq(INSIGHT("CpuUtilized|None|" WEB TASK(1)).sum, 128);
    ck_assert_double_eq(INSIGHT("TaskCpuUtilization|Percent|" WEB TASK(3)).sum, 150);
    ck_assert_double_eq(INSIGHT("ContainerMemoryReserved|Megabytes|" MAIN TASK(2)).sum, 100);
    ck_assert_double_eq(INSIGHT("ContainerMemoryUtilization|Percent|" MAIN TASK(2)).sum, 50);
    ck_assert_double_eq(INSIGHT("RestartCount|Count|" MAIN TASK(2)).count, 1);
    ck_assert_double_eq(INSIGHT("NetworkRxBytes|Bytes/Second|" WEB TASK(1)).count, 0);
    ck_assert_double_eq(INSIGHT("TaskCpuUtilization|Percent|" WEB).sum, 300);
    /* Comes from measure_tasks(). */
    ck_assert_double_eq(INSIGHT("CpuUtilized|None|" WEB).count, 0);
    ck_assert_double_eq(INSIGHT("ContainerCpuUtilized|None|ClusterName|default|").sum, 768);
    all = INSIGHT("ContainerCpuUtilization|Percent|" MAIN);
    ck_assert(all.count == TASKS && all.min == 50 && all.max == 150);
    enhanced_free(enhanced);
    end();
}

TEST(a_task_that_has_ended_makes_room_for_another)
{
    struct enhanced *enhanced = enhanced_new(4); /* Two tasks, with a container each. */
    const char *third = METRICS_INSIGHTS "|CpuUtilized|None|" WEB TASK(3);

    begin("enhanced");
    ck_assert_uint_eq(sample(enhanced, 1, 3), 1);
    end_period(enhanced, AT_S);
    ck_assert_double_eq(point(third, AT_S).count, 0);
    sample(enhanced, 2, 3);
    end_period(enhanced, AT_S + 60);
    ck_assert_uint_eq(sample(enhanced, 2, 3), 0);
    end_period(enhanced, AT_S + 120);
    ck_assert_double_eq(point(third, AT_S + 120).sum, 384);
    enhanced_free(enhanced);
    end();
}

TEST(a_row_without_its_values_is_refused)
{
    Metrics__Column column = METRICS__COLUMN__INIT, *columns[] = {&column};
    Metrics__Row row = METRICS__ROW__INIT, *rows[] = {&row};
    Metrics__Table table = METRICS__TABLE__INIT;

    begin("enhanced");
    table.space = column.metric = "a";
    table.n_columns = table.n_rows = 1;
    table.columns = columns;
    table.rows = rows;
    ck_assert_int_eq(metrics_put_table(metrics, &table), -EPROTO);
    end();
}

SUITE(.set_up = world_open, .tear_down = world_close);
