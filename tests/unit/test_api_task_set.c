/* Test task sets through the API. */
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"

#define ARN         "arn:aws:ecs:us-east-1:000000000000:"
#define WEB_SERVICE "\"cluster\":\"default\",\"service\":\"web\""

static void do_ok(const char *action, const char *body)
{
    json_decref(ecs_ok(action, "%s", body));
}

/* Create the default cluster, web:1, and the EXTERNAL service "web" with 5 tasks. */
static void set_up(void)
{
    world_open();
    do_ok("CreateCluster", "{}");
    do_ok("RegisterTaskDefinition",
          "{\"family\":\"web\",\"containerDefinitions\":[{\"name\":\"app\",\"image\":\"busybox\","
          "\"cpu\":128,\"memory\":64}]}");
    do_ok("CreateService", "{\"serviceName\":\"web\",\"desiredCount\":5,"
                           "\"deploymentController\":{\"type\":\"EXTERNAL\"}}");
}

/* Create a task set at 50% scale and return its ID, which the caller frees. */
static char *create_set(void)
{
    json_t *json =
        ecs_ok("CreateTaskSet", "{" WEB_SERVICE ",\"taskDefinition\":\"web\",\"externalId\":"
                                "\"mine\",\"scale\":{\"value\":50,\"unit\":\"PERCENT\"},"
                                "\"tags\":[{\"key\":\"k\",\"value\":\"v\"}]}");
    char *id = mem_string(text_at(json, "taskSet.id"));

    json_decref(json);
    return id;
}

TEST(one_is_shown_as_ecs_shows_it)
{
    char *id = create_set();
    char arn[128];
    json_t *json = ecs_ok("DescribeTaskSets", "{" WEB_SERVICE "}");

    snprintf(arn, sizeof arn, ARN "task-set/default/web/%s", id);
    ck_assert_str_eq(text_at(json, "taskSets.0.taskSetArn"), arn);
    ck_assert_str_eq(text_at(json, "taskSets.0.status"), "ACTIVE");
    ck_assert_str_eq(text_at(json, "taskSets.0.taskDefinition"), ARN "task-definition/web:1");
    ck_assert_str_eq(text_at(json, "taskSets.0.externalId"), "mine");
    ck_assert_str_eq(text_at(json, "taskSets.0.scale.unit"), "PERCENT");
    ck_assert_int_eq(number_at(json, "taskSets.0.computedDesiredCount"), 3);
    ck_assert_int_eq(number_at(json, "taskSets.0.runningCount"), 0);
    ck_assert_str_eq(text_at(json, "taskSets.0.stabilityStatus"), "STABILIZING");
    ck_assert_uint_eq(count_at(json, "taskSets.0.tags"), 0);
    ck_assert_uint_eq(count_at(json, "taskSets.0.loadBalancers"), 0);
    json_decref(json);
    json = ecs_ok("DescribeTaskSets",
                  "{" WEB_SERVICE ",\"taskSets\":[\"%s\"],\"include\":[\"TAGS\"]}", arn);
    ck_assert_str_eq(text_at(json, "taskSets.0.tags.0.value"), "v");
    json_decref(json);
    free(id);
}

TEST(its_tags_can_be_changed)
{
    scope(text_free) char *id = create_set();
    scope(text_free) char *resource =
        mem_format("\"resourceArn\":\"" ARN "task-set/default/web/%s\"", id);
    json_t *json;

    json_decref(ecs_ok("TagResource", "{%s,\"tags\":[{\"key\":\"a\",\"value\":\"1\"}]}", resource));
    json_decref(ecs_ok("UntagResource", "{%s,\"tagKeys\":[\"k\"]}", resource));
    json = ecs_ok("ListTagsForResource", "{%s}", resource);
    ck_assert_uint_eq(count_at(json, "tags"), 1);
    json_decref(json);
    json = ecs_ok("DescribeTaskSets", "{" WEB_SERVICE ",\"include\":[\"TAGS\"]}");
    ck_assert_str_eq(text_at(json, "taskSets.0.tags.0.key"), "a");
    json_decref(json);
    ck_assert_ecs_refused("UntagResource",
                          "{\"resourceArn\":\"" ARN
                          "task-set/default/web/ecs-svc/1\",\"tagKeys\":[\"k\"]}",
                          "ResourceNotFoundException", "The specified task set was not found.");
}

TEST(a_service_shows_them_instead_of_deployments)
{
    char *id = create_set();
    json_t *json =
        ecs_ok("UpdateServicePrimaryTaskSet", "{" WEB_SERVICE ",\"primaryTaskSet\":\"%s\"}", id);

    ck_assert_str_eq(text_at(json, "taskSet.status"), "PRIMARY");
    json_decref(json);
    json = ecs_ok("DescribeServices", "{\"services\":[\"web\"]}");
    ck_assert_uint_eq(count_at(json, "services.0.deployments"), 0);
    ck_assert_uint_eq(count_at(json, "services.0.taskSets"), 1);
    ck_assert_str_eq(text_at(json, "services.0.taskSets.0.id"), id);
    ck_assert_str_eq(text_at(json, "services.0.taskDefinition"), ARN "task-definition/web:1");
    json_decref(json);
    free(id);
}

TEST(a_deleted_one_drains_at_no_scale)
{
    char *id = create_set();
    json_t *json =
        ecs_ok("DeleteTaskSet", "{" WEB_SERVICE ",\"taskSet\":\"%s\",\"force\":true}", id);

    ck_assert_str_eq(text_at(json, "taskSet.status"), "DRAINING");
    ck_assert_int_eq(number_at(json, "taskSet.computedDesiredCount"), 0);
    ck_assert_str_eq(text_at(json, "taskSet.stabilityStatus"), "STEADY_STATE");
    json_decref(json);
    free(id);
}

static const struct {
    const char *action;
    const char *body;
    const char *type;
    const char *text;
} refused[] = {
    {"DescribeTaskSets", "{\"service\":\"api\"}", "ServiceNotFoundException", "Service not found."},
    {"DescribeTaskSets", "{\"cluster\":\"red\",\"service\":\"web\"}", "ClusterNotFoundException",
     "Cluster not found."},
    {"UpdateTaskSet", "{" WEB_SERVICE ",\"taskSet\":\"ecs-svc/1\",\"scale\":{\"value\":1}}",
     "TaskSetNotFoundException", "Unable to find task set with id ecs-svc/1 on service web."},
    {"UpdateTaskSet", "{" WEB_SERVICE ",\"taskSet\":\"ecs-svc/1\"}", "InvalidParameterException",
     "Scale can not be blank."},
    {"UpdateTaskSet", "{" WEB_SERVICE ",\"taskSet\":\"ecs-svc/1\",\"scale\":{\"value\":100.5}}",
     "InvalidParameterException", "Scale value must be between 0 and 100."},
    {"DeleteTaskSet", "{" WEB_SERVICE ",\"taskSet\":\"web\"}", "InvalidParameterException",
     "Invalid task set identifier: web"},
    {"CreateTaskSet",
     "{" WEB_SERVICE ",\"taskDefinition\":\"web\",\"loadBalancers\":[{\"containerName\":\"app\"}]}",
     "InvalidParameterException", "loadBalancers: targetGroupArn can not be blank."},
    {"CreateService",
     "{\"serviceName\":\"x\",\"taskDefinition\":\"web\",\"deploymentController\":{\"type\":"
     "\"EXTERNAL\"}}",
     "InvalidParameterException",
     "taskDefinition can not be specified for services with an EXTERNAL deployment controller."},
};

TEST(each_error_is_ecs_s, .rows = ROWS(refused))
{
    ck_assert_ecs_refused(refused[_i].action, refused[_i].body, refused[_i].type, refused[_i].text);
}

SUITE(.set_up = set_up, .tear_down = world_close);
