/* Test task definitions through the API. */
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

TEST(a_task_definition_is_echoed_with_its_revision)
{
    json_t *json = ecs_ok("DescribeTaskDefinition", "{\"taskDefinition\":\"web\"}");

    ck_assert_str_eq(text_at(json, "taskDefinition.taskDefinitionArn"),
                     ARN "task-definition/web:1");
    ck_assert_str_eq(text_at(json, "taskDefinition.status"), "ACTIVE");
    ck_assert_int_eq(number_at(json, "taskDefinition.revision"), 1);
    ck_assert_str_eq(text_at(json, "taskDefinition.containerDefinitions.0.image"), "busybox");
    ck_assert(json_is_true(at(json, "taskDefinition.containerDefinitions.0.essential")));
    ck_assert_str_eq(text_at(json, "taskDefinition.compatibilities.1"), "EC2");
    ck_assert(json_is_real(at(json, "taskDefinition.registeredAt")));
    ck_assert_uint_eq(count_at(json, "tags"), 0);
    json_decref(json);
    json = ecs_ok("DescribeTaskDefinition", "{\"taskDefinition\":\"" ARN "task-definition/web:1\","
                                            "\"include\":[\"TAGS\"]}");
    ck_assert_str_eq(text_at(json, "tags.0.value"), "quay");
    json_decref(json);
}

TEST(the_root_directory_beside_an_access_point_is_shown)
{
    json_t *json =
        ecs_ok("RegisterTaskDefinition",
               "{\"family\":\"files\",\"containerDefinitions\":[{\"name\":\"a\",\"image\":\"a\","
               "\"memory\":8}],\"volumes\":[{\"name\":\"v\",\"efsVolumeConfiguration\":{"
               "\"fileSystemId\":\"fs-12345678\",\"transitEncryption\":\"ENABLED\","
               "\"authorizationConfig\":{\"accessPointId\":\"fsap-12345678\"}}}]}");

    ck_assert_str_eq(text_at(json, "taskDefinition.volumes.0.efsVolumeConfiguration.rootDirectory"),
                     "/");
    json_decref(json);
}

TEST(ignored_exit_codes_are_echoed)
{
    json_t *json =
        ecs_ok("RegisterTaskDefinition",
               "{\"family\":\"often\",\"containerDefinitions\":[{\"name\":\"a\",\"image\":"
               "\"busybox\",\"memory\":32,\"restartPolicy\":{\"enabled\":true,"
               "\"ignoredExitCodes\":[3,0]}}]}");
    json_t *codes =
        at(json, "taskDefinition.containerDefinitions.0.restartPolicy.ignoredExitCodes");

    ck_assert_uint_eq(json_array_size(codes), 2);
    ck_assert_int_eq(json_integer_value(json_array_get(codes, 0)), 3);
    ck_assert_int_eq(json_integer_value(json_array_get(codes, 1)), 0);
    json_decref(json);
}

TEST(a_deregistered_revision_is_inactive_and_no_longer_the_newest)
{
    json_t *json;

    register_web();
    json = ecs_ok("DeregisterTaskDefinition", "{\"taskDefinition\":\"web:2\"}");
    ck_assert_str_eq(text_at(json, "taskDefinition.status"), "INACTIVE");
    ck_assert(json_is_real(at(json, "taskDefinition.deregisteredAt")));
    json_decref(json);
    json = ecs_ok("DescribeTaskDefinition", "{\"taskDefinition\":\"web\"}");
    ck_assert_int_eq(number_at(json, "taskDefinition.revision"), 1);
    json_decref(json);
    json = ecs_ok("ListTaskDefinitions", "{\"status\":\"INACTIVE\"}");
    ck_assert_uint_eq(count_at(json, "taskDefinitionArns"), 1);
    ck_assert_str_eq(text_at(json, "taskDefinitionArns.0"), ARN "task-definition/web:2");
    json_decref(json);
}

TEST(an_inactive_revision_is_deleted_and_an_active_one_is_not)
{
    json_t *json;

    register_web();
    json_decref(ecs_ok("DeregisterTaskDefinition", "{\"taskDefinition\":\"web:2\"}"));
    json = ecs_ok("DeleteTaskDefinitions",
                  "{\"taskDefinitions\":[\"web:1\",\"web:2\",\"web:9\",\"web\"]}");
    ck_assert_uint_eq(count_at(json, "taskDefinitions"), 1);
    ck_assert_int_eq(number_at(json, "taskDefinitions.0.revision"), 2);
    ck_assert_str_eq(text_at(json, "taskDefinitions.0.status"), "DELETE_IN_PROGRESS");
    ck_assert(json_is_real(at(json, "taskDefinitions.0.deleteRequestedAt")));
    ck_assert_uint_eq(count_at(json, "failures"), 3);
    ck_assert_str_eq(text_at(json, "failures.0.arn"), "web:1");
    ck_assert_ptr_nonnull(strstr(text_at(json, "failures.0.reason"), "still in ACTIVE status"));
    ck_assert_ptr_nonnull(strstr(text_at(json, "failures.1.reason"), "does not exist"));
    ck_assert_ptr_nonnull(strstr(text_at(json, "failures.2.reason"), "identifier is invalid"));
    json_decref(json);
    json = ecs_ok("ListTaskDefinitions", "{\"status\":\"INACTIVE\"}");
    ck_assert_uint_eq(count_at(json, "taskDefinitionArns"), 0);
    json_decref(json);
    json = ecs_ok("ListTaskDefinitions", "{\"status\":\"DELETE_IN_PROGRESS\"}");
    ck_assert_str_eq(text_at(json, "taskDefinitionArns.0"), ARN "task-definition/web:2");
    json_decref(json);
    json = ecs_ok("DescribeTaskDefinition", "{\"taskDefinition\":\"web:1\"}");
    ck_assert_str_eq(text_at(json, "taskDefinition.status"), "ACTIVE");
    json_decref(json);
}

TEST(a_task_definition_that_is_not_there_cannot_be_described)
{
    ck_assert_ecs_refused("DescribeTaskDefinition", "{\"taskDefinition\":\"api\"}",
                          "ClientException", "Unable to describe task definition.");
    ck_assert_ecs_refused("DescribeTaskDefinition", "{\"taskDefinition\":\"web:9\"}",
                          "ClientException", "Unable to describe task definition.");
}

/* The expected family and revision of each result, in order. */
static const struct {
    const char *label;
    const char *members; /* JSON members of the request. */
    const char *listed;
} listings[] = {
    {"by family, then revision", "\"maxResults\":100", "web:1 web:2 web:3 web-b:1 web-b:2 "},
    {"in pages", "\"maxResults\":2", "web:1 web:2 web:3 web-b:1 web-b:2 "},
    {"newest first", "\"sort\":\"DESC\"", "web-b:2 web-b:1 web:3 web:2 web:1 "},
    {"newest first in pages", "\"sort\":\"DESC\",\"maxResults\":2",
     "web-b:2 web-b:1 web:3 web:2 web:1 "},
    {"in pages of one", "\"sort\":\"DESC\",\"maxResults\":1", "web-b:2 web-b:1 web:3 web:2 web:1 "},
    {"one family, by its whole name", "\"familyPrefix\":\"web\"", "web:1 web:2 web:3 "},
    {"one family in pages", "\"familyPrefix\":\"web\",\"maxResults\":1", "web:1 web:2 web:3 "},
    {"one family backwards", "\"familyPrefix\":\"web-b\",\"sort\":\"DESC\",\"maxResults\":1",
     "web-b:2 web-b:1 "},
    {"a family that is not there", "\"familyPrefix\":\"we\"", ""},
};

static void append_page(json_t *json, struct buffer *out)
{
    for (size_t i = 0; i < count_at(json, "taskDefinitionArns"); i++) {
        const char *arn = json_string_value(json_array_get(at(json, "taskDefinitionArns"), i));

        buffer_append_format(out, "%s ", arn + strlen(ARN "task-definition/"));
    }
}

TEST(task_definitions_are_listed_in_either_order, .rows = ROWS(listings))
{
    struct buffer listed = {0};
    char token[600] = "";

    register_web();
    register_web();
    for (int i = 0; i < 2; i++)
        do_ok("RegisterTaskDefinition", "{\"family\":\"web-b\",\"containerDefinitions\":[{"
                                        "\"name\":\"a\",\"image\":\"b\",\"memory\":64}]}");
    do {
        json_t *json = ecs_ok("ListTaskDefinitions", "{%s%s}", listings[_i].members, token);

        append_page(json, &listed);
        token[0] = '\0';
        if (at(json, "nextToken"))
            snprintf(token, sizeof token, ",\"nextToken\":\"%s\"", text_at(json, "nextToken"));
        json_decref(json);
    } while (token[0]);
    ck_assert_msg(strcmp(buffer_text(&listed), listings[_i].listed) == 0, "%s: %s",
                  listings[_i].label, buffer_text(&listed));
    buffer_fini(&listed);
}

/* "web" and "web-b" have an ACTIVE revision, "old" and "web-a" have none. */
static const struct {
    const char *label;
    const char *members; /* JSON members of the request. */
    const char *listed;
} families[] = {
    {"all, by name", "\"maxResults\":100", "old web web-a web-b "},
    {"all, by that name", "\"status\":\"ALL\"", "old web web-a web-b "},
    {"in pages", "\"maxResults\":1", "old web web-a web-b "},
    {"with an ACTIVE revision", "\"status\":\"ACTIVE\",\"maxResults\":1", "web web-b "},
    {"without one", "\"status\":\"INACTIVE\"", "old web-a "},
    {"what begins alike", "\"familyPrefix\":\"web-\"", "web-a web-b "},
    {"the same in pages", "\"familyPrefix\":\"we\",\"maxResults\":1", "web web-a web-b "},
    {"both", "\"familyPrefix\":\"web\",\"status\":\"INACTIVE\"", "web-a "},
    {"none", "\"familyPrefix\":\"x\"", ""},
};

static void register_families(void)
{
    static const char *const names[] = {"web-b", "web-a", "old"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        json_decref(ecs_ok("RegisterTaskDefinition",
                           "{\"family\":\"%s\",\"containerDefinitions\":[{\"name\":\"a\","
                           "\"image\":\"b\",\"memory\":64}]}",
                           names[i]));
    do_ok("DeregisterTaskDefinition", "{\"taskDefinition\":\"web-a:1\"}");
    do_ok("DeregisterTaskDefinition", "{\"taskDefinition\":\"old:1\"}");
}

TEST(families_are_listed_by_prefix_and_status, .rows = ROWS(families))
{
    struct buffer listed = {0};
    char token[600] = "";

    register_families();
    do {
        json_t *json = ecs_ok("ListTaskDefinitionFamilies", "{%s%s}", families[_i].members, token);

        for (size_t i = 0; i < count_at(json, "families"); i++)
            buffer_append_format(&listed, "%s ",
                                 json_string_value(json_array_get(at(json, "families"), i)));
        token[0] = '\0';
        if (at(json, "nextToken"))
            snprintf(token, sizeof token, ",\"nextToken\":\"%s\"", text_at(json, "nextToken"));
        json_decref(json);
    } while (token[0]);
    ck_assert_msg(strcmp(buffer_text(&listed), families[_i].listed) == 0, "%s: %s",
                  families[_i].label, buffer_text(&listed));
    buffer_fini(&listed);
}

TEST(a_page_of_families_does_not_go_on_with_another_prefix)
{
    json_t *json;
    char *body;

    register_families();
    json = ecs_ok("ListTaskDefinitionFamilies", "{\"familyPrefix\":\"web\",\"maxResults\":1}");
    body =
        mem_format("{\"familyPrefix\":\"old\",\"nextToken\":\"%s\"}", text_at(json, "nextToken"));
    ck_assert_ecs_refused("ListTaskDefinitionFamilies", body, "InvalidParameterException", "token");
    free(body);
    json_decref(json);
}

SUITE(.set_up = open_cluster, .tear_down = world_close);
