#include <check.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/level/level.h"
#include "server/api/operation.h"
#include "tests/unit/cases.h"

static struct rng rng;
static struct stamp stamp = {.time_ms = 1700000000123, .rng = &rng};

static void set_up(void)
{
    rng_seed(&rng, 7);
}

static Command__Command *build(const char *action, const void *request)
{
    Command__Command *command = command_build(operation_named(action), request, &stamp);

    ck_assert_uint_eq(command->time_ms, stamp.time_ms);
    return command;
}

static void check_deployment_id(const char *id)
{
    ck_assert_int_eq(strncmp(id, "ecs-svc/", 8), 0);
    ck_assert_uint_eq(strlen(id + 8), 19);
    for (const char *c = id + 8; *c; c++)
        ck_assert(isdigit((unsigned char)*c));
    ck_assert_int_ne(id[8], '0');
}

TEST(every_write_but_run_task_becomes_its_own_command)
{
    static const struct {
        const char *action;
        Command__Command__BodyCase body;
    } rows[] = {
        {"CreateCluster", COMMAND__COMMAND__BODY_CREATE_CLUSTER},
        {"DeleteCluster", COMMAND__COMMAND__BODY_DELETE_CLUSTER},
        {"UpdateCluster", COMMAND__COMMAND__BODY_UPDATE_CLUSTER},
        {"UpdateClusterSettings", COMMAND__COMMAND__BODY_UPDATE_CLUSTER},
        {"RegisterTaskDefinition", COMMAND__COMMAND__BODY_REGISTER_TASK_DEFINITION},
        {"DeregisterTaskDefinition", COMMAND__COMMAND__BODY_DEREGISTER_TASK_DEFINITION},
        {"DeleteTaskDefinitions", COMMAND__COMMAND__BODY_DELETE_TASK_DEFINITIONS},
        {"StartTask", COMMAND__COMMAND__BODY_START_TASK},
        {"CreateCapacityProvider", COMMAND__COMMAND__BODY_CREATE_CAPACITY_PROVIDER},
        {"UpdateCapacityProvider", COMMAND__COMMAND__BODY_UPDATE_CAPACITY_PROVIDER},
        {"DeleteCapacityProvider", COMMAND__COMMAND__BODY_DELETE_CAPACITY_PROVIDER},
        {"PutClusterCapacityProviders", COMMAND__COMMAND__BODY_PUT_CLUSTER_CAPACITY_PROVIDERS},
        {"StopTask", COMMAND__COMMAND__BODY_STOP_TASK},
        {"CreateService", COMMAND__COMMAND__BODY_CREATE_SERVICE},
        {"UpdateService", COMMAND__COMMAND__BODY_UPDATE_SERVICE},
        {"DeleteService", COMMAND__COMMAND__BODY_DELETE_SERVICE},
        {"PutAttributes", COMMAND__COMMAND__BODY_PUT_ATTRIBUTES},
        {"DeleteAttributes", COMMAND__COMMAND__BODY_DELETE_ATTRIBUTES},
        {"UpdateContainerInstancesState", COMMAND__COMMAND__BODY_UPDATE_CONTAINER_INSTANCES_STATE},
        {"DeregisterContainerInstance", COMMAND__COMMAND__BODY_DEREGISTER_CONTAINER_INSTANCE},
        {"UpdateTaskProtection", COMMAND__COMMAND__BODY_UPDATE_TASK_PROTECTION},
        {"TagResource", COMMAND__COMMAND__BODY_TAG_RESOURCE},
        {"UntagResource", COMMAND__COMMAND__BODY_UNTAG_RESOURCE},
        {"PutAccountSetting", COMMAND__COMMAND__BODY_PUT_ACCOUNT_SETTING},
        {"PutAccountSettingDefault", COMMAND__COMMAND__BODY_PUT_ACCOUNT_SETTING_DEFAULT},
        {"DeleteAccountSetting", COMMAND__COMMAND__BODY_DELETE_ACCOUNT_SETTING},
        {"StopServiceDeployment", COMMAND__COMMAND__BODY_STOP_SERVICE_DEPLOYMENT},
        {"ContinueServiceDeployment", COMMAND__COMMAND__BODY_CONTINUE_SERVICE_DEPLOYMENT},
        {"CreateTaskSet", COMMAND__COMMAND__BODY_CREATE_TASK_SET},
        {"UpdateTaskSet", COMMAND__COMMAND__BODY_UPDATE_TASK_SET},
        {"DeleteTaskSet", COMMAND__COMMAND__BODY_DELETE_TASK_SET},
        {"UpdateServicePrimaryTaskSet", COMMAND__COMMAND__BODY_UPDATE_SERVICE_PRIMARY_TASK_SET},
        {"secretsmanager.CreateSecret", COMMAND__COMMAND__BODY_CHANGE_SECRET},
        {"secretsmanager.TagResource", COMMAND__COMMAND__BODY_CHANGE_SECRET},
        {"AmazonSSM.DeleteParameters", COMMAND__COMMAND__BODY_CHANGE_PARAMETER},
        {"AnyScaleFrontendService.PutScalingPolicy", COMMAND__COMMAND__BODY_CHANGE_SCALING},
        {"Route53AutoNaming_v20170314.CreateService", COMMAND__COMMAND__BODY_CHANGE_DISCOVERY},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const ProtobufCMessageDescriptor *descriptor = operation_named(rows[i].action)->request;
        ProtobufCMessage *request = protobuf_c_message_unpack(descriptor, NULL, 0, NULL);
        Command__Command *command = build(rows[i].action, request);

        ck_assert_int_eq(command->body_case, rows[i].body);
        ck_assert_uint_gt(command__command__get_packed_size(command), 0);
        command_release(command, request);
        protobuf_c_message_free_unpacked(request, NULL);
    }
}

TEST(a_request_outlives_its_command)
{
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;
    Command__Command *command;

    request.cluster_name = (char *)"blue";
    command = build("CreateCluster", &request);
    ck_assert_str_eq(command->create_cluster->request->cluster_name, "blue");
    command_release(command, &request.base);
    ck_assert_str_eq(request.cluster_name, "blue");
}

TEST(ids_are_stamped_and_never_the_same_twice)
{
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Command__Command *first = build("UpdateService", &request);
    Command__Command *second = build("UpdateService", &request);

    check_deployment_id(first->update_service->deployment_id);
    check_deployment_id(second->update_service->deployment_id);
    ck_assert_uint_eq(strlen(first->update_service->event_id), 36);
    ck_assert_str_ne(first->update_service->deployment_id, second->update_service->deployment_id);
    ck_assert_str_ne(first->update_service->event_id, second->update_service->event_id);
    command_release(first, &request.base);
    command_release(second, &request.base);
}

TEST(the_digest_covers_everything_but_the_token)
{
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    ProtobufCBinaryData digests[3];

    request.service_name = (char *)"web";
    command_digest(&request.base, &digests[0]);
    request.client_token = (char *)"abc";
    command_digest(&request.base, &digests[1]);
    ck_assert_str_eq(request.client_token, "abc");
    request.service_name = (char *)"api";
    command_digest(&request.base, &digests[2]);

    ck_assert_uint_eq(digests[0].len, 32);
    ck_assert_mem_eq(digests[0].data, digests[1].data, 32);
    ck_assert_mem_ne(digests[1].data, digests[2].data, 32);
    for (int i = 0; i < 3; i++)
        free(digests[i].data);
}

/* If a command body had no field for the request's type, any caller could trigger an assertion. */
TEST(each_change_has_a_place_in_a_command)
{
    const struct operation *operation;
    size_t changes = 0;

    for (size_t i = 0; (operation = operation_at(i)); i++) {
        if (operation->kind != OPERATION_CHANGES || operation->api->operators)
            continue;
        ProtobufCMessage *request = protobuf_c_message_unpack(operation->request, NULL, 0, NULL);

        command_release(build(operation->name, request), request);
        protobuf_c_message_free_unpacked(request, NULL);
        changes++;
    }
    ck_assert_uint_gt(changes, 50);
}

/* Otherwise the request would be accepted, but its command would never reach the log. */
TEST(a_change_is_refused_while_its_command_is_too_new)
{
    const struct operation *operation;

    for (size_t i = 0; (operation = operation_at(i)); i++) {
        if (operation->kind != OPERATION_CHANGES || operation->api->operators)
            continue;
        ProtobufCMessage *request = protobuf_c_message_unpack(operation->request, NULL, 0, NULL);
        Command__Command *command = build(operation->name, request);

        ck_assert_msg(level_needed(&levels_known, request, NULL) ==
                          level_needed(&levels_known, &command->base, NULL),
                      "%s has no row in proto/level/level_known.c", operation->name);
        command_release(command, request);
        protobuf_c_message_free_unpacked(request, NULL);
    }
}

SUITE(.set_up = set_up);
