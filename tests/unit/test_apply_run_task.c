/* Test applying RunTask. */
#include "server/api/ecs/api.h"
#include "tests/unit/task_world.h"

TEST(run_task_creates_standalone_tasks_and_reports_placement_failures)
{
    State__Task *task;

    create_worker_and_service(0);
    run_task(NULL, 1, 1, 5);
    ck_assert_done();
    ck_assert_uint_eq(w.result->n_task_ids, 4);
    ck_assert_uint_eq(w.result->n_failures, 2);
    /* The failure that the leader put in the command. */
    ck_assert_ptr_null(w.result->failures[0]->arn);
    ck_assert_str_eq(w.result->failures[1]->reason, "RESOURCE:CPU");
    ck_assert_str_eq(w.result->failures[1]->arn,
                     "arn:aws:ecs:us-east-1:000000000000:container-instance/default/"
                     "00000000000000000000000000000001");
    task = task_of(1);
    ck_assert_str_eq(task->group, "family:web");
    ck_assert_str_eq(task->started_by, "me");
    ck_assert_uint_eq(task->service_seq, 0);
    state__task__free_unpacked(task, NULL);
}

TEST(a_repeated_token_gets_the_first_response_or_a_conflict)
{
    create_worker_and_service(0);
    run_task("token", 1, 1, 2);
    ck_assert_uint_eq(w.result->n_task_ids, 2);
    run_task("token", 1, 11, 2);
    ck_assert_done();
    ck_assert_uint_eq(w.result->n_task_ids, 2);
    ck_assert_str_eq(w.result->task_ids[1], id_of(2));
    ck_assert_uint_eq(w.result->n_failures, 1);
    ck_assert_uint_eq(w.changes.count, 0);
    run_task("token", 2, 11, 2);
    ck_assert_int_eq(w.result->problem->code, COMMAND__ERROR_CODE__ERROR_CONFLICT);
    ck_assert_uint_eq(w.result->problem->n_resource_ids, 2);
    ck_assert_str_eq(
        w.result->problem->resource_ids[0],
        "arn:aws:ecs:us-east-1:000000000000:task/default/00000000000000000000000000000001");
    run_task("other", 1, 11, 1);
    ck_assert_str_eq(w.result->task_ids[0], id_of(11));
}

TEST(run_task_is_held_to_its_limits)
{
    char token[66];

    create_worker_and_service(0);
    memset(token, 't', 65);
    token[65] = '\0';
    run_task(token, 1, 1, 1);
    ck_assert_ptr_nonnull(w.result->problem);
    token[64] = '\0';
    run_task(token, 1, 1, 1);
    ck_assert_done();
    run_task(NULL, 1, 2, 11);
    ck_assert_ptr_nonnull(w.result->problem);
    deregister_definition("web:1");
    run_task(NULL, 1, 2, 1);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CLIENT, "TaskDefinition is inactive");
}

SUITE(.set_up = world_open, .tear_down = world_close);
