/* Tests for what apply guarantees to services with the tag cais:exclusive. */
#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/level/version.h"
#include "tests/unit/apply_world.h"
#include "tests/unit/cases.h"

#define STOPPED STATE__TASK_STATE__TASK_STOPPED
#define INVALID COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER
#define ARN     "arn:aws:ecs:us-east-1:000000000000:service/default/db"

static uint64_t worker;

static void set_up(void)
{
    Command__RegisterWorker body = COMMAND__REGISTER_WORKER__INIT;

    world_open();
    body.id = id_of(100);
    body.version = (char *)version_text;
    body.cpu = body.memory = 4096;
    body.session = 1;
    APPLY(REGISTER_WORKER, register_worker, &body);
    worker = w.result->seq;
    register_definition("db", 16, 16, 0);
}

static void parse(const ProtobufCMessageDescriptor *type, const char *members, void *out)
{
    scope(text_free) char *json = mem_format("{%s}", members);
    Command__Problem *problem = NULL;

    for (char *at = json; (at = strchr(at, '\''));)
        *at = '"';
    ck_assert_int_eq(json_parse(type, (struct bytes){json, strlen(json)}, out, &problem), 0);
}

#define SERVICE   "'serviceName':'db','taskDefinition':'db',"
#define EXCLUSIVE "{'key':'cais:exclusive','value':'on'}"

static uint64_t create(const char *members)
{
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;

    parse(&ecs__create_service_request__descriptor, members, &body.request);
    body.deployment_id = "ecs-svc/1";
    APPLY(CREATE_SERVICE, create_service, &body);
    message_free(&body.request->base);
    return w.result->seq;
}

static void tag(const char *members)
{
    Command__TagResource body = COMMAND__TAG_RESOURCE__INIT;

    parse(&ecs__tag_resource_request__descriptor, members, &body.request);
    APPLY(TAG_RESOURCE, tag_resource, &body);
    message_free(&body.request->base);
}

/* Try to place tasks, and return how many were placed. */
static size_t place(uint64_t service_seq, unsigned first_id, unsigned count)
{
    State__Service *service = service_of(service_seq);

    place_tasks(service_seq, service->primary_deployment_seq, first_id, count, worker);
    state__service__free_unpacked(service, NULL);
    return w.result->n_task_ids;
}

static void expire_lease(unsigned id)
{
    Command__ExpireLeases body = COMMAND__EXPIRE_LEASES__INIT;
    uint64_t seq = task_seq(id);

    body.task_seqs = &seq;
    body.n_task_seqs = 1;
    APPLY(EXPIRE_LEASES, expire_leases, &body);
    ck_assert_done();
}

static bool is_stopped(unsigned id)
{
    State__TaskStatus *status = status_of(id);
    bool stopped = status->state == STOPPED;

    state__task_status__free_unpacked(status, NULL);
    return stopped;
}

TEST(live_tasks_never_exceed_the_desired_count)
{
    uint64_t service = create(SERVICE "'desiredCount':2,'tags':[" EXCLUSIVE "]");

    ck_assert_uint_eq(place(service, 1, 3), 2);
    stop_task(id_of(1), "asked");
    update_service("db", -1, NULL, true);
    ck_assert_uint_eq(place(service, 4, 1), 0);
    report(worker, 1, STOPPED, 0, 0, "");
    ck_assert_uint_eq(place(service, 4, 2), 1);
}

TEST(only_the_expiry_stops_a_task_whose_worker_is_gone)
{
    Command__DeregisterContainerInstance removal = COMMAND__DEREGISTER_CONTAINER_INSTANCE__INIT;
    const char *const members = SERVICE "'desiredCount':1,'tags':[" EXCLUSIVE "]";

    place(create(members), 1, 1);
    lose_worker(worker);
    stop_task(id_of(1), "asked");
    lose_worker(worker);
    removal.worker = id_of(100);
    APPLY(DEREGISTER_CONTAINER_INSTANCE, deregister_container_instance, &removal);
    ck_assert_done();
    delete_service("db", true);
    create(members);
    ck_assert_refused(INVALID, "Unable to Start a service that is still Draining.");
    ck_assert(!is_stopped(1));
    world_check_tables();
    expire_lease(1);
    ck_assert(is_stopped(1));
    expire_lease(1);
}

TEST(an_expiry_does_not_stop_a_task_without_a_lease)
{
    place(create(SERVICE "'desiredCount':1"), 1, 1);
    expire_lease(1);
    ck_assert(!is_stopped(1));
}

TEST(the_tag_is_added_only_to_a_service_without_tasks)
{
    uint64_t service = create(SERVICE "'desiredCount':1");
    State__Task *task;

    place(service, 1, 1);
    tag("'resourceArn':'" ARN "','tags':[" EXCLUSIVE "]");
    ck_assert_ptr_nonnull(strstr(w.result->problem->text, "Scale it to 0"));
    report(worker, 1, STOPPED, 0, 0, "");
    tag("'resourceArn':'" ARN "','tags':[" EXCLUSIVE "]");
    ck_assert_done();
    place(service, 2, 1);
    tag("'resourceArn':'" ARN "','tags':[{'key':'cais:lease','value':'30'}]");
    ck_assert_done();
    task = task_of(2);
    ck_assert_uint_eq(task->lease_ms, 10000);
    state__task__free_unpacked(task, NULL);
}

static const struct {
    const char *members, *named;
} conflicts[] = {
    {SERVICE "'tags':[{'key':'cais:lease','value':'5'}]", "needs the tag cais:exclusive"},
    {SERVICE "'tags':[" EXCLUSIVE ",{'key':'cais:lost-after','value':'9'}]", "cais:lost-after"},
    {SERVICE "'tags':[" EXCLUSIVE "],'schedulingStrategy':'DAEMON'", "REPLICA"},
    {SERVICE "'tags':[" EXCLUSIVE "],'deploymentController':{'type':'EXTERNAL'}", "controller"},
    {SERVICE "'tags':[" EXCLUSIVE "],'deploymentConfiguration':{'strategy':'BLUE_GREEN'}",
     "ROLLING"},
};

TEST(conflicting_settings_are_refused_by_name, .rows = ROWS(conflicts))
{
    create(conflicts[_i].members);
    ck_assert_ptr_nonnull(w.result->problem);
    ck_assert_ptr_nonnull(strstr(w.result->problem->text, conflicts[_i].named));
}

TEST(an_update_cannot_choose_a_traffic_shift)
{
    Command__UpdateService body = COMMAND__UPDATE_SERVICE__INIT;

    create(SERVICE "'tags':[" EXCLUSIVE "]");
    parse(&ecs__update_service_request__descriptor,
          "'service':'db','deploymentConfiguration':{'strategy':'BLUE_GREEN'}", &body.request);
    body.deployment_id = "ecs-svc/2";
    APPLY(UPDATE_SERVICE, update_service, &body);
    message_free(&body.request->base);
    ck_assert_ptr_nonnull(w.result->problem);
    ck_assert_ptr_nonnull(strstr(w.result->problem->text, "ROLLING"));
}

SUITE(.set_up = set_up, .tear_down = world_close);
