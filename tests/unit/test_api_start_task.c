/* Test StartTask: placement on the named container instances, and failure reasons. */
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

static void set_up(void)
{
    world_open();
    for (int i = 1; i <= WORLD_WORKERS; i++)
        register_worker(i);
    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"job\",\"containerDefinitions\":[{\"name\":\"app\",\"image\":"
                       "\"busybox\",\"cpu\":3000,\"memory\":64}]}"));
}

static void tear_down(void)
{
    world_close();
}

TEST(a_task_is_started_on_each_instance_named)
{
    json_t *json =
        ecs_ok("StartTask", "{\"taskDefinition\":\"job\",\"containerInstances\":[\"" WORKERS
                            "3\",\"" ARN "container-instance/default/" WORKERS
                            "1\"],\"startedBy\":\"me\",\"group\":\"batch\",\"tags\":[{"
                            "\"key\":\"k\",\"value\":\"v\"}],\"overrides\":{"
                            "\"containerOverrides\":[{\"name\":\"app\",\"command\":["
                            "\"true\"]}]}}");

    ck_assert_uint_eq(count_at(json, "failures"), 0);
    ck_assert_uint_eq(count_at(json, "tasks"), 2);
    ck_assert_str_eq(text_at(json, "tasks.0.containerInstanceArn"),
                     ARN "container-instance/default/" WORKERS "3");
    ck_assert_str_eq(text_at(json, "tasks.1.containerInstanceArn"),
                     ARN "container-instance/default/" WORKERS "1");
    ck_assert_str_eq(text_at(json, "tasks.0.startedBy"), "me");
    ck_assert_str_eq(text_at(json, "tasks.0.group"), "batch");
    ck_assert_str_eq(text_at(json, "tasks.0.tags.0.value"), "v");
    ck_assert_str_eq(text_at(json, "tasks.0.overrides.containerOverrides.0.command.0"), "true");
    json_decref(json);
    json = ecs_ok("DescribeContainerInstances", "{\"containerInstances\":[\"" WORKERS "3\"]}");
    ck_assert_int_eq(number_at(json, "containerInstances.0.pendingTasksCount"), 1);
    ck_assert_int_eq(number_at(json, "containerInstances.0.remainingResources.0.integerValue"),
                     WORKER_CPU - 3000);
    json_decref(json);
}

/* Level 3 takes such a name for a file. */
TEST(a_secret_without_a_path_needs_no_worker_for_files, .rows = 2)
{
    json_t *json;

    world_reopen_at(_i ? 3 : CURRENT_LEVEL, set_up);
    json_decref(
        ecs_ok("RegisterTaskDefinition",
               "{\"family\":\"f\",\"containerDefinitions\":[{\"name\":\"app\",\"image\":\"i\","
               "\"memory\":64,\"secrets\":[{\"name\":\"file:key\",\"valueFrom\":\"s\"}]}]}"));
    json =
        ecs_ok("StartTask", "{\"taskDefinition\":\"f\",\"containerInstances\":[\"" WORKERS "1\"]}");
    ck_assert_uint_eq(count_at(json, "tasks"), _i == 0);
    json_decref(json);
}

TEST(a_task_that_was_not_started_is_a_failure_with_its_reason)
{
    json_t *json;

    lose_worker(2);
    json = ecs_ok("StartTask", "{\"taskDefinition\":\"job\",\"containerInstances\":[\"" HEX32
                               "\",\"" WORKERS "1\",\"" WORKERS "1\",\"" WORKERS "2\"]}");
    ck_assert_uint_eq(count_at(json, "tasks"), 1);
    ck_assert_str_eq(text_at(json, "tasks.0.group"), "family:job");
    ck_assert_uint_eq(count_at(json, "failures"), 3);
    ck_assert_str_eq(text_at(json, "failures.0.arn"), ARN "container-instance/default/" HEX32);
    ck_assert_str_eq(text_at(json, "failures.0.reason"), "MISSING");
    ck_assert_str_eq(text_at(json, "failures.1.arn"),
                     ARN "container-instance/default/" WORKERS "1");
    ck_assert_str_eq(text_at(json, "failures.1.reason"), "RESOURCE:CPU");
    ck_assert_str_eq(text_at(json, "failures.2.reason"), "AGENT");
    json_decref(json);
}

TEST(a_worker_that_does_not_know_firelens_gets_no_task_with_it)
{
    json_t *json;

    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"job\",\"containerDefinitions\":[{\"name\":\"app\",\"image\":"
                       "\"i\",\"memory\":64,\"firelensConfiguration\":{\"type\":\"fluentd\"}}]}"));
    json = ecs_ok("StartTask",
                  "{\"taskDefinition\":\"job\",\"containerInstances\":[\"" WORKERS "1\"]}");
    ck_assert_uint_eq(count_at(json, "tasks"), 0);
    ck_assert_str_eq(text_at(json, "failures.0.reason"), "ATTRIBUTE");
    json_decref(json);
}

TEST(a_worker_without_the_file_system_gets_no_task_with_it)
{
    json_t *json;

    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"job\",\"containerDefinitions\":[{\"name\":\"app\",\"image\":"
                       "\"i\",\"memory\":64}],\"volumes\":[{\"name\":\"v\","
                       "\"efsVolumeConfiguration\":{\"fileSystemId\":\"fs-1\"}}]}"));
    json = ecs_ok("StartTask",
                  "{\"taskDefinition\":\"job\",\"containerInstances\":[\"" WORKERS "1\"]}");
    ck_assert_uint_eq(count_at(json, "tasks"), 0);
    ck_assert_str_eq(text_at(json, "failures.0.reason"), "ATTRIBUTE");
    json_decref(json);
}

static const struct {
    const char *body;
    const char *type;
    const char *substring;
} refused[] = {
    {"{\"taskDefinition\":\"job\"}", "InvalidParameterException", "cannot be empty"},
    {"{\"taskDefinition\":\"job\",\"containerInstances\":[\"short\"]}", "InvalidParameterException",
     "length"},
    {"{\"containerInstances\":[\"" HEX32 "\"]}", "ClientException", "TaskDefinition"},
    {"{\"taskDefinition\":\"none\",\"containerInstances\":[\"" HEX32 "\"]}", "ClientException",
     "TaskDefinition not found."},
    {"{\"taskDefinition\":\"job\",\"containerInstances\":[\"" HEX32 "\"],\"group\":\"service:a\"}",
     "InvalidParameterException", "group"},
    {"{\"taskDefinition\":\"job\",\"cluster\":\"red\",\"containerInstances\":[\"" HEX32 "\"]}",
     "ClusterNotFoundException", "Cluster not found."},
};

TEST(invalid_start_task_requests_are_refused, .rows = ROWS(refused))
{
    ck_assert_ecs_refused("StartTask", refused[_i].body, refused[_i].type, refused[_i].substring);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
