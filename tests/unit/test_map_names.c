/* Tests the names of members in the network map: what apply records, and when workers get it. */
#include "server/api/ec2/map/map.h"
#include "server/model/network/map_merge.h"
#include "tests/unit/apply_world.h"

#define RUNNING STATE__TASK_STATE__TASK_RUNNING
#define STOPPED STATE__TASK_STATE__TASK_STOPPED

static uint64_t worker, service;
static Network__Map *copy; /* A worker's, which is updated by deltas. */

static void create_members(void)
{
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;
    Ecs__Tag tag = ECS__TAG__INIT, *tags[] = {&tag};

    tag.key = "cais:members";
    tag.value = "on";
    request.service_name = "db";
    request.task_definition = "db:1";
    request.has_desired_count = true;
    request.desired_count = 2;
    request.tags = tags;
    request.n_tags = 1;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000001";
    APPLY(CREATE_SERVICE, create_service, &body);
    ck_assert_done();
    service = w.result->seq;
}

static void set_up(void)
{
    world_open();
    create_cluster("default");
    register_definition("db", 1, 1, 0);
    worker = register_worker(1, "default", 1024, 1024, 1);
    create_members();
}

static void tear_down(void)
{
    map_free(copy);
    world_close();
}

static void place_member(unsigned task, uint32_t number)
{
    Command__Placement placement = COMMAND__PLACEMENT__INIT, *placements[] = {&placement};
    Command__PlaceTasks body = COMMAND__PLACE_TASKS__INIT;
    State__Member member = STATE__MEMBER__INIT;

    member.number = number;
    placement.task_id = id_of(task);
    placement.worker_seq = worker;
    placement.member = &member;
    body.service_seq = service;
    body.deployment_seq = 1;
    body.placements = placements;
    body.n_placements = 1;
    body.event_id = "event";
    APPLY(PLACE_TASKS, place_tasks, &body);
    ck_assert_done();
}

static void assert_names(const char *expected)
{
    scope(buffer_fini) struct buffer text = {0};
    Network__Map *response;

    ck_assert_int_eq(map_read(w.txn, copy ? copy->version : NULL, &response), 0);
    ck_assert(map_merge(&copy, response));
    for (size_t i = 0; i < copy->layout->n_member_names; i++) {
        const Network__MemberName *name = copy->layout->member_names[i];

        buffer_append_format(&text, "%s/%s=%s ", name->cluster, name->name, name->address);
    }
    ck_assert_str_eq(buffer_text(&text), expected);
}

TEST(a_name_lasts_from_the_first_task_until_the_service_is_gone)
{
    assert_names("");
    place_member(1, 0);
    place_member(2, 1);
    assert_names("default/db-0=127.0.0.1 default/db-1=127.0.0.1 ");
    report(worker, 2, STOPPED, 1, 2, "exited");
    assert_names("default/db-0=127.0.0.1 default/db-1= ");
    place_member(3, 1);
    report(worker, 1, STOPPED, 1, 2, "exited");
    assert_names("default/db-0= default/db-1=127.0.0.1 ");
    report(worker, 3, STOPPED, 1, 2, "exited");
    update_service("db", 0, NULL, false);
    assert_names("default/db-0= default/db-1= ");
    delete_service("db", false);
    assert_names("");
}

TEST(a_report_that_keeps_the_address_sends_workers_nothing)
{
    Network__Version before, after;

    place_member(1, 0);
    ck_assert_int_eq(map_version(w.txn, &before), 0);
    report(worker, 1, RUNNING, 1, 0, "");
    ck_assert_int_eq(map_version(w.txn, &after), 0);
    ck_assert_uint_eq(after.number, before.number);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
