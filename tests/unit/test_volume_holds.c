/* Test apply's rules for held tasks and members. */
#include <raft.h>

#include "server/api/ecs/tables.h"
#include "server/api/volumes/apply.h"
#include "server/api/volumes/inventory.h"
#include "server/api/volumes/waits.h"
#include "server/manager/recovery.h"
#include "storage/log.h"
#include "tests/unit/volume_job_world.h"

#define RUNNING STATE__TASK_STATE__TASK_RUNNING
#define STOPPED STATE__TASK_STATE__TASK_STOPPED
#define ARN     "arn:aws:ecs:us-east-1:000000000000:service/default/"

enum { NO_MEMBER = -1 };

static State__Service *service_named(const char *name)
{
    State__Service *service = NULL;

    ck_assert_int_eq(table_service_by_name(w.txn, 1, name, &service), 0);
    return service;
}

/* Return whether the task was placed. */
static bool place(const char *name, unsigned task, unsigned worker, int number)
{
    scope(service_record_free) State__Service *service = service_named(name);
    Command__Placement placement = COMMAND__PLACEMENT__INIT, *placements[] = {&placement};
    Command__PlaceTasks body = COMMAND__PLACE_TASKS__INIT;
    State__Member member = STATE__MEMBER__INIT;

    member.number = (uint32_t)number;
    placement.member = number == NO_MEMBER ? NULL : &member;
    placement.task_id = id_of(task);
    placement.worker_seq = worker;
    body.service_seq = service->seq;
    body.deployment_seq = service->primary_deployment_seq;
    body.placements = placements;
    body.n_placements = 1;
    body.event_id = "event";
    APPLY(PLACE_TASKS, place_tasks, &body);
    return w.result->n_task_ids == 1;
}

static void set_policy(const char *policy)
{
    call("TagResource", "{'resourceArn':'" ARN "db','tags':[{'key':'cais:volumes','value':'%s'}]}",
         policy);
    ck_assert_done();
}

static State__TaskState state_of(unsigned task)
{
    scope(task_status_record_free) State__TaskStatus *status = status_of(task);

    return status->state;
}

static bool is_idle(unsigned seq)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    bool result;

    ck_assert_int_eq(table_worker(w.txn, seq, &worker), 0);
    ck_assert_int_eq(worker_is_idle(w.txn, worker, &result), 0);
    return result;
}

TEST(a_held_task_is_placed_only_on_its_volume)
{
    end_task(W1, 1);
    ck_assert(!place("db", 2, W2, NO_MEMBER));
    ck_assert(place("db", 2, W1, NO_MEMBER));
    ck_assert_copies("w1:present");
}

TEST(a_start_on_an_empty_volume_is_reported)
{
    set_policy("any");
    end_task(W1, 1);
    ck_assert(place("db", 2, W2, NO_MEMBER));
    ck_assert_contains(read_json("DescribeVolume", "{'name':'data'}"), "on w2 started empty");
}

/* Place a task on w2 and its successor on w3. Neither worker reports a directory. */
static void claim_two_copies(void)
{
    add_service("cache", SHARED("files"), MOUNT("files"), 2, W2);
    call("TagResource",
         "{'resourceArn':'" ARN "cache','tags':[{'key':'cais:volumes','value':'any'}]}");
    end_task(W2, 2);
    ck_assert(place("cache", 3, W3, NO_MEMBER));
    end_task(W3, 3);
}

TEST(a_start_on_a_copy_that_was_only_claimed_is_reported)
{
    claim_two_copies();
    has_directories(W3, "files");
    ck_assert(place("cache", 4, W2, NO_MEMBER));
    ck_assert_contains(read_json("DescribeVolume", "{'name':'files'}"), "w2 may have started");
}

static int append_event(void *events, const State__ServiceEvent *event)
{
    buffer_append_text(events, event->message);
    return WALK_CONTINUE;
}

TEST(an_unreported_copy_may_have_the_data)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(buffer_fini) struct buffer events = {0};

    claim_two_copies();
    ck_assert(place("cache", 4, W2, NO_MEMBER));
    ck_assert_contains(read_json("DescribeVolume", "{'name':'files'}"), "w2 may have started");
    ck_assert_contains(read_json("DescribeVolume", "{'name':'files'}"), "w3 may have started");
    service = service_named("cache");
    ck_assert_int_eq(table_service_events(w.txn, service->seq, append_event, &events), 0);
    ck_assert_contains(buffer_text(&events), "may start on an empty volume files on worker w2");
}

TEST(a_copy_that_is_being_removed_is_no_reason_to_remove_the_last)
{
    claim_two_copies();
    call("RemoveVolume", "{'name':'files','worker':'w2'}");
    ck_assert_done();
    ck_assert_contains(read_json("DescribeVolume", "{'name':'files'}"), "removing");
    ck_assert_ptr_null(strstr(read_json("DescribeVolume", "{'name':'files'}"), "volumes remove"));
}

TEST(a_second_start_on_the_only_claim_is_not_reported)
{
    add_service("cache", SHARED("files"), MOUNT("files"), 2, W2);
    end_task(W2, 2);
    ck_assert(place("cache", 3, W2, NO_MEMBER));
    ck_assert_ptr_null(strstr(read_json("DescribeVolume", "{'name':'files'}"), "started empty"));
}

TEST(only_a_held_task_outlasts_its_worker)
{
    lose_worker(W1);
    ck_assert_int_eq(state_of(1), RUNNING);
    set_policy("prefer");
    lose_worker(W1);
    ck_assert_int_eq(state_of(1), STOPPED);
}

TEST(managed_scaling_keeps_a_machine_whose_volume_holds_a_service)
{
    call("UpdateService", "{'service':'db','desiredCount':0}");
    end_task(W1, 1);
    ck_assert(!is_idle(W1));
    ck_assert(is_idle(W2));
    set_policy("prefer");
    ck_assert(is_idle(W1));
}

/* The other service only prefers the volume, and has used it last. */
TEST(managed_scaling_keeps_a_held_volume_that_is_shared)
{
    add_tagged_service("dump", SHARED("data"), MOUNT("data"), SHARING, 2, W1);
    call("TagResource",
         "{'resourceArn':'" ARN "dump','tags':[{'key':'cais:volumes','value':'prefer'}]}");
    end_task(W1, 1);
    end_task(W1, 2);
    ck_assert(!is_idle(W1));
    set_policy("prefer");
    ck_assert(is_idle(W1));
}

TEST(a_wait_names_the_cluster_in_its_command)
{
    State__Service service = STATE__SERVICE__INIT;
    State__Wait wait = STATE__WAIT__INIT;
    scope(text_free) char *text = NULL;

    service.name = "db";
    service.cluster_seq = create_cluster("shop");
    wait.worker_seq = W1;
    wait.volume = "data";
    ck_assert_int_eq(wait_text(w.txn, &service, &wait, false, &text), 0);
    ck_assert_contains(text, "waits for worker w1, which has the volume data and is lost");
    ck_assert_contains(text, "`cais volumes restore data --cluster shop`");
}

static void note_wait(void)
{
    scope(service_record_free) State__Service *service = service_named("db");
    Command__NoteService body = COMMAND__NOTE_SERVICE__INIT;
    State__Wait wait = STATE__WAIT__INIT, *items[] = {&wait};
    State__Waits waits = STATE__WAITS__INIT;

    wait.worker_seq = W1;
    wait.volume = "data";
    waits.items = items;
    waits.n_items = 1;
    body.service_seq = service->seq;
    body.waits = &waits;
    APPLY(NOTE_SERVICE, note_service, &body);
    ck_assert_done();
}

static int copy_message(void *out, const State__ServiceEvent *event)
{
    *(char **)out = mem_string(event->message);
    return WALK_STOP;
}

/* Return the event that a new wait causes. The caller frees it. */
static char *event_of_wait(void)
{
    scope(service_record_free) State__Service *service = service_named("db");
    char *message = NULL;

    note_wait();
    ck_assert_int_eq(table_service_events(w.txn, service->seq, copy_message, &message), 0);
    return message;
}

TEST(below_level_4_only_the_event_advises_a_restore_without_a_backup)
{
    scope(text_free) char *event = NULL;

    world_close();
    world_level = 3;
    job_world_open();
    event = event_of_wait();
    ck_assert_contains(event, "If it is gone for good, run `cais volumes restore data`.");
    ck_assert_contains(read_json("ListWaits", "{}"), "`cais volumes remove data --worker w1`");
    ck_assert_lacks(read_json("ListWaits", "{}"), "restore");
}

TEST(the_event_advises_no_restore_without_a_backup)
{
    scope(text_free) char *event = event_of_wait();

    ck_assert_contains(event, "`cais volumes remove data --worker w1`");
    ck_assert_lacks(event, "restore");
}

TEST(a_wait_advises_a_restore_once_there_is_a_backup)
{
    call("BackupVolume", "{'name':'data'," PLAN "}");
    run_to_end();
    note_wait();
    ck_assert_contains(read_json("ListWaits", "{}"), "`cais volumes restore data`");
}

TEST(a_wait_keeps_its_time_and_is_listed_by_service_or_zone)
{
    note_wait();
    w.now_ms += MINUTE_MS;
    note_wait();
    ck_assert_contains(read_json("ListWaits", "{'service':'db'}"), "'since':1700000000");
    ck_assert_contains(read_json("ListWaits", "{'zone':'a'}"), "'reason':'worker_lost'");
    ck_assert_lacks(read_json("ListWaits", "{'zone':'b'}"), "worker_lost");
    ck_assert_contains(read_json("ListWaits", "{'cluster':'default'}"), "worker_lost");
    create_cluster("shop");
    ck_assert_contains(read_json("ListWaits", "{'cluster':'shop'}"), "'waitCount':0");
}

TEST(the_waits_of_an_unknown_service_or_cluster_are_refused)
{
    ck_assert_contains(read_json("ListWaits", "{'service':'web'}"), "there is no service 'web'");
    ck_assert_contains(read_json("ListWaits", "{'cluster':'shop'}"), "there is no cluster 'shop'");
}

/* ---- Fargate */

#define TAG(key, value) "'tags':[{'key':'cais:" key "','value':'" value "'}]"
#define ON_FARGATE      "'capacityProviderStrategy':[{'capacityProvider':'FARGATE','weight':1}]"

static void add_fargate_definition(const char *family, const char *mounts)
{
    call("PutClusterCapacityProviders", "{'cluster':'default','capacityProviders':['FARGATE'],"
                                        "'defaultCapacityProviderStrategy':[]}");
    ck_assert_done();
    call("RegisterTaskDefinition",
         "{'family':'%s','cpu':'256','memory':'512','volumes':[" SHARED(
             "data") "],"
                     "'containerDefinitions':[{'name':'main','image':'i','mountPoints':[%s]}]}",
         family, mounts);
    ck_assert_done();
}

static const char *const tying_tags[] = {TAG("volumes", "hold"), TAG("volumes", "prefer"),
                                         TAG("members", "on")};

TEST(no_request_ties_a_service_on_fargate_to_a_volume, .rows = 3)
{
    static const char create[] =
        "{'serviceName':'%s','taskDefinition':'small','desiredCount':0,%s,%s}";

    add_fargate_definition("small", MOUNT("data"));
    call("CreateService", create, "a", "'launchType':'FARGATE'", tying_tags[_i]);
    ck_assert_refused_with("on Fargate");

    call("CreateService", create, "b", ON_FARGATE, TAG("volumes", "any"));
    ck_assert_done();
    call("TagResource", "{'resourceArn':'" ARN "b',%s}", tying_tags[_i]);
    ck_assert_refused_with("on Fargate");

    call("CreateService", create, "c", "'launchType':'EC2'", tying_tags[_i]);
    ck_assert_done();
    call("UpdateService", "{'service':'c','forceNewDeployment':true," ON_FARGATE "}");
    ck_assert_refused_with("on Fargate");

    call("PutClusterCapacityProviders",
         "{'cluster':'default','capacityProviders':['FARGATE'],"
         "'defaultCapacityProviderStrategy':[{'capacityProvider':'FARGATE','weight':1}]}");
    call("CreateService", create, "d", "'schedulingStrategy':'REPLICA'", tying_tags[_i]);
    ck_assert_refused_with("on Fargate");
}

TEST(members_on_fargate_have_no_volumes)
{
    add_fargate_definition("bare", "");
    add_fargate_definition("small", MOUNT("data"));
    call("CreateService", "{'serviceName':'a','taskDefinition':'bare','desiredCount':0," ON_FARGATE
                          "," TAG("members", "on") "}");
    ck_assert_done();
    call("UpdateService", "{'service':'a','taskDefinition':'small'}");
    ck_assert_refused_with("on Fargate");
}

/* ---- restored managers */

static size_t count_removals(unsigned worker)
{
    scope(message_free) ProtobufCMessage *message = message_new(&volume__sync_response__descriptor);
    Volume__SyncResponse *response = (Volume__SyncResponse *)message;

    ck_assert_int_eq(inventory_expect(w.txn, worker, response), 0);
    return response->n_removals;
}

/* After the backup, the volume was moved back to w1. */
TEST(restored_managers_do_not_repeat_a_removal)
{
    call("MoveVolume", "{'name':'data','worker':'w2'}");
    run_to_end();
    ck_assert_uint_eq(count_removals(W1), 1);
    ck_assert_int_eq(volumes_drop_orders(w.txn), 0);
    ck_assert_uint_eq(count_removals(W1), 0);
    has_directories(W1, "data");
    has_directories(W2, "");
    ck_assert_copies("w1:present w2:missing");
}

static void log_command(uint64_t index, const Command__Command *command)
{
    uint8_t packed[16];
    const struct log_entry entry = {
        1, RAFT_COMMAND, {packed, command__command__pack(command, packed)}};

    ck_assert_int_eq(log_append(w.txn, index, &entry), 0);
}

static int type_of_entry(uint64_t index)
{
    struct log_entry entry;

    return log_get(w.txn, index, &entry) == 0 ? entry.type : 0;
}

TEST(a_recovered_manager_repeats_no_order_of_its_tables_or_its_log)
{
    Command__ChangeVolume change = COMMAND__CHANGE_VOLUME__INIT;
    Command__Command order = COMMAND__COMMAND__INIT, other = COMMAND__COMMAND__INIT;

    call("MoveVolume", "{'name':'data','worker':'w2'}");
    run_to_end();
    order.body_case = COMMAND__COMMAND__BODY_CHANGE_VOLUME;
    order.change_volume = &change;
    other.time_ms = 1;
    log_command(1, &other);
    log_command(2, &order);
    log_command(3, &other);
    ck_assert_int_eq(log_applied_put(w.txn, &(struct log_applied){.index = 1, .term = 1}), 0);
    ck_assert_int_eq(recovery_drop_volume_orders(w.txn), 0);
    ck_assert_uint_eq(count_removals(W1), 0);
    ck_assert_int_eq(type_of_entry(1), 0);
    ck_assert_int_eq(type_of_entry(2), RAFT_BARRIER);
    ck_assert_int_eq(type_of_entry(3), RAFT_COMMAND);
}

/* After the backup, the job ended and tasks wrote to the new copy. */
TEST(restored_managers_do_not_repeat_a_job, .rows = 2 * 2)
{
    if (_i % 2)
        call("RestoreVolume", "{'name':'data','worker':'w2','replace':true," PLAN "}");
    else
        call("MoveVolume", "{'name':'data','worker':'w2'}");
    run_until(_i / 2 ? INSTALL : COPY);
    ck_assert_int_eq(volumes_drop_orders(w.txn), 0);
    ck_assert_ptr_null(order_of(W1));
    ck_assert_ptr_null(order_of(W2));
    ck_assert_uint_eq(count_removals(W1) + count_removals(W2), 0);
    ck_assert_contains(data()->last_job->problem, "restored or recovered");
    has_directories(W2, "data");
    ck_assert_copies("w1:present w2:present");
}

/* ---- members */

static void add_members(void)
{
    call("CreateService", "{'serviceName':'peer','taskDefinition':'db','desiredCount':2,"
                          "'tags':[{'key':'cais:members','value':'on'}]}");
    ck_assert_done();
    for (unsigned number = 0; number < 2; number++) {
        ck_assert(place("peer", 10 + number, W2 + number, (int)number));
        report(W2 + number, 10 + number, RUNNING, w.now_ms, 0, "");
    }
}

TEST(a_member_has_one_task_at_a_time)
{
    add_members();
    ck_assert(!place("peer", 12, W2, 0));
    ck_assert(!place("peer", 12, W2, 2));
    ck_assert(!place("peer", 12, W2, NO_MEMBER));
    stop_task(id_of(10), "deployment");
    lose_worker(W2);
    ck_assert(!place("peer", 12, W1, 0));
    ck_assert_int_eq(state_of(10), RUNNING);
    end_task(W3, 11);
    ck_assert(place("peer", 12, W3, 1));
}

/* Return whether the scheduler's stop of a member was accepted, after scaling to `count`. */
static bool stop_member(unsigned id, unsigned count)
{
    scope(task_record_free) State__Task *task = task_of(id);
    Command__StopTasks body = COMMAND__STOP_TASKS__INIT;

    call("UpdateService", "{'service':'peer','desiredCount':%u}", count);
    ck_assert_done();
    body.service_seq = task->service_seq;
    body.task_seqs = &task->seq;
    body.n_task_seqs = 1;
    body.event_id = "event";
    body.needs_all_members = true;
    APPLY(STOP_TASKS, stop_tasks, &body);
    return !w.result->problem;
}

TEST(a_member_is_stopped_by_the_desired_count_at_apply)
{
    add_members();
    ck_assert(!stop_member(10, 0));
    ck_assert(stop_member(11, 0));
    ck_assert(!stop_member(10, 2));
    ck_assert(stop_member(10, 0));
}

static void report_health(unsigned worker, unsigned task, State__HealthState health)
{
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines[] = {&line};
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;

    line.task_id = id_of(task);
    line.state = RUNNING;
    line.health = health;
    body.worker_seq = worker;
    body.session = 1;
    body.reports = lines;
    body.n_reports = 1;
    APPLY(REPORT_TASKS, report_tasks, &body);
}

static const State__HealthState not_healthy[] = {STATE__HEALTH_STATE__HEALTH_UNKNOWN,
                                                 STATE__HEALTH_STATE__HEALTH_UNHEALTHY};

TEST(a_member_is_stopped_by_the_health_at_apply, .rows = ROWS(not_healthy))
{
    add_members();
    report_health(W2, 10, not_healthy[_i]);
    report_health(W3, 11, STATE__HEALTH_STATE__HEALTH_HEALTHY);
    ck_assert(!stop_member(11, 2));
    report_health(W3, 11, not_healthy[_i]);
    ck_assert(stop_member(11, 2));
}

static bool is_silent(unsigned task)
{
    scope(task_status_record_free) State__TaskStatus *status = status_of(task);

    return status->silent;
}

TEST(a_report_that_follows_the_loss_of_its_worker_confirms_nothing)
{
    add_members();
    lose_worker(W2);
    report_health(W2, 10, STATE__HEALTH_STATE__HEALTH_HEALTHY);
    ck_assert(is_silent(10));
    ck_assert(!stop_member(11, 2));
    end_task(W2, 10);
    ck_assert_int_eq(state_of(10), STATE__TASK_STATE__TASK_STOPPED);
}

SUITE(.set_up = job_world_open, .tear_down = world_close);
