/* Tests which messages a cluster's level allows (proto/level/level.h). */
#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/command.pb-c.h"
#include "proto/level/level.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

/* Pretend that these were added at later levels. */
static const struct level_row rows[] = {
    {&ecs__stop_task_request__descriptor, NULL, 2},
    {&ecs__run_task_request__descriptor, "started_by", 2},
    {&ecs__run_task_request__descriptor, "tags", 3},
    {&ecs__deployment_configuration__descriptor, "maximum_percent", 4},
    {&command__task_report__descriptor, "health", 2},
    {&command__task_report__descriptor, "started_ms", 2},
    {&command__task_report__descriptor, "containers", 3},
    {&state__network_interface__descriptor, NULL, 2},
    {&state__stop_code__descriptor, "STOP_SPOT_INTERRUPTION", 3},
    {&ecs__launch_type__value__descriptor, "EXTERNAL", 2},
};
static const struct levels levels = {
    .lowest = 1, .highest = 4, .rows = rows, .row_count = sizeof rows / sizeof *rows};

TEST(a_message_needs_only_the_level_of_the_fields_that_it_sets)
{
    Ecs__RunTaskRequest run = ECS__RUN_TASK_REQUEST__INIT;
    Ecs__Tag tag = ECS__TAG__INIT, *tags[] = {&tag};
    const char *field = "";

    run.task_definition = "web";
    ck_assert_uint_eq(level_needed(&levels, &run.base, &field), 0);
    ck_assert_ptr_null(field);
    run.started_by = "me";
    ck_assert_uint_eq(level_needed(&levels, &run.base, &field), 2);
    ck_assert_str_eq(field, "started_by");
    run.tags = tags;
    run.n_tags = 1;
    ck_assert_uint_eq(level_needed(&levels, &run.base, &field), 3);
    ck_assert_str_eq(field, "tags");
}

TEST(a_new_message_is_needed_wherever_it_is)
{
    Ecs__StopTaskRequest stop = ECS__STOP_TASK_REQUEST__INIT;
    Command__StopTask body = COMMAND__STOP_TASK__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    const char *field = "";

    ck_assert_uint_eq(level_needed(&levels, &stop.base, &field), 2);
    ck_assert_ptr_null(field);
    body.request = &stop;
    command.body_case = COMMAND__COMMAND__BODY_STOP_TASK;
    command.stop_task = &body;
    ck_assert_uint_eq(level_needed(&levels, &command.base, NULL), 2);
}

TEST(a_member_deep_inside_counts)
{
    Ecs__DeploymentConfiguration deployment = ECS__DEPLOYMENT_CONFIGURATION__INIT;
    Ecs__CreateServiceRequest create = ECS__CREATE_SERVICE_REQUEST__INIT;
    const char *field;

    create.deployment_configuration = &deployment;
    ck_assert_uint_eq(level_needed(&levels, &create.base, NULL), 0);
    deployment.has_maximum_percent = 1;
    ck_assert_uint_eq(level_needed(&levels, &create.base, &field), 4);
    ck_assert_str_eq(field, "deployment_configuration");
}

TEST(a_value_may_be_newer_than_the_member_that_has_it)
{
    Ecs__RunTaskRequest run = ECS__RUN_TASK_REQUEST__INIT;
    const char *field;

    run.has_launch_type = 1;
    run.launch_type = ECS__LAUNCH_TYPE__VALUE__FARGATE;
    ck_assert_uint_eq(level_needed(&levels, &run.base, NULL), 0);
    run.launch_type = ECS__LAUNCH_TYPE__VALUE__EXTERNAL;
    ck_assert_uint_eq(level_needed(&levels, &run.base, &field), 2);
    ck_assert_str_eq(field, "launch_type");
    run.launch_type = (Ecs__LaunchType__Value)99; /* A value from a newer version. */
    ck_assert_uint_eq(level_needed(&levels, &run.base, NULL), LEVEL_UNKNOWN);
}

/* Return a report as a newer worker would send it, with a field that this version does not know. */
static Command__TaskReport *newer_report(void)
{
    static const uint8_t unknown[] = {0xfa, 0x3e, 2, 'h', 'i'}; /* Field 1007, a string. */
    State__NetworkInterface interface = STATE__NETWORK_INTERFACE__INIT;
    State__Container container = STATE__CONTAINER__INIT, *containers[] = {&container};
    Command__TaskReport report = COMMAND__TASK_REPORT__INIT;
    uint8_t packed[256];
    size_t len;

    container.name = "web";
    report.task_id = "t";
    report.state = STATE__TASK_STATE__TASK_RUNNING;
    report.started_ms = 7;
    report.stop_code = STATE__STOP_CODE__STOP_SPOT_INTERRUPTION;
    report.health = STATE__HEALTH_STATE__HEALTH_HEALTHY;
    report.interface = &interface;
    report.containers = containers;
    report.n_containers = 1;
    len = command__task_report__pack(&report, packed);
    memcpy(packed + len, unknown, sizeof unknown);
    return command__task_report__unpack(&unpacking, len + sizeof unknown, packed);
}

TEST(an_unknown_field_is_allowed_at_no_level)
{
    Command__TaskReport *report = newer_report();

    ck_assert_uint_eq(report->base.n_unknown_fields, 1);
    ck_assert_uint_eq(level_needed(&levels, &report->base, NULL), LEVEL_UNKNOWN);
    command__task_report__free_unpacked(report, NULL);
}

TEST(a_message_is_trimmed_to_a_level)
{
    Command__TaskReport *report = newer_report();

    level_trim(&levels, 2, &report->base);
    ck_assert_uint_eq(report->base.n_unknown_fields, 0);
    ck_assert_uint_eq(report->n_containers, 0);
    ck_assert_int_eq(report->stop_code, STATE__STOP_CODE__STOP_NONE);
    ck_assert_uint_eq(report->started_ms, 7);
    ck_assert_ptr_nonnull(report->interface);
    level_trim(&levels, 1, &report->base);
    ck_assert_uint_eq(report->started_ms, 0);
    ck_assert_int_eq(report->health, STATE__HEALTH_STATE__HEALTH_NONE);
    ck_assert_ptr_null(report->interface);
    ck_assert_int_eq(report->state, STATE__TASK_STATE__TASK_RUNNING);
    ck_assert_str_eq(report->task_id, "t");
    ck_assert_uint_le(level_needed(&levels, &report->base, NULL), 1);
    command__task_report__free_unpacked(report, NULL);
}

static bool exists(const struct level_row *row)
{
    const ProtobufCMessageDescriptor *message = row->type;

    if (message->magic == PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC)
        return !row->name || protobuf_c_message_descriptor_get_field_by_name(message, row->name);
    return !row->name || protobuf_c_enum_descriptor_get_value_by_name(row->type, row->name) != NULL;
}

TEST(the_table_of_known_levels_is_consistent)
{
    ck_assert_uint_eq(levels_known.lowest, 1);
    ck_assert_uint_eq(levels_known.previous, levels_known.highest - 1);
    for (size_t i = 0; i < levels_known.row_count; i++) {
        const struct level_row *row = &levels_known.rows[i];

        ck_assert_uint_eq(row->level, levels_known.highest); /* Otherwise the row is obsolete. */
        ck_assert_msg(exists(row), "there is no %s", row->name);
    }
}
