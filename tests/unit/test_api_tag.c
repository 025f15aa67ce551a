/* Test adding, removing and listing tags on every resource that has them. */
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

static char *run_task(void)
{
    json_t *json = ecs_ok("RunTask", "{\"taskDefinition\":\"web:1\"}");
    char *arn = mem_string(text_at(json, "tasks.0.taskArn"));

    json_decref(json);
    return arn;
}

/* The caller frees the result. */
static char *arn_of(int kind)
{
    static const char *const arns[] = {ARN "cluster/default", ARN "service/default/web",
                                       ARN "container-instance/default/" WORKERS "2",
                                       ARN "task-definition/web:1"};

    return kind == 4 ? run_task() : mem_string(arns[kind]);
}

static size_t tag_count(const char *arn)
{
    json_t *json = ecs_ok("ListTagsForResource", "{\"resourceArn\":\"%s\"}", arn);
    size_t count = count_at(json, "tags");

    json_decref(json);
    return count;
}

TEST(everything_has_tags, .rows = 5)
{
    char *arn = arn_of(_i);
    size_t before;
    json_t *json;

    do_ok("CreateService",
          "{\"serviceName\":\"web\",\"taskDefinition\":\"web\",\"desiredCount\":0}");
    before = tag_count(arn);
    json =
        ecs_ok("TagResource",
               "{\"resourceArn\":\"%s\",\"tags\":[{\"key\":\"a\",\"value\":\"1\"},{\"key\":\"b\","
               "\"value\":\"2\"}]}",
               arn);
    ck_assert_uint_eq(json_object_size(json), 0); /* ECS answers {}. */
    json_decref(json);
    json_decref(ecs_ok("TagResource",
                       "{\"resourceArn\":\"%s\",\"tags\":[{\"key\":\"b\",\"value\":\"3\"}]}", arn));
    ck_assert_uint_eq(tag_count(arn), before + 2);
    json_decref(ecs_ok("UntagResource", "{\"resourceArn\":\"%s\",\"tagKeys\":[\"a\",\"x\"]}", arn));
    json = ecs_ok("ListTagsForResource", "{\"resourceArn\":\"%s\"}", arn);
    ck_assert_uint_eq(count_at(json, "tags"), before + 1);
    ck_assert_str_eq(json_string_value(json_object_get(
                         json_array_get(json_object_get(json, "tags"), before), "value")),
                     "3");
    json_decref(json);
    free(arn);
}

static const struct {
    const char *action, *body, *type, *text;
} refusals[] = {
    {"TagResource", "{\"resourceArn\":\"web\",\"tags\":[{\"key\":\"a\"}]}",
     "InvalidParameterException", "Invalid arn syntax"},
    {"TagResource", "{\"resourceArn\":\"" ARN "service/web\",\"tags\":[{\"key\":\"a\"}]}",
     "InvalidParameterException", "Long arn format must be used for tagging operations"},
    {"TagResource", "{\"resourceArn\":\"" ARN "service/default/x\",\"tags\":[{\"key\":\"a\"}]}",
     "ResourceNotFoundException", "The specified service was not found."},
    {"ListTagsForResource", "{\"resourceArn\":\"" ARN "cluster/x\"}", "ClusterNotFoundException",
     "Cluster not found."},
    {"CreateService",
     "{\"serviceName\":\"web\",\"taskDefinition\":\"web\",\"desiredCount\":0,\"tags\":[{\"key\":"
     "\"cais:stop-first\",\"value\":\"yes\"}]}",
     "InvalidParameterException",
     "The tag cais:stop-first must be oldest, newest, fullest or balanced."},
};

TEST(invalid_tag_requests_are_refused, .rows = ROWS(refusals))
{
    ck_assert_ecs_refused(refusals[_i].action, refusals[_i].body, refusals[_i].type,
                          refusals[_i].text);
}

#define POOL "{\"resourceArn\":\"" ARN "capacity-provider/pool\""

TEST(a_capacity_provider_s_tags_can_be_changed_from_level_3)
{
    static const char tag[] = POOL ",\"tags\":[{\"key\":\"a\",\"value\":\"1\"}]}";
    json_t *json;

    world_reopen_at(2, open_cluster);
    do_ok("CreateCapacityProvider",
          "{\"name\":\"pool\",\"autoScalingGroupProvider\":{\"autoScalingGroupArn\":\"pool\"},"
          "\"tags\":[{\"key\":\"k\",\"value\":\"v\"}]}");
    ck_assert_uint_eq(tag_count(ARN "capacity-provider/pool"), 1);
    ck_assert_ecs_refused("TagResource", tag, "InvalidParameterException",
                          "Tagging a capacity provider requires cluster level 3.");
    world_upgrade();
    do_ok("TagResource", tag);
    do_ok("UntagResource", POOL ",\"tagKeys\":[\"k\"]}");
    json = ecs_ok("DescribeCapacityProviders",
                  "{\"capacityProviders\":[\"pool\"],\"include\":[\"TAGS\"]}");
    ck_assert_uint_eq(count_at(json, "capacityProviders.0.tags"), 1);
    ck_assert_str_eq(text_at(json, "capacityProviders.0.tags.0.key"), "a");
    json_decref(json);
    do_ok("DeleteCapacityProvider", "{\"capacityProvider\":\"pool\"}");
    ck_assert_ecs_refused("TagResource", tag, "ResourceNotFoundException",
                          "The specified capacity provider was not found.");
}

TEST(a_service_s_own_tags_are_checked_when_they_change_too)
{
    do_ok("CreateService",
          "{\"serviceName\":\"web\",\"taskDefinition\":\"web\",\"desiredCount\":0}");
    ck_assert_ecs_refused("TagResource",
                          "{\"resourceArn\":\"" ARN "service/default/web\",\"tags\":[{\"key\":"
                          "\"cais:stop-first\",\"value\":\"me\"}]}",
                          "InvalidParameterException",
                          "The tag cais:stop-first must be oldest, newest, fullest or balanced.");
    ck_assert_uint_eq(tag_count(ARN "service/default/web"), 0);
}

/* ---- tags of new tasks (web:1 has the tag team=quay) */

static void ck_assert_tags(const char *task, const char *expected)
{
    json_t *json = ecs_ok("DescribeTasks", "{\"tasks\":[\"%s\"],\"include\":[\"TAGS\"]}", task);
    scope(buffer_fini) struct buffer text = {0};
    json_t *tag;
    size_t i;

    json_array_foreach(at(json, "tasks.0.tags"), i, tag)
    {
        buffer_append_format(&text, "%s=%s;", text_at(tag, "key"), text_at(tag, "value"));
    }
    ck_assert_str_eq(buffer_text(&text), expected);
    json_decref(json);
}

#define REQUEST_TAGS "\"tags\":[{\"key\":\"a\",\"value\":\"1\"}]"

static const struct {
    const char *members, *tags;
} standalone[] = {
    {"\"tags\":[]", ""},
    {REQUEST_TAGS, "a=1;"},
    {REQUEST_TAGS ",\"propagateTags\":\"NONE\",\"enableECSManagedTags\":false", "a=1;"},
    {REQUEST_TAGS ",\"propagateTags\":\"TASK_DEFINITION\"", "a=1;team=quay;"},
    {"\"tags\":[{\"key\":\"team\",\"value\":\"me\"}],\"propagateTags\":\"TASK_DEFINITION\"",
     "team=me;"},
    {REQUEST_TAGS ",\"enableECSManagedTags\":true", "a=1;aws:ecs:clusterName=default;"},
};

TEST(a_standalone_task_gets_the_requested_tags, .rows = ROWS(standalone))
{
    static const char *const actions[] = {"RunTask", "StartTask"};

    for (int i = 0; i < 2; i++) {
        json_t *json =
            ecs_ok(actions[i], "{\"taskDefinition\":\"web\",%s%s}",
                   i ? "\"containerInstances\":[\"" WORKERS "1\"]," : "", standalone[_i].members);

        ck_assert_tags(text_at(json, "tasks.0.taskArn"), standalone[_i].tags);
        json_decref(json);
    }
}

static const struct {
    const char *members, *tags;
} service_cases[] = {
    {"\"propagateTags\":\"NONE\"", ""},
    {"\"propagateTags\":\"SERVICE\"", "a=1;"},
    {"\"propagateTags\":\"TASK_DEFINITION\"", "team=quay;"},
    {"\"propagateTags\":\"SERVICE\",\"enableECSManagedTags\":true",
     "a=1;aws:ecs:clusterName=default;aws:ecs:serviceName=web;"},
};

TEST(new_tasks_get_tags_by_the_current_settings_of_their_service, .rows = ROWS(service_cases))
{
    char ids[WORLD_WORKERS][33];

    do_ok("CreateService",
          "{\"serviceName\":\"web\",\"taskDefinition\":\"web\",\"desiredCount\":0," REQUEST_TAGS
          "}");
    json_decref(ecs_ok("UpdateService", "{\"service\":\"web\",%s}", service_cases[_i].members));
    place_service(1, 1, ids);
    ck_assert_tags(ids[0], service_cases[_i].tags);
}

TEST(ecs_s_own_tags_are_not_for_users_and_do_not_count)
{
    struct buffer tags = {0};
    json_t *json;
    char *arn;

    for (int i = 0; i < 50; i++)
        buffer_append_format(&tags, "%s{\"key\":\"k%d\"}", i ? "," : "", i);
    json = ecs_ok("RunTask",
                  "{\"taskDefinition\":\"web\",\"enableECSManagedTags\":true,\"tags\":[%s]}",
                  buffer_text(&tags));
    arn = mem_string(text_at(json, "tasks.0.taskArn"));
    json_decref(json);
    ck_assert_uint_eq(tag_count(arn), 51);
    json_decref(ecs_ok("TagResource",
                       "{\"resourceArn\":\"%s\",\"tags\":[{\"key\":\"k0\",\"value\":\"1\"}]}",
                       arn));
    ck_assert_ecs_refused(
        "UntagResource",
        "{\"resourceArn\":\"" ARN "cluster/default\",\"tagKeys\":[\"aws:ecs:clusterName\"]}",
        "InvalidParameterException", "Tag keys starting with 'aws:' are reserved for system use.");
    buffer_fini(&tags);
    free(arn);
}

TEST(propagated_tags_count)
{
    struct buffer body = {0};

    buffer_append_format(&body, "{\"taskDefinition\":\"web\",\"propagateTags\":"
                                "\"TASK_DEFINITION\",\"tags\":[");
    for (int i = 0; i < 50; i++)
        buffer_append_format(&body, "%s{\"key\":\"k%d\"}", i ? "," : "", i);
    buffer_append_text(&body, "]}");
    ck_assert_ecs_refused("RunTask", buffer_text(&body), "InvalidParameterException",
                          "Tags can have at most 50 items, with those of the task definition.");
    buffer_fini(&body);
}

SUITE(.set_up = open_cluster, .tear_down = world_close);
