/* Test AppSpec parsing: valid files as users write them, and errors for invalid ones. */
#include "server/services/codedeploy/api/app_spec.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "tests/unit/cases.h"

#define YAML(more)                                                                                 \
    "version: 0.0\nResources:\n  - TargetService:\n      Type: AWS::ECS::Service\n"                \
    "      Properties:\n        TaskDefinition: web:2\n        LoadBalancerInfo:\n"                \
    "          ContainerName: \"web\"\n          ContainerPort: 80\n" more
#define JSON(more)                                                                                 \
    "{\"version\":0.0,\"Resources\":[{\"TargetService\":{\"Type\":\"AWS::ECS::Service\","          \
    "\"Properties\":{\"TaskDefinition\":\"web:2\",\"LoadBalancerInfo\":{\"ContainerName\":"        \
    "\"web\",\"ContainerPort\":80}" more "}}}]}"

static const char *const good[] = {
    YAML(""),
    YAML("Hooks:\n"),
    YAML("        PlatformVersion:\n"),
    JSON(""),
    "\xef\xbb\xbf" YAML(""),
    "\xef\xbb\xbf" JSON(""),
    "# A comment.\r\nversion: '0.0'\r\nresources: # As the CLI's help has it.\r\n"
    "- web:\r\n    type: \"AWS::ECS::Service\"\r\n    properties:\r\n"
    "      taskDefinition: 'web:2'\r\n      loadBalancerInfo:\r\n        containerName: web\r\n"
    "        containerPort: '80'\r\n",
    "{\n\t\"version\": \"0.0\",\n\t\"Resources\": [{\n\t\t\"web\": {\"Type\": "
    "\"AWS::ECS::Service\",\n\t\t\"Properties\": {\"TaskDefinition\": \"web\\u003a2\", "
    "\"LoadBalancerInfo\":\n\t\t{\"ContainerName\": \"web\", \"ContainerPort\": 80}}}}],\n\t"
    "\"Hooks\": []\n}\n",
};

TEST(it_is_read_as_people_save_it, .rows = ROWS(good))
{
    char *problem = NULL;
    Command__AppSpec *spec = app_spec_read((struct bytes){good[_i], strlen(good[_i])}, &problem);

    ck_assert_msg(spec, "%s", problem);
    ck_assert_str_eq(spec->task_definition, "web:2");
    ck_assert_str_eq(spec->container_name, "web");
    ck_assert_uint_eq(spec->container_port, 80);
    ck_assert_str_eq(spec->platform_version, "");
    ck_assert_ptr_null(spec->network_configuration);
    command__app_spec__free_unpacked(spec, NULL);
}

TEST(network_and_capacity_are_read)
{
    static const char text[] =
        YAML("        PlatformVersion: LATEST\n        NetworkConfiguration:\n"
             "          AwsvpcConfiguration:\n            Subnets: [subnet-a, \"subnet-b\"]\n"
             "            SecurityGroups: [sg-1]\n            AssignPublicIp: DISABLED\n"
             "        CapacityProviderStrategy:\n          - Base: 1\n"
             "            CapacityProvider: FARGATE_SPOT\n            Weight: 2\n");
    const Ecs__AwsVpcConfiguration *vpc;
    char *problem = NULL;
    Command__AppSpec *spec = app_spec_read((struct bytes){text, strlen(text)}, &problem);

    ck_assert_msg(spec, "%s", problem);
    ck_assert_str_eq(spec->platform_version, "LATEST");
    vpc = spec->network_configuration->awsvpc_configuration;
    ck_assert_uint_eq(vpc->n_subnets, 2);
    ck_assert_str_eq(vpc->subnets[1], "subnet-b");
    ck_assert_str_eq(vpc->security_groups[0], "sg-1");
    ck_assert_int_eq(vpc->assign_public_ip, ECS__ASSIGN_PUBLIC_IP__VALUE__DISABLED);
    ck_assert_str_eq(spec->capacity_provider_strategy[0]->capacity_provider, "FARGATE_SPOT");
    ck_assert_int_eq(spec->capacity_provider_strategy[0]->base_count, 1);
    ck_assert_int_eq(spec->capacity_provider_strategy[0]->weight, 2);
    command__app_spec__free_unpacked(spec, NULL);
}

static const struct {
    const char *text, *substring;
} bad[] = {
    {"", "it is empty"},
    {"version: [", "in line"},
    {"version: 0.0\n\tResources:\n", "in line 2"},
    {"just words", "the AppSpec must be an object"},
    {"[]", "the AppSpec must be an object"},
    {"version: 0.0\n", "TaskDefinition is missing"},
    {YAML("Hooks:\n  - BeforeInstall: \"arn:aws:lambda:us-east-1:1:function:f\"\n"),
     "Hooks are not supported by Cais"},
    {YAML("        TaskRole: x\n"), "Properties has an unknown member TaskRole"},
    {YAML("        PlatformVersion: [1]\n"), "PlatformVersion must be a string"},
    {YAML("files: []\n"), "the AppSpec has an unknown member files"},
    {"version: 1.0\n", "version must be 0.0"},
    {"version: 0.0\nResources: {}\n", "Resources must be a list of exactly one service"},
    {"version: 0.0\nResources: [{a: {}}, {b: {}}]\n",
     "Resources must be a list of exactly one service"},
    {"version: 0.0\nResources: [{a: {}, b: {}}]\n",
     "Resources must be a list of exactly one service"},
    {"version: 0.0\nResources: [{a: {Type: AWS::Lambda::Function}}]\n", "AWS::ECS::Service"},
    {"version: 0.0\nResources: [{a: 1}]\n", "a must be an object"},
    {"version: 0.0\nResources: [{a: {Properties: {TaskDefinition: t, LoadBalancerInfo: "
     "{ContainerName: c}}}}]\n",
     "ContainerPort is missing"},
    {"version: 0.0\nResources: [{a: {Properties: {TaskDefinition: t, LoadBalancerInfo: "
     "{ContainerName: c, ContainerPort: http}}}}]\n",
     "ContainerPort is not a valid number: http"},
    {"version: 0.0\nResources: [{a: {Properties: {TaskDefinition: t, LoadBalancerInfo: "
     "{ContainerName: c, ContainerPort: 70000}}}}]\n",
     "ContainerPort is missing or invalid"},
    {YAML("        NetworkConfiguration: {AwsvpcConfiguration: {Subnets: a}}\n"),
     "Subnets must be a list"},
    {YAML("        NetworkConfiguration: {AwsvpcConfiguration: {AssignPublicIp: yes}}\n"),
     "AssignPublicIp must be ENABLED or DISABLED"},
    {YAML("        CapacityProviderStrategy: {Base: 1}\n"), "must be a list"},
};

TEST(an_invalid_app_spec_is_refused_with_a_reason, .rows = ROWS(bad))
{
    char *problem = NULL;

    ck_assert_ptr_null(app_spec_read((struct bytes){bad[_i].text, strlen(bad[_i].text)}, &problem));
    ck_assert_msg(strstr(problem, bad[_i].substring), "%s: %s", bad[_i].text, problem);
    free(problem);
}

/* Each input is `head`, then `first` and `second` each repeated `times` times, then `tail`. */
static const struct {
    const char *head, *first, *second, *tail;
    int times;
    const char *substring;
} expensive[] = {
    {"Resources: ", "[", "]", "", 30000, "32 levels"},
    {"Resources: ", "{a: ", "}", "", 10000, "32 levels"},
    {"Resources:\n", "- ", "", "a", 30000, "32 levels"},
    {"Resources: &a [*a", "", "", "]", 0, "32 levels"},
    {"Resources: [", "&a b,", "", "]", 10000, "256 anchors"},
    {"Resources: [&a ", "xxxx", ",*a", "]", 8000, "4 MiB"},
    {"Resources: [&a [", "x,", "],*a,[", "]]", 1000, "100,000 values"},
};

TEST(an_app_spec_that_is_expensive_to_parse_is_refused, .rows = ROWS(expensive))
{
    scope(buffer_fini) struct buffer text = {0};
    char *problem = NULL;

    buffer_append_text(&text, expensive[_i].head);
    for (int i = 0; i < 2 * expensive[_i].times; i++)
        buffer_append_text(&text,
                           i < expensive[_i].times ? expensive[_i].first : expensive[_i].second);
    buffer_append_text(&text, expensive[_i].tail);
    ck_assert_ptr_null(app_spec_read((struct bytes){text.base, text.len}, &problem));
    ck_assert_msg(strstr(problem, expensive[_i].substring), "%s", problem);
    free(problem);
}
