/* Test how managers store and show the public and IPv6 addresses that workers report. */
#include "proto/codec/message.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

static void set_up(void)
{
    world_open();
    register_worker(1); /* At 127.0.0.1. */
    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"web\",\"networkMode\":\"awsvpc\",\"containerDefinitions\":[{"
                       "\"name\":\"app\",\"image\":\"busybox\",\"memory\":64,"
                       "\"portMappings\":[{\"containerPort\":80}]}]}"));
}

/* Run a task whose worker reports these addresses and maps port 80 to 61001. Return the
 * DescribeTasks response, which the caller frees. */
static json_t *describe_reported(const char *public_address, const char *ipv6_address)
{
    json_t *json = ecs_ok("RunTask", "{\"taskDefinition\":\"web\",\"networkConfiguration\":{"
                                     "\"awsvpcConfiguration\":{\"subnets\":[\"subnet-us-east-1a\"],"
                                     "\"assignPublicIp\":\"DISABLED\"}}}");
    scope(text_free) char *arn = mem_string(text_at(json, "tasks.0.taskArn"));
    State__NetworkInterface interface = STATE__NETWORK_INTERFACE__INIT;
    State__Binding binding = STATE__BINDING__INIT, *bindings[] = {&binding};
    State__Container container = STATE__CONTAINER__INIT, *containers[] = {&container};
    Command__TaskReport report = COMMAND__TASK_REPORT__INIT, *reports[] = {&report};
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    json_decref(json);
    interface.address = "10.81.3.2";
    interface.public_address = (char *)public_address;
    interface.ipv6_address = (char *)ipv6_address;
    binding.address = "127.0.0.1";
    binding.container_port = 80;
    binding.host_port = 61001;
    container.name = "app";
    container.bindings = bindings;
    container.n_bindings = 1;
    report.task_id = strrchr(arn, '/') + 1;
    report.state = container.state = STATE__TASK_STATE__TASK_RUNNING;
    report.interface = &interface;
    report.containers = containers;
    report.n_containers = 1;
    body.worker_seq = body.session = 1;
    body.reports = reports;
    body.n_reports = 1;
    command.body_case = COMMAND__COMMAND__BODY_REPORT_TASKS;
    command.report_tasks = &body;
    world_do(&command);
    return ecs_ok("DescribeTasks", "{\"tasks\":[\"%s\"]}", arn);
}

static const struct {
    const char *public_address;
    size_t bindings;
} shown[] = {{"127.0.0.1", 1}, {"192.0.2.100", 0}, {"", 0}};

TEST(bindings_are_shown_if_the_public_address_is_the_worker_s, .rows = ROWS(shown))
{
    json_t *json = describe_reported(shown[_i].public_address, "");

    ck_assert_uint_eq(count_at(json, "tasks.0.containers.0.networkBindings"), shown[_i].bindings);
    json_decref(json);
}

TEST(an_overlong_reported_address_is_truncated)
{
    scope(text_free) char *long_text = mem_format("%01000d", 0);
    json_t *json = describe_reported(long_text, long_text);

    ck_assert_uint_eq(strlen(text_at(json, "tasks.0.containers.0.networkInterfaces.0.ipv6Address")),
                      64);
    json_decref(json);
}

SUITE(.set_up = set_up, .tear_down = world_close);
