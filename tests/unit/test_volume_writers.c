/* Test that apply gives a volume one writer, how the upgrade keeps others, and the failover tag. */
#include "server/api/operator/doctor/upgrade.h"
#include "server/api/volumes/policy.h"
#include "server/model/task/task_phase.h"
#include "tests/unit/volume_job_world.h"

#define ARN             "arn:aws:ecs:us-east-1:000000000000:service/default/"
#define TAG(key, value) "{'key':'cais:" key "','value':'" value "'}"
#define BLUE_GREEN      "'deploymentConfiguration':{'strategy':'BLUE_GREEN','bakeTimeInMinutes':0}"
#define SCALABLE(name)                                                                             \
    "{'ServiceNamespace':'ecs','ResourceId':'service/default/" name "',"                           \
    "'ScalableDimension':'ecs:service:DesiredCount','MinCapacity':1,'MaxCapacity':2}"

enum { DB = 1, OTHER };

static void tag(const char *service, const char *tags)
{
    call("TagResource", "{'resourceArn':'" ARN "%s','tags':[%s]}", service, tags);
}

/* Register a definition that mounts the volume `name`, unless `options` say otherwise. */
static void define_user(const char *family, const char *name, const char *options)
{
    call("RegisterTaskDefinition",
         "{'family':'%s','cpu':'256','memory':'512','volumes':[" SHARED(
             "%s") "],"
                   "'containerDefinitions':[{'name':'main','image':'i','mountPoints':[{'"
                   "sourceVolume':'%s',"
                   "'containerPath':'/v'%s}]}]}",
         family, name, name, options);
    ck_assert_done();
}

/* Return whether the task was placed. */
static bool place(uint64_t service_seq, unsigned task, unsigned worker)
{
    scope(service_record_free) State__Service *service = service_of(service_seq);

    place_tasks(service_seq, service->primary_deployment_seq, task, 1, worker);
    return w.result->n_task_ids == 1;
}

static void start_task(const char *family, unsigned worker, const char *tags)
{
    call("StartTask", "{'taskDefinition':'%s','containerInstances':['%s'],'tags':[%s]}", family,
         id_of(worker), tags);
}

static void stop_db(void)
{
    update_service("db", 0, NULL, false);
    end_task(W1, 1);
}

/* ---- requests */

static const struct {
    const char *operation, *request;
} second_writers[] = {
    {"UpdateService", "{'service':'db','desiredCount':2}"},
    {"UpdateService", "{'service':'db'," BLUE_GREEN "}"},
    {"AnyScaleFrontendService.RegisterScalableTarget", SCALABLE("db")},
    {"CreateService", "{'serviceName':'other','taskDefinition':'db','desiredCount':1}"},
};

TEST(a_second_writer_is_refused_until_sharing_is_asked_for, .rows = ROWS(second_writers))
{
    call(second_writers[_i].operation, "%s", second_writers[_i].request);
    ck_assert_refused_with("cais:volumes=share");
    tag("db", SHARING);
    call(second_writers[_i].operation, "%s", second_writers[_i].request);
    ck_assert_done();
}

TEST(level_4_accepts_a_second_writer_but_not_the_new_tags, .rows = ROWS(second_writers))
{
    world_close();
    world_level = 4;
    job_world_open();
    call(second_writers[_i].operation, "%s", second_writers[_i].request);
    ck_assert_done();
    tag("db", _i % 2 ? SHARING : TAG("failover-after", "30"));
    ck_assert_refused_with("requires cluster level 5");
}

TEST(a_reader_and_a_service_without_tasks_are_no_writers)
{
    define_user("reader", "data", ",'readOnly':true");
    call("CreateService", "{'serviceName':'reader','taskDefinition':'reader','desiredCount':3}");
    ck_assert_done();
    call("UpdateService", "{'service':'reader','taskDefinition':'db'}");
    ck_assert_refused_with("cannot have 3 tasks");
    call("CreateService", "{'serviceName':'idle','taskDefinition':'db','desiredCount':0}");
    ck_assert_done();
    call("UpdateService", "{'service':'idle','desiredCount':1}");
    ck_assert_refused_with("that is the service db");
}

#define DAEMON(family)                                                                             \
    "{'serviceName':'app','taskDefinition':'" family "','schedulingStrategy':'DAEMON'"

TEST(a_daemon_writes_beside_a_single_writer_only_if_it_asks_to)
{
    call("CreateService", DAEMON("db") "}");
    ck_assert_refused_with("cais:volumes=any");
    call("CreateService", DAEMON("db") ",'tags':[" TAG("volumes", "any") "]}");
    ck_assert_done();
    call("UntagResource", "{'resourceArn':'" ARN "app','tagKeys':['cais:volumes']}");
    ck_assert_refused_with("that is the service db");
}

TEST(a_single_writer_does_not_join_a_daemon_but_another_daemon_does)
{
    stop_db();
    call("CreateService", DAEMON("db") "}");
    ck_assert_done();
    call("CreateService",
         "{'serviceName':'b','taskDefinition':'db','schedulingStrategy':'DAEMON'}");
    ck_assert_done();
    call("UpdateService", "{'service':'db','desiredCount':1}");
    ck_assert_refused_with("that is the service app");
}

TEST(sharing_cannot_end_while_there_are_several_writers)
{
    tag("db", SHARING);
    update_service("db", 2, NULL, false);
    call("UntagResource", "{'resourceArn':'" ARN "db','tagKeys':['cais:volumes']}");
    ck_assert_refused_with("cannot have 2 tasks");
    update_service("db", 1, NULL, false);
    tag("db", TAG("volumes", "hold"));
    ck_assert_done();
}

TEST(an_anonymous_volume_is_not_shared_between_replicas)
{
    define_user("php", "shop-php_data-anonymous-0123456789abcdef01", "");
    call("CreateService",
         "{'serviceName':'php','taskDefinition':'php','desiredCount':2,'tags':[" SHARING "]}");
    ck_assert_refused_with("belongs to one");
}

TEST(a_task_set_needs_sharing)
{
    define_user("set", "files", "");
    call("CreateService",
         "{'serviceName':'sets','desiredCount':1,'deploymentController':{'type':'EXTERNAL'}}");
    call("CreateTaskSet", "{'cluster':'default','service':'sets','taskDefinition':'set'}");
    ck_assert_refused_with("two revisions");
}

TEST(a_service_on_fargate_must_accept_empty_volumes)
{
    define_user("small", "files", "");
    call("CreateService", "{'serviceName':'a','taskDefinition':'small','launchType':'FARGATE',"
                          "'desiredCount':1}");
    ck_assert_refused_with("cais:volumes=any");
}

/* ---- tasks */

TEST(a_standalone_task_and_a_service_exclude_each_other)
{
    start_task("db", W1, "");
    ck_assert_refused_with("that is the service db");
    stop_db();
    start_task("db", W1, "");
    ck_assert_uint_eq(w.result->n_task_ids, 1);
    start_task("db", W1, "");
    ck_assert_refused_with("that is the task");
    call("UpdateService", "{'service':'db','desiredCount':1}");
    ck_assert_refused_with("that is the task");
}

TEST(a_standalone_task_starts_empty_only_if_it_asks_to)
{
    start_task("db", W2, SHARING);
    ck_assert_uint_eq(w.result->n_failures, 1);
    ck_assert_str_eq(w.result->failures[0]->reason, "VOLUME");
    start_task("db", W1, SHARING);
    ck_assert_uint_eq(w.result->n_task_ids, 1);
    start_task("db", W2, TAG("volumes", "any"));
    ck_assert_uint_eq(w.result->n_task_ids, 1);
}

TEST(a_reader_starts_empty_only_if_it_asks_to)
{
    define_user("reader", "data", ",'readOnly':true");
    call("CreateService", "{'serviceName':'reader','taskDefinition':'reader','desiredCount':3}");
    ck_assert(!place(OTHER, 2, W2));
    ck_assert(place(OTHER, 2, W1));
    ck_assert_contains(read_json("DescribeVolume", "{'name':'data'}"), "['db','reader']");
    tag("reader", TAG("volumes", "prefer"));
    ck_assert(place(OTHER, 3, W2));
}

TEST(no_task_is_placed_beside_a_wanted_writer)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(text_free) char *event = NULL;

    ck_assert(!place(DB, 2, W1));
    update_service("db", 0, NULL, false);
    call("CreateService", "{'serviceName':'other','taskDefinition':'db','desiredCount':1}");
    ck_assert(!place(OTHER, 2, W1));
    ck_assert(!place(OTHER, 2, W1));
    event = newest_event(OTHER);
    service = service_of(OTHER);
    ck_assert_contains(event, "waits for the task");
    ck_assert_uint_eq(service->event_count, 1);
    stop_task(id_of(1), "scaled in");
    ck_assert(place(OTHER, 2, W1));
}

/* ---- the upgrade */

static void reopen_at_level_4(void)
{
    world_close();
    world_level = 4;
    job_world_open();
    define_user("app", "files", "");
}

static void ck_assert_foretold(const char *part)
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    const struct render render = {.txn = w.txn, .settings = &w.settings};
    const char *text = "";

    ck_assert_int_eq(inspect_upgrade(&render, inspection), 0);
    for (size_t i = 0; i < inspection->n_findings; i++)
        if (strcmp(inspection->findings[i]->subject, "service app") == 0)
            text = inspection->findings[i]->text;
    ck_assert_contains(text, part);
    ck_assert_int_eq(!*text, !*part);
}

static void ck_assert_policy(uint64_t seq, enum service_volumes policy, bool is_sole)
{
    scope(service_record_free) State__Service *service = service_of(seq);

    ck_assert_int_eq(policy_of_service(&w.settings, service), policy);
    ck_assert_int_eq(policy_is_sole_writer(&w.settings, service), is_sole);
}

#define ONE   "'taskDefinition':'app','desiredCount':1"
#define THREE "'taskDefinition':'app','desiredCount':3"
#define HOLD  ",'tags':[" TAG("volumes", "hold") "]"
#define ALONE ",'deploymentConfiguration':{'minimumHealthyPercent':0,'maximumPercent':100}"

static const struct {
    const char *request, *foretold;
    enum service_volumes policy;
    bool is_sole, is_scaled;
} old_services[] = {
    {ONE, "waits for the worker", VOLUMES_HOLD, .is_sole = true},
    {ONE HOLD, "stops before", VOLUMES_HOLD, .is_sole = true},
    {ONE ALONE, "", VOLUMES_HOLD, .is_sole = true},
    {THREE, "=prefer", .policy = VOLUMES_PREFER},
    {THREE HOLD, "=share", .policy = VOLUMES_HOLD},
    {THREE ",'tags':[" TAG("volumes", "any") "]", "", .policy = VOLUMES_ANY},
    {ONE "," BLUE_GREEN, "=prefer", .policy = VOLUMES_PREFER},
    {ONE, "=prefer", VOLUMES_PREFER, .is_scaled = true},
    {ONE ",'launchType':'FARGATE'", "on Fargate", .policy = VOLUMES_PREFER},
    {"'taskDefinition':'db','desiredCount':0" ALONE, "=share", .policy = VOLUMES_HOLD},
};

TEST(the_upgrade_holds_a_service_or_tags_it_as_the_doctor_reports, .rows = ROWS(old_services))
{
    reopen_at_level_4();
    call("CreateService", "{'serviceName':'app',%s}", old_services[_i].request);
    ck_assert_done();
    if (old_services[_i].is_scaled)
        call("AnyScaleFrontendService.RegisterScalableTarget", SCALABLE("app"));
    ck_assert_foretold(old_services[_i].foretold);
    world_upgrade();
    ck_assert(changed(CHANGE_SERVICE, OTHER) || !old_services[_i].is_sole);
    ck_assert_policy(OTHER, old_services[_i].policy, old_services[_i].is_sole);
}

TEST(the_upgrade_holds_only_the_new_tasks_of_a_reader)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;

    reopen_at_level_4();
    define_user("app", "data", ",'readOnly':true");
    call("CreateService", "{'serviceName':'app'," THREE "}");
    ck_assert(place(OTHER, 2, W2));
    ck_assert_foretold("that they read");
    world_upgrade();
    ck_assert(changed(CHANGE_SERVICE, OTHER));
    status = status_of(2);
    ck_assert(task_is_wanted(status));
    ck_assert(!place(OTHER, 3, W3));
}

TEST(the_upgrade_tags_a_daemon_only_if_it_writes_beside_another_service, .rows = 2)
{
    reopen_at_level_4();
    call("CreateService", "%s}", _i ? DAEMON("db") : DAEMON("app"));
    ck_assert_foretold(_i ? "=any" : "");
    world_upgrade();
    ck_assert_policy(DB, VOLUMES_HOLD, true);
    call("UpdateService", "{'service':'db','forceNewDeployment':true}");
    ck_assert_done();
}

TEST(the_upgrade_stops_no_task_that_waits_for_its_successor)
{
    reopen_at_level_4();
    call("CreateService", "{'serviceName':'app'," ONE "}");
    ck_assert(place(OTHER, 2, W2));
    report(W2, 2, STATE__TASK_STATE__TASK_RUNNING, w.now_ms, 0, "");
    update_service("app", 1, NULL, true);
    world_upgrade();
    ck_assert_policy(OTHER, VOLUMES_PREFER, false);
}

TEST(the_upgrade_lets_a_standalone_writer_go_on_beside_a_service)
{
    reopen_at_level_4();
    start_task("db", W1, "");
    world_upgrade();
    ck_assert_policy(DB, VOLUMES_HOLD, false);
}

static uint64_t used_ms(unsigned worker)
{
    scope(copy_record_free) Volume__Copy *copy = NULL;

    ck_assert_int_eq(table_get(w.txn, &volume_copy_table,
                               key_numbers(volume_named("files")->seq, worker), &copy),
                     0);
    return copy->used_ms;
}

TEST(the_upgrade_holds_a_service_where_it_runs)
{
    reopen_at_level_4();
    call("CreateService", "{'serviceName':'app'," ONE "}");
    ck_assert(place(OTHER, 2, W2));
    w.now_ms += MINUTE_MS;
    ck_assert(place(OTHER, 3, W3));
    end_task(W3, 3);
    w.now_ms += MINUTE_MS;
    world_upgrade();
    ck_assert_uint_gt(used_ms(W2), used_ms(W3));
}

/* ---- cais:failover-after */

static const char *const contradictions[] = {
    TAG("exclusive", "off"),
    TAG("exclusive", "on") "," TAG("lease", "10"),
    TAG("lost-after", "60"),
    TAG("volumes", "prefer"),
};

TEST(tags_that_contradict_a_failover_are_refused, .rows = ROWS(contradictions))
{
    call("TagResource", "{'resourceArn':'" ARN "db','tags':[" TAG("failover-after", "30") ",%s]}",
         contradictions[_i]);
    ck_assert_refused_with("The tag cais:failover-after");
}

static uint64_t primary_seq(void)
{
    scope(service_record_free) State__Service *service = service_of(DB);

    return service->primary_deployment_seq;
}

TEST(a_new_delay_replaces_the_tasks_by_ones_with_that_lease)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(task_record_free) State__Task *task = NULL;
    const uint64_t first = primary_seq();
    uint64_t second;

    tag("db", TAG("failover-after", "30"));
    ck_assert_done();
    second = primary_seq();
    ck_assert_uint_ne(second, first);
    end_task(W1, 1);
    ck_assert(place(DB, 2, W1));
    task = task_of(2);
    service = service_of(DB);
    ck_assert_uint_eq(task->lease_ms, 30000);
    ck_assert_uint_eq(policy_failover_ms(service), 30000);
    tag("db", TAG("failover-after", "30"));
    ck_assert_uint_eq(primary_seq(), second);
    tag("db", TAG("failover-after", "60"));
    ck_assert_uint_ne(primary_seq(), second);
}

SUITE(.set_up = job_world_open, .tear_down = world_close);
