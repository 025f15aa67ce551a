/* Tests replicated instances without engines. tests/sim/replication tests their elections. */
#include <inttypes.h>

#include "server/model/doctor/findings.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/interruption.h"
#include "server/services/rds/api/certificate.h"
#include "server/services/rds/api/health.h"
#include "server/services/rds/api/member_lines.h"
#include "server/services/rds/manager/failovers.h"
#include "server/services/rds/manager/replica_metrics.h"
#include "tests/unit/rds_world.h"

#define MULTI_AZ NEW "," DB "," GROUP ",'MultiAZ':true,'BackupRetentionPeriod':0"

static unsigned task_count, tasks[DB_MEMBERS];

/* Apply decisions until there is none. */
static void decide(void)
{
    for (;;) {
        scope(db_instance_free) Database__Instance *instance = read_instance();
        scope(message_free) ProtobufCMessage *decision = NULL;

        ck_assert_int_eq(db_plan_election(w.txn, instance, w.now_ms, &decision), 0);
        if (!decision)
            break;
        submit(decision);
        ck_assert_done();
    }
    reconcile();
}

static void send_report(int number, State__TaskState state, const char *text)
{
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines = &line;
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;

    line.task_id = id_of(tasks[number]);
    line.state = state;
    line.member_report = (char *)text;
    body.worker_seq = (uint64_t)number + 1;
    body.session = body.n_reports = 1;
    body.reports = &lines;
    APPLY(REPORT_TASKS, report_tasks, &body);
    decide();
}

static void says(int number, const char *words)
{
    scope(text_free) char *text = mem_format("id=m%d %s", number, words);

    send_report(number, STATE__TASK_STATE__TASK_RUNNING, text);
}

static void place_member(int number)
{
    scope(db_instance_free) Database__Instance *instance = read_instance();
    scope(db_parts_fini) struct db_parts parts = {0};
    Command__PlaceTasks body = COMMAND__PLACE_TASKS__INIT;
    Command__Placement placement = COMMAND__PLACEMENT__INIT, *placements = &placement;
    State__Member member = STATE__MEMBER__INIT;

    ck_assert_int_eq(db_parts_read(w.txn, instance, &parts), 0);
    member.number = (uint32_t)number;
    placement.task_id = id_of(tasks[number] = ++task_count);
    placement.worker_seq = (uint64_t)number + 1;
    placement.member = &member;
    body.service_seq = parts.service->seq;
    body.deployment_seq = parts.deployment->seq;
    body.placements = &placements;
    body.n_placements = 1;
    body.event_id = "event";
    APPLY(PLACE_TASKS, place_tasks, &body);
}

static void assert_channel(const char *order, int routed)
{
    scope(db_instance_free) Database__Instance *instance = read_instance();
    scope(db_replicas_fini) struct db_replicas replicas = {0};
    const State__Channel *channel;

    ck_assert_int_eq(db_replicas_read(w.txn, instance, &replicas), 0);
    channel = replicas.service->channel;
    assert_has(channel->order, order);
    ck_assert_int_eq(channel->routed ? (int)channel->routed->number : DB_NO_MEMBER, routed);
}

static void lose_member(int number, char *reason)
{
    Command__LoseWorkers body = COMMAND__LOSE_WORKERS__INIT;
    uint64_t seq = (uint64_t)number + 1;

    body.worker_seqs = &seq;
    body.n_worker_seqs = 1;
    body.reason = reason;
    body.grace_ms = 30000;
    APPLY(LOSE_WORKERS, lose_workers, &body);
    decide();
}

static void join_with_program(unsigned number, char *version)
{
    static char *const zones[] = {"us-east-1a", "us-east-1b", "us-east-1c"};

    join_worker_with(number + 1, zones[number], CHANNEL_PROGRAM_ATTRIBUTE, version);
}

static void join_zones(unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        join_with_program(i, NULL);
}

static void set_up(void)
{
    open_cluster();
    change("CreateDBParameterGroup", GROUP ",'DBParameterGroupFamily':'postgres17'");
}

/* Member 1 is the primary of term 2. */
static void start_instance(void)
{
    join_zones(DB_MEMBERS);
    change("CreateDBInstance", MULTI_AZ);
    reconcile();
    db_each_member (number) {
        place_member(number);
        says(number, number == 0 ? "term=0 state=primary timeline=1" : "term=0 state=standby");
        assert_channel(number < 2 ? "term=0 primary=0" : "term=2 primary=none", DB_NO_MEMBER);
    }
    says(0, "term=2 state=fenced timeline=1 lsn=0/10");
    says(1, "term=2 state=fenced timeline=1 lsn=0/10");
    assert_channel("term=2 primary=1 voters=0:m0,1:m1,2:m2", DB_NO_MEMBER);
    says(1, "term=2 state=primary timeline=2 acks=0,2 lag=0:0,2:96 disk=41");
    says(0, "term=2 state=standby timeline=2");
    assert_status("creating");
    says(2, "term=2 state=standby timeline=2");
    assert_status("available");
    assert_channel("term=2 primary=1", 1);
}

#define assert_described(text) assert_has(call("DescribeDBInstances", DB), text)

TEST(the_description_has_the_primary_the_lag_and_the_risk)
{
    start_instance();
    assert_described("\"AvailabilityZone\":\"us-east-1b\"");
    assert_described("(us-east-1b): primary, disk 41% full");
    assert_described("(us-east-1c): standby, 96 bytes behind");
    assert_described("It survives the loss of any one zone.");
    lose_member(0, LOSS_UNREACHABLE);
    assert_status("available");
    assert_described("It may not survive the next failure: member 0 is unreachable.");
    lose_member(1, LOSS_UNREACHABLE);
    assert_status("starting");
    assert_described("the primary, member 1, has failed");
    assert_channel("term=2 primary=1", 1);
}

/* ---- what operators see */

#define assert_condition(text) assert_has(call("ListServiceConditions", ""), text)

/* This and the next result are valid until the next call. */
static const char *findings(void)
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");

    ck_assert_int_eq(db_inspect_health(&(struct render){.txn = w.txn}, inspection), 0);
    buffer_clear(&printed);
    for (size_t i = 0; i < inspection->n_findings; i++) {
        const Operator__Finding *one = inspection->findings[i];

        buffer_append_format(&printed, "%s, %s: %s\n", one->severity, one->subject, one->text);
    }
    return buffer_text(&printed);
}

static const char *metrics(void)
{
    buffer_clear(&printed);
    ck_assert_int_eq(db_replica_metrics_print(w.txn, &printed), 0);
    return buffer_text(&printed);
}

/* Return the value of the first series of a family whose labels have this part, or -1. */
static long metric(const char *family, const char *part)
{
    scope(text_free) char *page = mem_string(metrics());
    char *rest = page;

    for (const char *line; (line = strsep(&rest, "\n"));)
        if (text_starts_with(line, family) && strstr(line, part))
            return strtol(strrchr(line, ' '), NULL, 10);
    return -1;
}

TEST(the_condition_has_the_primary_and_lists_an_outage_first)
{
    start_instance();
    assert_condition("\"replication\":{\"primary\":1,\"survivesFailure\":true");
    assert_condition("\"zone\":\"us-east-1b\",\"diskPercent\":41}");
    assert_condition("\"zone\":\"us-east-1c\",\"lagBytes\":96}");
    assert_condition("\"problems\":[]");
    says(0, "term=2 state=standby timeline=2 disk=100");
    assert_condition("may not survive the next failure: the disk of member 0 is 100% full");
    says(0, "term=2 state=waiting timeline=2");
    assert_condition("\"DEGRADED\",\"problems\":[{\"kind\":\"AT_RISK\"");
    lose_member(0, LOSS_UNREACHABLE);
    assert_condition("may not survive the next failure: member 0 is unreachable");
    lose_member(1, LOSS_UNREACHABLE);
    assert_condition("\"WAITING\",\"problems\":[{\"kind\":\"OUTAGE\"");
    assert_condition("accepts no commits: the primary, member 1, has failed");
    ck_assert(!strstr(call("ListServiceConditions", ""), "lagBytes"));
    ck_assert(!strstr(call("ListServiceConditions", ""), "diskPercent"));
}

TEST(the_doctor_finds_risks_and_outages)
{
    start_instance();
    ck_assert_str_eq(findings(), "risk, DB instance db: it has no automated backups\n");
    says(2, "term=2 state=standby timeline=2 disk=90");
    assert_has(findings(), "(us-east-1c): standby, 96 bytes behind, disk 90% full");
    says(2, "term=2 state=standby timeline=2 problem=archive");
    assert_has(findings(), "problem: archive");
    lose_member(0, LOSS_UNREACHABLE);
    assert_has(findings(), "risk, DB instance db: the database may not survive");
    lose_member(1, LOSS_UNREACHABLE);
    assert_has(findings(), "problem, DB instance db: the database accepts no commits");
}

TEST(the_metrics_follow_the_members)
{
    ck_assert_str_eq(metrics(), "");
    start_instance();
    ck_assert_int_eq(metric("cais_db_term", "db=\"db\""), 2);
    ck_assert_int_eq(metric("cais_db_survives_failure", ""), 1);
    ck_assert_int_eq(metric("cais_db_member_state", "member=\"1\",state=\"primary\""), 1);
    ck_assert_int_eq(metric("cais_db_member_lag_bytes", "member=\"2\""), 96);
    ck_assert_int_eq(metric("cais_db_member_disk_used_percent", "member=\"1\""), 41);
    lose_member(0, LOSS_UNREACHABLE);
    ck_assert_int_eq(metric("cais_db_serving", ""), 1);
    ck_assert_int_eq(metric("cais_db_survives_failure", ""), 0);
    lose_member(1, LOSS_UNREACHABLE);
    ck_assert_int_eq(metric("cais_db_serving", ""), 0);
    ck_assert_int_eq(metric("cais_db_member_lag_bytes", ""), -1);
}

TEST(an_instance_that_is_copying_its_initial_data_is_not_down)
{
    join_zones(DB_MEMBERS);
    change("CreateDBInstance", MULTI_AZ);
    reconcile();
    assert_condition("{\"member\":0,\"state\":\"stopped\"}");
    assert_has(findings(), "risk, DB instance db: the database accepts no commits: it waits");
    ck_assert_int_eq(metric("cais_db_serving", ""), -1);
    ck_assert_int_eq(metric("cais_db_survives_failure", ""), 0);
}

/* ---- elections */

TEST(a_dead_machine_starts_an_election_at_once)
{
    start_instance();
    lose_member(1, LOSS_UNREACHABLE " for 400 ms");
    assert_channel("term=3 primary=none", DB_NO_MEMBER);
    says(0, "term=3 state=fenced timeline=2 lsn=0/FF");
    assert_channel("term=3 primary=none", DB_NO_MEMBER);
    says(2, "term=3 state=fenced timeline=2 lsn=1/0");
    says(2, "term=3 state=primary timeline=3");
    assert_channel("term=3 primary=2", 2);
}

TEST(a_silent_agent_starts_an_election_only_when_the_standbys_stop_streaming)
{
    start_instance();
    lose_member(1, "not heard of");
    says(0, "term=2 state=waiting timeline=2");
    assert_status("available");
    says(2, "term=2 state=waiting timeline=2");
    assert_channel("term=3 primary=none", DB_NO_MEMBER);
}

TEST(a_full_disk_or_a_forced_failover_starts_a_switchover)
{
    start_instance();
    says(1, "term=2 state=primary timeline=2 acks=0,2 disk=90");
    assert_channel("from=1", DB_NO_MEMBER);
    says(1, "term=3 state=fenced timeline=2 lsn=0/20 disk=90");
    says(0, "term=3 state=fenced timeline=2 lsn=0/20");
    says(0, "term=3 state=primary timeline=3 acks=1");
    says(1, "term=3 state=standby timeline=3 disk=90");
    assert_has(call("RebootDBInstance", DB ",'ForceFailover':true"), "no standby");
    says(2, "term=3 state=standby timeline=3");
    change("RebootDBInstance", DB ",'ForceFailover':true");
    assert_status("rebooting");
    decide();
    assert_channel("from=0", DB_NO_MEMBER);
}

TEST(a_new_primary_is_not_deposed_while_its_start_makes_progress)
{
    start_instance();
    says(1, "term=2 state=primary timeline=2 acks=0,2 disk=90");
    db_each_member (number)
        says(number, "term=3 state=fenced timeline=2 lsn=0/20");
    for (int minute = 0; minute < 30; minute++) {
        scope(text_free) char *line =
            mem_format("term=3 state=starting activity=replaying percent=40 advanced=%" PRIu64,
                       (w.now_ms += 60000) / 1000);

        says(0, line);
        assert_channel("term=3 primary=0", DB_NO_MEMBER);
    }
    assert_described("starting, replaying its log (40%)");
    w.now_ms += 60000;
    decide();
    assert_channel("term=4 primary=none", DB_NO_MEMBER);
}

TEST(members_restart_once_when_all_their_workers_have_another_program)
{
    start_instance();
    join_with_program(0, "2b");
    join_with_program(1, "2b");
    reconcile();
    ck_assert_uint_eq(count(TABLE_TASK_DEFINITION), 1);
    says(0, "term=2 state=waiting timeline=2");
    join_with_program(2, "2b");
    reconcile();
    ck_assert_uint_eq(count(TABLE_TASK_DEFINITION), 1);
    says(0, "term=2 state=standby timeline=2");
    ck_assert_uint_eq(count(TABLE_TASK_DEFINITION), 2);
    ck_assert_uint_eq(count(TABLE_DEPLOYMENT), 2);
    assert_status("available");
}

TEST(a_decision_that_is_based_on_old_state_is_refused)
{
    scope(db_instance_free) Database__Instance *instance = NULL;
    scope(message_free) ProtobufCMessage *decision = NULL;

    start_instance();
    change("RebootDBInstance", DB ",'ForceFailover':true");
    instance = read_instance();
    ck_assert_int_eq(db_plan_election(w.txn, instance, w.now_ms, &decision), 0);
    decide();
    submit(decision);
    assert_has(w.result->problem->text, "has changed");
}

TEST(members_that_are_ahead_of_restored_managers_get_a_higher_term)
{
    start_instance();
    says(0, "term=9 state=standby timeline=9");
    assert_channel("term=10 primary=none", DB_NO_MEMBER);
    says(1, "term=10 state=fenced timeline=2 lsn=0/20");
    w.now_ms += 60000;
    decide();
    assert_channel("term=10 primary=none", DB_NO_MEMBER);
}

TEST(an_order_names_the_authority_of_its_primary_and_not_the_newest)
{
    scope(text_free) char *old = db_authority_id(&w.settings);

    start_instance();
    assert_channel(old, 1);
    w.settings.ca_certificate = (ProtobufCBinaryData){3, (uint8_t *)"new"};
    change("RebootDBInstance", DB);
    reconcile();
    says(0, "term=9 state=standby timeline=9");
    db_each_member (number)
        says(number, "term=10 state=fenced timeline=2 lsn=0/20");
    assert_channel("term=10", DB_NO_MEMBER);
    assert_channel(old, DB_NO_MEMBER);
}

TEST(changes_that_would_break_replication_are_refused)
{
    start_instance();
    allow_snapshots();
    assert_has(call("ModifyDBInstance", DB ",'DBPortNumber':5433"), "DBPortNumber");
    assert_has(call("ModifyDBParameterGroup",
                    GROUP ",'Parameters':[{'ParameterName':'Synchronous_Commit',"
                          "'ParameterValue':'off','ApplyMethod':'pending-reboot'}]"),
               "manages its own replication");
    lose_member(0, LOSS_UNREACHABLE);
    assert_has(call("DeleteDBInstance", DB ",'FinalDBSnapshotIdentifier':'last'"), "all its");
}

TEST(three_zones_need_workers_with_the_members_program)
{
    join_zones(2);
    join_worker(3, "us-east-1c", CHANNEL_ATTRIBUTE);
    assert_has(call("CreateDBInstance", MULTI_AZ), "0.5.0 or later; there are 2 such zones");
    assert_has(call("CreateDBInstance", NEW ",'Engine':'mysql','MultiAZ':true"), "a file system");
    join_worker(4, "us-east-1c", CHANNEL_PROGRAM_ATTRIBUTE);
    change("CreateDBInstance",
           MULTI_AZ ",'DBInstanceIdentifier':'a-name-that-is-as-long-as-the-limit-of-sixty-three-"
                    "characters'");
    reconcile(); /* The service's name must be shorter. */
    ck_assert_uint_eq(count(TABLE_SERVICE), 1);
}

#define DEFINITION(text) "'Tags':[{'Key':'cais:task-definition','Value':'" text "'}]"
#define ADOPTING         DB ",'Engine':'postgres','DBInstanceClass':'db.t3.micro','MasterUsername':'a',"
#define INSTANCE_ARN     "arn:aws:rds:us-east-1:000000000000:db:db"

static void define(const char *image, const char *more)
{
    scope(text_free) char *members =
        mem_format("'family':'pg','containerDefinitions':[{'name':'c','image':'%s','memory':9}]%s",
                   image, more);

    change("RegisterTaskDefinition", members);
}

static uint64_t generation_after_tagging(const char *members)
{
    scope(db_instance_free) Database__Instance *instance = NULL;

    change("AddTagsToResource", members);
    instance = read_instance();
    return instance->generation;
}

TEST(an_instance_takes_its_image_from_a_definition_without_roles)
{
    join_zones(3);
    define("first", "");
    define("second", "");
    define("second", ",'taskRoleArn':'arn:aws:iam::000000000000:role/r'");
    assert_has(call("CreateDBInstance", ADOPTING DEFINITION("pg:1")), "needs MultiAZ");
    assert_has(call("CreateDBInstance", ADOPTING "'MultiAZ':true," DEFINITION("pg")), "REVISION");
    assert_has(call("CreateDBInstance", ADOPTING "'MultiAZ':true," DEFINITION("pg:3")), "roles");
    change("CreateDBInstance", ADOPTING "'MultiAZ':true," DEFINITION("pg:1"));
    reconcile();
    assert_has(call("DescribeDBInstances", DB), "The image is first (task definition pg)");
    ck_assert_uint_eq(
        generation_after_tagging("'ResourceName':'" INSTANCE_ARN "'," DEFINITION("pg:2")), 2);
    assert_has(call("DescribeDBInstances", DB), "The image is second");
}

static void assert_pinned(unsigned worker)
{
    scope(db_instance_free) Database__Instance *instance = read_instance();
    scope(db_parts_fini) struct db_parts parts = {0};
    scope(text_free) char *expected = mem_format("ec2InstanceId == %s", id_of(worker));

    ck_assert_int_eq(db_parts_read(w.txn, instance, &parts), 0);
    ck_assert_str_eq(parts.service->spec->placement_constraints[0]->expression, expected);
}

/* On another worker the volume would be empty, and the image would create a new database. */
TEST(an_instance_adopts_a_volume_on_the_worker_that_has_it)
{
    scope(service_record_free) State__Service *single = NULL;

    join_zones(3);
    change("RegisterTaskDefinition",
           "'family':'pg','containerDefinitions':[{'name':'c','image':'i','memory':9,"
           "'mountPoints':[{'sourceVolume':'data','containerPath':'/data'}]}],'volumes':[{'name':"
           "'data','dockerVolumeConfiguration':{'scope':'shared','autoprovision':true}}]");
    change("CreateService", "'serviceName':'single','taskDefinition':'pg','desiredCount':1");
    ck_assert_int_eq(table_service_by_name(w.txn, 1, "single", &single), 0);
    place_tasks(single->seq, single->primary_deployment_seq, 1, 1, 3);
    ck_assert_done();
    change("CreateDBInstance", ADOPTING "'MultiAZ':true," DEFINITION("pg:1"));
    reconcile();
    assert_pinned(3);
    assert_has(call("DescribeDBInstances", DB), "has had no clients");
}

TEST(naming_a_definition_needs_the_rights_to_run_it_and_to_change_the_instance)
{
    static const char text[] = "{\"ResourceName\":\"" INSTANCE_ARN "\",\"Tags\":[{\"Key\":"
                               "\"cais:task-definition\",\"Value\":\"pg:1\"}]}";
    struct access access = {operation_named("rds.AddTagsToResource"), .settings = &w.settings};
    scope(message_free) ProtobufCMessage *request = NULL;
    scope(buffer_fini) struct buffer needs = {0};
    Command__Problem *problem = NULL;

    ck_assert_int_eq(json_parse(access.operation->request, text_bytes(text), &request, &problem),
                     0);
    define("first", "");
    access.request = request;
    access.txn = w.txn;
    ck_assert_int_eq(access_collect(&access), 0);
    for (const struct access_need *need = access.needs; need; need = need->next)
        buffer_append_format(&needs, "%s %s\n", need->action, need->resource);
    access_fini(&access);
    assert_has(buffer_text(&needs),
               "ecs:RunTask arn:aws:ecs:us-east-1:000000000000:task-definition/pg:1\n");
    assert_has(buffer_text(&needs), "rds:ModifyDBInstance " INSTANCE_ARN "\n");
}

static bool is_created_replicated(const char *name, const char *members)
{
    scope(text_free) char *request = mem_format("%s,'DBInstanceIdentifier':'%s'", members, name);
    scope(db_instance_free) Database__Instance *instance = NULL;

    change("CreateDBInstance", request);
    ck_assert_int_eq(db_get(w.txn, &db_instances, name, &instance), 0);
    ck_assert_str_eq(instance->file_system, db_is_replicated(instance) ? "" : "fs-1");
    return db_is_replicated(instance);
}

TEST(an_instance_that_cannot_be_replicated_uses_the_fallback_file_system)
{
    change("UpdateSettings", "'set':[{'name':'rds-fallback-file-system','value':'fs-1'}]");
    join_zones(2);
    join_worker(4, "us-east-1a", EFS_ANY_ATTRIBUTE);
    join_worker(5, "us-east-1b", EFS_ANY_ATTRIBUTE);
    ck_assert(!is_created_replicated("two-zones", MULTI_AZ));
    assert_has(findings(), "risk, DB instance two-zones: it has no automated backups");
    join_worker(3, "us-east-1c", CHANNEL_PROGRAM_ATTRIBUTE);
    ck_assert(is_created_replicated("three-zones", NEW ",'MultiAZ':true"));
    ck_assert(!is_created_replicated("mysql", NEW ",'Engine':'mysql','MultiAZ':true"));
    ck_assert(!is_created_replicated("old", NEW ",'EngineVersion':'12.22','MultiAZ':true"));
    change("ModifyDBParameterGroup",
           GROUP ",'Parameters':[{'ParameterName':'synchronous_commit',"
                 "'ParameterValue':'off','ApplyMethod':'pending-reboot'}]");
    ck_assert(!is_created_replicated("asynchronous", MULTI_AZ));
}

TEST(a_report_that_is_invalid_or_incomplete_counts_as_none)
{
    static const char *const lines[] = {
        "",
        "state=leader id=a",
        "state=primary",
        "state=primary id=a acks=3",
        "state=primary id=a acks=0;1",
        "state=primary id=a lag=1",
        "state=primary id=a term=-1",
        "state=primary id=0123456789abcdef0",
        "state=fenced id=a timeline=2",
        "state=fenced id=a timeline=2 lsn=0/100000000",
        "state=fenced id=a timeline=2 lsn=0x1/1",
    };

    for (int i = 0; i < ROWS(lines); i++)
        ck_assert_msg(db_report_parse(lines[i]).state == DB_MEMBER_UNKNOWN, "%s", lines[i]);
    ck_assert_uint_eq(db_report_parse("new=1 state=fenced id=a timeline=2 lsn=1A/b0 acks=").lsn,
                      0x1a000000b0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
