/* Tests the removal of deleted task definition revisions. */
#include "server/api/state/tables_check.h"
#include "server/manager/features/definition_cleanup/unused_definitions.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

static void delete_web(unsigned revision)
{
    json_decref(ecs_ok("DeregisterTaskDefinition", "{\"taskDefinition\":\"web:%u\"}", revision));
    json_decref(ecs_ok("DeleteTaskDefinitions", "{\"taskDefinitions\":[\"web:%u\"]}", revision));
}

/* Do one pass of the controller as if `later_ms` had passed. Return the number removed. */
static size_t pass_after(uint64_t later_ms)
{
    struct key position = {0};
    size_t removed = 0;

    do {
        scope(message_free) ProtobufCMessage *body =
            message_new(&command__remove_task_definitions__descriptor);
        Command__Command command = COMMAND__COMMAND__INIT;
        struct txn *txn;

        command.body_case = COMMAND__COMMAND__BODY_REMOVE_TASK_DEFINITIONS;
        command.remove_task_definitions = (Command__RemoveTaskDefinitions *)body;
        ck_assert_int_eq(env_read(world.env, &txn), 0);
        ck_assert_int_eq(unused_definitions_find(txn, world.time_ms + later_ms, &position,
                                                 command.remove_task_definitions),
                         0);
        txn_abort(txn);
        world_do(&command);
        removed += command.remove_task_definitions->n_task_definitions;
    } while (position.len > 0);
    return removed;
}

static size_t pass(void)
{
    return pass_after(DELETED_DEFINITION_KEPT_MS);
}

static void tear_down(void)
{
    scope(text_free) char *difference = NULL;
    struct txn *txn;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(tables_check(txn, &difference), 0);
    ck_assert_msg(!difference, "%s", difference);
    txn_abort(txn);
    world_close();
}

TEST(an_unused_revision_goes_and_its_number_is_not_reused)
{
    json_t *json;

    delete_web(1);
    ck_assert_uint_eq(pass_after(0), 0);
    ck_assert_uint_eq(pass(), 1);
    ck_assert_ecs_refused("DescribeTaskDefinition", "{\"taskDefinition\":\"web:1\"}",
                          "ClientException", "Unable to describe task definition.");
    json = ecs_ok("ListTaskDefinitionFamilies", "{}");
    ck_assert_uint_eq(count_at(json, "families"), 0);
    json_decref(json);
    register_web();
    json = ecs_ok("DescribeTaskDefinition", "{\"taskDefinition\":\"web\"}");
    ck_assert_int_eq(number_at(json, "taskDefinition.revision"), 2);
    json_decref(json);
}

TEST(many_revisions_go_in_several_commands_and_others_stay)
{
    for (unsigned revision = 2; revision <= 62; revision++)
        register_web();
    for (unsigned revision = 3; revision <= 62; revision++)
        delete_web(revision);
    do_ok("DeregisterTaskDefinition", "{\"taskDefinition\":\"web:2\"}");
    ck_assert_uint_eq(pass(), 60);
    ck_assert_uint_eq(pass(), 0);
}

TEST(a_task_keeps_its_revision_until_its_record_expires)
{
    Command__Expire body = COMMAND__EXPIRE__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    free(run_one(""));
    delete_web(1);
    ck_assert_uint_eq(pass(), 0);
    lose_worker(1);
    ck_assert_uint_eq(pass(), 0);
    body.stopped_before_ms = world.time_ms + 1;
    body.limit = 10;
    command.body_case = COMMAND__COMMAND__BODY_EXPIRE;
    command.expire = &body;
    world_do(&command);
    ck_assert_uint_eq(pass(), 1);
}

#define WEB_SERVICE "{\"serviceName\":\"web\",\"desiredCount\":0,"

TEST(a_service_keeps_what_it_runs_and_may_roll_back_to)
{
    do_ok("CreateService", WEB_SERVICE "\"taskDefinition\":\"web\"}");
    note_completed(1, 1);
    delete_web(1);
    ck_assert_uint_eq(pass(), 0);
    for (int i = 0; i < 2; i++) { /* The second update removes the first deployment. */
        register_web();
        do_ok("UpdateService", "{\"service\":\"web\",\"taskDefinition\":\"web\"}");
        ck_assert_uint_eq(pass(), 0);
    }
    note_completed(1, 3);
    ck_assert_uint_eq(pass(), 1);
    delete_web(3);
    ck_assert_uint_eq(pass(), 0);
    do_ok("DeleteService", "{\"service\":\"web\"}");
    ck_assert_uint_eq(pass(), 1);
    do_ok("DescribeServices", "{\"services\":[\"web\"]}");
}

TEST(a_task_set_keeps_its_revision)
{
    do_ok("CreateService", WEB_SERVICE "\"deploymentController\":{\"type\":\"EXTERNAL\"}}");
    do_ok("CreateTaskSet",
          "{\"cluster\":\"default\",\"service\":\"web\",\"taskDefinition\":\"web\"}");
    delete_web(1);
    ck_assert_uint_eq(pass(), 0);
}

SUITE(.set_up = open_cluster, .tear_down = tear_down);
