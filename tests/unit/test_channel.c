/* Tests a service's channel in apply. The test plays the service's owner, and the workers of its
 * two members, whose tasks are 10 and 11. */
#include "server/api/cloudmap/endpoints.h"
#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_virtual.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/ecs/service/channel.h"
#include "server/api/ecs/task/apply.h"
#include "server/api/state/record_cache.h"
#include "tests/unit/volume_job_world.h"

#define PENDING  STATE__TASK_STATE__TASK_PENDING
#define RUNNING  STATE__TASK_STATE__TASK_RUNNING
#define STOPPING STATE__TASK_STATE__TASK_STOPPING
#define STOPPED  STATE__TASK_STATE__TASK_STOPPED

#define CLOUD_MAP "Route53AutoNaming_v20170314."

enum { SERVICE = 1, FIRST = 10, SECOND, THIRD };

/* ---- the owner's commands */

static struct apply owner;

static void begin_command(void)
{
    owner = (struct apply){.txn = w.txn, .index = ++w.index, .now_ms = w.now_ms};
    owner.memory = arena_allocator(&owner.arena);
}

static void end_command(void)
{
    ck_assert_int_eq(record_cache_write(&owner), 0);
    ck_assert_int_eq(map_flush(&owner), 0);
    message_free((ProtobufCMessage *)owner.settings);
    changes_fini(&owner.changes);
    state_changes_fini(&owner);
    task_batch_free(owner.task_batch);
    record_cache_fini(&owner.loaded);
    arena_fini(&owner.arena);
    world_check_tables();
}

static void open_channel(void)
{
    struct loaded *service;

    begin_command();
    ck_assert_int_eq(load_service(&owner, SERVICE, &service), 0);
    channel_open(service->service);
    service->changed = true;
    ck_assert_int_eq(map_remove_virtual(&owner, SERVICE), 0);
    ck_assert_int_eq(map_add_virtual(&owner, SERVICE, true, &(uint32_t){0}), 0);
    end_command();
}

static void set(const char *order, int routed_number)
{
    begin_command();
    ck_assert_int_eq(channel_set(&owner, SERVICE, order, routed_number), 0);
    end_command();
}

/* ---- the members; member N runs on worker N + 1, and task T has the address 10.64.0.T */

static void place_member(unsigned task, uint32_t number)
{
    Command__Placement placement = COMMAND__PLACEMENT__INIT, *placements[] = {&placement};
    Command__PlaceTasks body = COMMAND__PLACE_TASKS__INIT;
    State__Member member = STATE__MEMBER__INIT;

    member.number = number;
    placement.member = &member;
    placement.task_id = id_of(task);
    placement.worker_seq = number + 1;
    body.service_seq = SERVICE;
    body.deployment_seq = 1;
    body.placements = placements;
    body.n_placements = 1;
    APPLY(PLACE_TASKS, place_tasks, &body);
    ck_assert_uint_eq(w.result->n_task_ids, 1);
}

static void report_member(unsigned task, State__TaskState state, const char *line)
{
    scope(task_record_free) State__Task *record = task_of(task);
    scope(text_free) char *address = mem_format("10.64.0.%u", task);
    State__NetworkInterface interface = STATE__NETWORK_INTERFACE__INIT;
    Command__TaskReport one = COMMAND__TASK_REPORT__INIT, *reports[] = {&one};
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;

    interface.address = address;
    one.task_id = id_of(task);
    one.state = state;
    one.health = STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    one.interface = &interface;
    one.member_report = (char *)line;
    body.worker_seq = record->worker_seq;
    body.session = 1;
    body.reports = reports;
    body.n_reports = 1;
    APPLY(REPORT_TASKS, report_tasks, &body);
    ck_assert_done();
}

static uint64_t only_seq(const struct record_table *table)
{
    scope(scan_fini) struct scan scan = scan_all(w.txn, table);
    const State__Namespace *domain;
    const State__Registry *registry;

    if (table == &namespace_table)
        return scan_next(&scan, &domain) ? domain->seq : 0;
    return scan_next(&scan, &registry) ? registry->seq : 0;
}

static void create_pair(void)
{
    scope(text_free) char *domain = NULL, *name = NULL;

    call(CLOUD_MAP "CreatePrivateDnsNamespace", "{'Name':'internal','Vpc':'any'}");
    ck_assert_done();
    domain = discovery_id(DISCOVERY_NAMESPACE, only_seq(&namespace_table));
    call(CLOUD_MAP "CreateService",
         "{'Name':'db','NamespaceId':'%s','DnsConfig':{'DnsRecords':[{'Type':'A','TTL':1}]}}",
         domain);
    ck_assert_done();
    name = discovery_id(DISCOVERY_SERVICE, only_seq(&registry_table));
    call("RegisterTaskDefinition",
         "{'family':'db','networkMode':'awsvpc','containerDefinitions':[{'name':'db','image':'db',"
         "'memory':16}]}");
    call("CreateService",
         "{'serviceName':'db','taskDefinition':'db','desiredCount':2,'serviceRegistries':[{"
         "'registryArn':'arn:aws:servicediscovery:us-east-1:000000000000:service/%s'}],"
         "'networkConfiguration':{'awsvpcConfiguration':{'subnets':['subnet-a']}},'tags':["
         "{'key':'cais:members','value':'on'},{'key':'cais:virtual-address','value':'on'}]}",
         name);
    ck_assert_done();
}

static void open_pair(void)
{
    world_open();
    join(W1, "a", version_text, "");
    join(W2, "a", version_text, "");
    create_pair();
    open_channel();
    place_member(FIRST, 0);
    place_member(SECOND, 1);
    report_member(FIRST, RUNNING, "");
    report_member(SECOND, RUNNING, "");
}

/* Check the virtual address and the Cloud Map name. A `task` of 0 is none. */
static void assert_leads_to(unsigned task)
{
    scope(registry_record_free) State__Registry *registry = NULL;
    scope(endpoints_fini) struct endpoints endpoints = {0};
    const State__Settings settings = current_settings();
    Network__VirtualService *service;

    ck_assert_int_eq(table_get(w.txn, &map_virtual_table, key_number(SERVICE), &service), 0);
    ck_assert_uint_eq(service->n_ready + service->n_standby + service->n_excluded, task != 0);
    ck_assert(task == 0 || service->ready[0] == 0x0a400000 + task);
    message_free(&service->base);
    ck_assert_int_eq(
        table_get(w.txn, &registry_table, key_number(only_seq(&registry_table)), &registry), 0);
    ck_assert_int_eq(endpoints_read(w.txn, &settings, registry, &endpoints), 0);
    ck_assert_uint_eq(endpoints.count, task != 0);
    if (task == 0)
        return;
    ck_assert_str_eq(endpoints.items[0].instance->id, id_of(task));
    ck_assert(endpoints.items[0].is_healthy);
}

/* `expected` is NULL if the member has no task. */
static void assert_report(uint32_t number, const char *expected)
{
    struct channel_member member;

    ck_assert_int_eq(channel_member_read(w.txn, SERVICE, number, &member), 0);
    ck_assert_pstr_eq(member.status ? member.status->member_report : NULL, expected);
    ck_assert(!expected || member.worker->seq == number + 1);
    channel_member_fini(&member);
}

static bool is_notified(unsigned task)
{
    scope(task_status_record_free) State__TaskStatus *status = status_of(task);

    return status->changed_index == w.index;
}

/* ---- orders */

TEST(only_a_new_order_is_sent_and_also_to_a_stopping_member)
{
    stop_task(id_of(SECOND), "");
    set("term=1", CHANNEL_NO_ROUTE);
    ck_assert(is_notified(FIRST) && is_notified(SECOND));
    set("term=1", 0);
    ck_assert(!is_notified(FIRST) && !is_notified(SECOND));
    report_member(SECOND, STOPPED, "");
    set("term=2", 0);
    ck_assert(is_notified(FIRST) && !is_notified(SECOND));
}

TEST(requests_of_ecs_leave_the_order_and_the_route)
{
    scope(service_record_free) State__Service *service = NULL;

    set("term=1", 1);
    call("UpdateService", "{'service':'db','forceNewDeployment':true}");
    ck_assert_done();
    service = service_of(SERVICE);
    ck_assert_str_eq(service->channel->order, "term=1");
    assert_leads_to(SECOND);
}

TEST(a_deleted_service_ignores_its_owner)
{
    uint64_t before;

    report_member(FIRST, STOPPED, "");
    report_member(SECOND, STOPPED, "");
    delete_service("db", true);
    before = world_hash();
    set("term=1", 0);
    ck_assert_uint_eq(world_hash(), before);
}

/* ---- reports */

TEST(a_report_is_stored_without_a_new_version_of_the_task)
{
    scope(task_status_record_free) State__TaskStatus *before = status_of(FIRST), *after = NULL;

    w.now_ms += MINUTE_MS;
    report_member(FIRST, RUNNING, "state=primary");
    assert_report(0, "state=primary");
    assert_report(1, "");
    after = status_of(FIRST);
    ck_assert_uint_eq(after->version, before->version);
    ck_assert_uint_eq(after->member_report_ms, w.now_ms);
}

TEST(a_report_belongs_to_the_task_from_its_start_to_its_end)
{
    report_member(FIRST, STOPPING, "state=fenced");
    assert_report(0, "state=fenced");
    report_member(FIRST, STOPPED, "state=fenced");
    assert_report(0, NULL);
    place_member(THIRD, 0);
    report_member(FIRST, STOPPED, "late");
    assert_report(0, "");
    report_member(THIRD, PENDING, "state=starting");
    assert_report(0, "state=starting");
    assert_report(2, NULL);
}

TEST(an_invalid_report_is_ignored)
{
    scope(text_free) char *too_long = mem_format("%*s", CHANNEL_LINE_BYTES + 1, "x");

    report_member(FIRST, RUNNING, too_long);
    report_member(FIRST, RUNNING, "two\nlines");
    assert_report(0, "");
}

TEST(a_new_leader_does_not_drop_a_report_that_has_only_a_new_line)
{
    scope(task_status_record_free) State__TaskStatus *status = status_of(FIRST);
    Command__TaskReport again = COMMAND__TASK_REPORT__INIT;

    again.state = status->state;
    again.health = status->health;
    ck_assert(!report_changes_task(status, &again));
    again.member_report = "state=fenced";
    ck_assert(report_changes_task(status, &again));
}

/* ---- the route */

TEST(address_and_name_lead_only_to_the_routed_member)
{
    assert_leads_to(0);
    set("", 0);
    assert_leads_to(FIRST);
    set("", 1);
    assert_leads_to(SECOND);
    report_member(FIRST, STOPPED, "");
    assert_leads_to(SECOND);
    set("", 0);
    assert_leads_to(0);
    set("", 1);
    set("", CHANNEL_NO_ROUTE);
    assert_leads_to(0);
}

TEST(the_route_stays_while_the_worker_is_lost)
{
    set("", 0);
    lose_worker(W1);
    assert_leads_to(FIRST);
}

TEST(the_route_follows_the_member_to_its_next_task)
{
    set("", 0);
    stop_task(id_of(FIRST), "");
    report_member(FIRST, STOPPING, "");
    assert_leads_to(FIRST);
    report_member(FIRST, STOPPED, "");
    place_member(THIRD, 0);
    report_member(THIRD, PENDING, "");
    assert_leads_to(0);
    report_member(THIRD, RUNNING, "");
    assert_leads_to(THIRD);
}

SUITE(.set_up = open_pair, .tear_down = world_close);
