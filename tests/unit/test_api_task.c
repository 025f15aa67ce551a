/* Test tasks through the API. */
#include "server/api/ecs/task/execute.h"
#include "server/api/sts/session.h"
#include "server/system/random_bytes.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

TEST(run_task_returns_the_whole_task)
{
    json_t *json =
        ecs_ok("RunTask", "{\"taskDefinition\":\"web:1\",\"startedBy\":\"me\","
                          "\"enableExecuteCommand\":true,\"tags\":[{\"key\":"
                          "\"k\",\"value\":\"v\"}],\"overrides\":{\"containerOverrides\":[{"
                          "\"name\":\"app\",\"command\":[\"true\"]}]}}");

    ck_assert_uint_eq(count_at(json, "failures"), 0);
    ck_assert_int_eq(
        strncmp(text_at(json, "tasks.0.taskArn"), ARN "task/default/", strlen(ARN "task/default/")),
        0);
    ck_assert_str_eq(text_at(json, "tasks.0.clusterArn"), ARN "cluster/default");
    ck_assert_str_eq(text_at(json, "tasks.0.taskDefinitionArn"), ARN "task-definition/web:1");
    ck_assert_str_eq(text_at(json, "tasks.0.containerInstanceArn"),
                     ARN "container-instance/default/" WORKERS "1");
    ck_assert_str_eq(text_at(json, "tasks.0.availabilityZone"), "us-east-1a");
    ck_assert_str_eq(text_at(json, "tasks.0.desiredStatus"), "RUNNING");
    ck_assert_str_eq(text_at(json, "tasks.0.group"), "family:web");
    ck_assert_str_eq(text_at(json, "tasks.0.startedBy"), "me");
    ck_assert(json_is_true(at(json, "tasks.0.enableExecuteCommand")));
    ck_assert_str_eq(text_at(json, "tasks.0.launchType"), "EC2");
    ck_assert_str_eq(text_at(json, "tasks.0.connectivity"), "CONNECTED");
    ck_assert_str_eq(text_at(json, "tasks.0.cpu"), "128");
    ck_assert_str_eq(text_at(json, "tasks.0.memory"), "64");
    ck_assert_str_eq(text_at(json, "tasks.0.attributes.0.value"), "x86_64");
    ck_assert_str_eq(text_at(json, "tasks.0.tags.0.key"), "k");
    ck_assert_str_eq(text_at(json, "tasks.0.overrides.containerOverrides.0.command.0"), "true");
    ck_assert_uint_eq(count_at(json, "tasks.0.overrides.containerOverrides"), 1);
    ck_assert_str_eq(text_at(json, "tasks.0.containers.0.name"), "app");
    ck_assert_str_eq(text_at(json, "tasks.0.containers.0.image"), "busybox");
    ck_assert_str_eq(text_at(json, "tasks.0.containers.0.lastStatus"), "PENDING");
    ck_assert_uint_eq(count_at(json, "tasks.0.containers.0.networkBindings"), 0);
    ck_assert_int_eq(number_at(json, "tasks.0.version"), 1);
    ck_assert(json_is_real(at(json, "tasks.0.createdAt")));
    ck_assert_ptr_null(at(json, "tasks.0.startedAt"));
    ck_assert_ptr_null(at(json, "tasks.0.stopCode"));
    json_decref(json);
}

/* web:1 is one container `app` with 128 cpu units and 64 MiB. */
static const struct {
    const char *overrides, *cpu, *memory;
} sizes[] = {
    {"{}", "128", "64"},
    {"{\"cpu\":\"0.5 vCPU\",\"memory\":\"1GB\"}", "512", "1024"},
    {"{\"containerOverrides\":[{\"name\":\"app\",\"cpu\":256,\"memoryReservation\":32}]}", "256",
     "32"},
};

TEST(overrides_determine_the_size_of_a_task, .rows = ROWS(sizes))
{
    json_t *json =
        ecs_ok("RunTask", "{\"taskDefinition\":\"web\",\"overrides\":%s}", sizes[_i].overrides);

    ck_assert_str_eq(text_at(json, "tasks.0.cpu"), sizes[_i].cpu);
    ck_assert_str_eq(text_at(json, "tasks.0.memory"), sizes[_i].memory);
    json_decref(json);
    ck_assert_ecs_refused(
        "RunTask",
        "{\"taskDefinition\":\"web\",\"overrides\":{\"containerOverrides\":[{\"name\":\"x\"}]}}",
        "InvalidParameterException",
        "Override for container named x is not a container in the TaskDefinition.");
}

TEST(the_same_token_gets_the_same_task)
{
    char *first = run_one(",\"clientToken\":\"t1\"");
    char *again = run_one(",\"clientToken\":\"t1\"");
    char *other = run_one(",\"clientToken\":\"t2\"");
    struct reply reply =
        ecs("RunTask", "{\"taskDefinition\":\"web:1\",\"count\":2,\"clientToken\":\"t1\"}");
    json_t *json = json_loads(reply.body, 0, NULL);

    ck_assert_str_eq(first, again);
    ck_assert_str_ne(first, other);
    ck_assert_refused(&reply, 400, "ConflictException", "");
    ck_assert_str_eq(text_at(json, "resourceIds.0"), first);
    json_decref(json);
    free(reply.body);
    free(first);
    free(again);
    free(other);
}

/* Check the fields that the tasks-running and tasks-stopped waiters poll. */
TEST(a_task_runs_and_stops)
{
    char *arn = run_one("");
    json_t *json;

    report(arn, 1, STATE__TASK_STATE__TASK_RUNNING, 0);
    json = ecs_ok("DescribeTasks", "{\"tasks\":[\"%s\"]}", arn);
    ck_assert_str_eq(text_at(json, "tasks.0.lastStatus"), "RUNNING");
    ck_assert_str_eq(text_at(json, "tasks.0.containers.0.lastStatus"), "RUNNING");
    ck_assert_str_eq(text_at(json, "tasks.0.containers.0.networkBindings.0.bindIP"), "127.0.0.1");
    ck_assert_int_eq(number_at(json, "tasks.0.containers.0.networkBindings.0.hostPort"), 32768);
    ck_assert_str_eq(text_at(json, "tasks.0.containers.0.networkBindings.0.protocol"), "tcp");
    ck_assert(json_is_real(at(json, "tasks.0.startedAt")));
    ck_assert_uint_eq(count_at(json, "tasks.0.tags"), 0);
    json_decref(json);

    json = ecs_ok("StopTask", "{\"task\":\"%s\",\"reason\":\"enough\"}", arn);
    ck_assert_str_eq(text_at(json, "task.taskArn"), arn);
    ck_assert_str_eq(text_at(json, "task.desiredStatus"), "STOPPED");
    ck_assert_str_eq(text_at(json, "task.stopCode"), "UserInitiated");
    ck_assert_str_eq(text_at(json, "task.stoppedReason"), "enough");
    json_decref(json);

    report(arn, 1, STATE__TASK_STATE__TASK_STOPPED, 143);
    json = ecs_ok("DescribeTasks", "{\"tasks\":[\"%s\"]}", strrchr(arn, '/') + 1);
    ck_assert_str_eq(text_at(json, "tasks.0.lastStatus"), "STOPPED");
    ck_assert_int_eq(number_at(json, "tasks.0.containers.0.exitCode"), 143);
    ck_assert(json_is_real(at(json, "tasks.0.stoppedAt")));
    json_decref(json);
    free(arn);
}

TEST(a_task_that_is_not_there_is_missing)
{
    char *arn = run_one("");
    json_t *json = ecs_ok("DescribeTasks", "{\"tasks\":[\"" HEX32 "\",\"%s\"]}", arn);

    ck_assert_uint_eq(count_at(json, "tasks"), 1);
    ck_assert_str_eq(text_at(json, "failures.0.arn"), ARN "task/default/" HEX32);
    ck_assert_str_eq(text_at(json, "failures.0.reason"), "MISSING");
    json_decref(json);
    do_ok("CreateCluster", "{\"clusterName\":\"other\"}");
    json = ecs_ok("DescribeTasks", "{\"cluster\":\"other\",\"tasks\":[\"%s\"]}",
                  strrchr(arn, '/') + 1);
    ck_assert_uint_eq(count_at(json, "tasks"), 0);
    ck_assert_uint_eq(count_at(json, "failures"), 1);
    json_decref(json);
    free(arn);
}

/* There are three tasks, on workers 1, 2 and 3, all started by "me". The task on worker 3 is
 * stopped. */
static const struct {
    const char *filter;
    size_t count;
} task_lists[] = {
    {"", 2},
    {"\"desiredStatus\":\"RUNNING\"", 2},
    {"\"desiredStatus\":\"STOPPED\"", 1},
    {"\"desiredStatus\":\"PENDING\"", 0},
    {"\"family\":\"web\"", 2},
    {"\"family\":\"we\"", 0},
    {"\"startedBy\":\"me\"", 2},
    {"\"startedBy\":\"you\"", 0},
    {"\"launchType\":\"EC2\"", 2},
    {"\"launchType\":\"FARGATE\"", 0},
    {"\"containerInstance\":\"" WORKERS "2\"", 1},
    {"\"containerInstance\":\"" ARN "container-instance/default/" WORKERS "3\"", 0},
    {"\"containerInstance\":\"" WORKERS "3\",\"desiredStatus\":\"STOPPED\"", 1},
    {"\"containerInstance\":\"" WORKERS "2\",\"desiredStatus\":\"STOPPED\"", 0},
};

TEST(tasks_are_listed_by_each_filter, .rows = ROWS(task_lists))
{
    json_t *json =
        ecs_ok("RunTask", "{\"taskDefinition\":\"web:1\",\"count\":3,\"startedBy\":\"me\"}");
    const char *last = text_at(json, "tasks.2.taskArn");

    ck_assert_uint_eq(count_at(json, "tasks"), 3);
    json_decref(ecs_ok("StopTask", "{\"task\":\"%s\"}", last));
    report(last, 3, STATE__TASK_STATE__TASK_STOPPED, 0);
    json_decref(json);
    json = ecs_ok("ListTasks", "{%s}", task_lists[_i].filter);
    ck_assert_msg(count_at(json, "taskArns") == task_lists[_i].count, "%s: %zu",
                  task_lists[_i].filter, count_at(json, "taskArns"));
    ck_assert_ptr_null(at(json, "nextToken"));
    json_decref(json);
}

TEST(filters_that_name_what_is_not_there_are_refused)
{
    ck_assert_ecs_refused("ListTasks", "{\"serviceName\":\"web\"}", "ServiceNotFoundException",
                          "Service not found.");
    ck_assert_ecs_refused("ListTasks", "{\"containerInstance\":\"" HEX32 "\"}",
                          "InvalidParameterException", "not found");
}

TEST(tasks_come_in_pages)
{
    json_t *json, *next;

    json_decref(ecs_ok("RunTask", "{\"taskDefinition\":\"web:1\",\"count\":3}"));
    json = ecs_ok("ListTasks", "{\"maxResults\":2}");
    ck_assert_uint_eq(count_at(json, "taskArns"), 2);
    next =
        ecs_ok("ListTasks", "{\"maxResults\":2,\"nextToken\":\"%s\"}", text_at(json, "nextToken"));
    ck_assert_uint_eq(count_at(next, "taskArns"), 1);
    ck_assert_ptr_null(at(next, "nextToken"));
    json_decref(next);
    json_decref(json);
}

TEST(a_command_needs_a_task)
{
    ck_assert_ecs_refused("ExecuteCommand",
                          "{\"task\":\"" ARN "task/default/" HEX32 "\",\"interactive\":true,"
                          "\"container\":\"app\",\"command\":\"ls /\"}",
                          "InvalidParameterException", "The referenced task was not found.");
}

TEST(a_command_s_ticket_expires_and_belongs_to_one_cluster)
{
    State__Settings ours = current_settings(), other = current_settings();
    Ask__Ticket ticket = ASK__TICKET__INIT;
    scope(text_free) char *text = NULL;
    Sts__Session *login;

    ours.ca_key = (ProtobufCBinaryData){1, (uint8_t[]){1}};
    other.ca_key = (ProtobufCBinaryData){1, (uint8_t[]){2}};
    ticket.expires_ms = 1000;
    ck_assert_int_eq(ticket_issue(&ours, &ticket.base, random_bytes, &text), 0);
    ck_assert(execute_ticket_open(&ours, text, 999, NULL));
    ck_assert(!execute_ticket_open(&ours, text, 1000, NULL));
    ck_assert(!execute_ticket_open(&other, text, 999, NULL));
    ck_assert_int_eq(login_open(&ours, text, &login), SESSION_INVALID);
}

SUITE(.set_up = open_cluster, .tear_down = world_close);
