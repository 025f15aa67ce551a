/* Tests the records of point-in-time recovery. The test plays the worker;
 * tests/e2e/test_rds_archive.py has PostgreSQL and restic. */
#include <inttypes.h>

#include "server/api/hooks.h"
#include "server/api/volumes/orders.h"
#include "server/cli/doctor/diagnosis.h"
#include "server/model/doctor/findings.h"
#include "server/services/rds/api/archives.h"
#include "server/services/rds/api/engines.h"
#include "tests/unit/rds_world.h"

#define KIND(name) VOLUME__JOB_KIND__JOB_##name
#define TARGET     "'TargetDBInstanceIdentifier':'copy'"
#define SOURCE     TARGET ",'SourceDBInstanceIdentifier':'db'"
#define LATEST     ",'UseLatestRestorableTime':true"
#define RESTORE    "RestoreDBInstanceToPointInTime"

enum { MINUTE_MS = 60000 };

static const char *repository = "/backups", *secret = DB_BACKUP_SECRET;
static unsigned task_count, backup_count;
static uint64_t since_ms;
static Volume__SyncResponse *orders;

/* Apply all the controller's steps until it waits. */
static void drive(void)
{
    for (size_t count = 1; count > 0;) {
        struct db_plan plan = {w.txn, &w.settings, w.now_ms, .backup_secret = secret,
                               .repository = repository};

        ck_assert_int_eq(db_plan_instances(&plan), 0);
        ck_assert_int_eq(db_plan_snapshots(&plan), 0);
        count = plan.count;
        for (size_t i = 0; i < count; i++) {
            submit(plan.steps[i].request);
            ck_assert_done();
            message_free(plan.steps[i].request);
            message_free(plan.steps[i].on_refusal);
        }
        free(plan.steps);
    }
}

static void report_task(const char *id, State__TaskState state)
{
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines = &line;
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;

    line.task_id = (char *)id;
    line.state = state;
    line.health = STATE__HEALTH_STATE__HEALTH_HEALTHY;
    body.worker_seq = body.session = body.n_reports = 1;
    body.reports = &lines;
    APPLY(REPORT_TASKS, report_tasks, &body);
}

static void start_task(const char *name)
{
    scope(db_instance_free) Database__Instance *instance = NULL;
    scope(db_parts_fini) struct db_parts parts = {0};

    drive();
    ck_assert_int_eq(db_get(w.txn, &db_instances, name, &instance), 0);
    ck_assert_int_eq(db_parts_read(w.txn, instance, &parts), 0);
    place_tasks(parts.service->seq, parts.deployment->seq, ++task_count, 1, 1);
    report_task(id_of(task_count), STATE__TASK_STATE__TASK_RUNNING);
    drive();
}

static void end_task(void)
{
    report_task(id_of(task_count), STATE__TASK_STATE__TASK_STOPPED);
}

/* Return the worker's order of this kind, or NULL. It is valid until the next call. */
static const Volume__Order *order_of(Volume__JobKind kind)
{
    message_free((ProtobufCMessage *)orders);
    orders = (Volume__SyncResponse *)message_new(&volume__sync_response__descriptor);
    ck_assert_int_eq(volume_orders_of_worker(w.txn, 1, orders), 0);
    for (size_t i = 0; i < orders->n_orders; i++)
        if (orders->orders[i]->kind == kind)
            return orders->orders[i];
    return NULL;
}

static void answer(const Volume__Order *order, Volume__StepResult result)
{
    Command__ChangeVolume body = COMMAND__CHANGE_VOLUME__INIT;
    Volume__Report report = VOLUME__REPORT__INIT;
    Volume__StepResult *results = &result;

    ck_assert_ptr_nonnull(order);
    result.volume = order->volume;
    result.job_id = order->job_id;
    result.step = order->step;
    report.worker_id = id_of(1);
    report.session = report.n_results = 1;
    report.results = &results;
    body.request_case = COMMAND__CHANGE_VOLUME__REQUEST_REPORT;
    body.report = &report;
    APPLY(CHANGE_VOLUME, change_volume, &body);
    ck_assert_done();
    drive();
}

/* Let a minute pass, and upload everything so far. */
static uint64_t upload(void)
{
    const uint64_t time_ms = w.now_ms += MINUTE_MS;
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT;
    scope(text_free) char *mark = NULL;

    since_ms = since_ms ? since_ms : time_ms;
    result.mark = mark = mem_format("%" PRIu64 " %" PRIu64 " 1 7", time_ms, since_ms);
    answer(order_of(KIND(ARCHIVE)), result);
    return time_ms;
}

static void save_snapshot(void)
{
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT;
    scope(text_free) char *id = mem_format("%08x", ++backup_count);

    w.now_ms += MINUTE_MS;
    result.snapshot = id;
    answer(order_of(KIND(BACKUP)), result);
}

static void start_run(void)
{
    since_ms = 0;
    upload();
    save_snapshot();
}

static uint64_t latest_ms(void)
{
    scope(db_instance_free) Database__Instance *instance = read_instance();
    uint64_t time_ms;

    ck_assert_int_eq(db_latest_restorable(w.txn, instance, &time_ms), 0);
    return time_ms;
}

static const char *restore_to(uint64_t time_ms)
{
    static unsigned number;
    scope(text_free) char *members =
        mem_format(SOURCE ",'TargetDBInstanceIdentifier':'copy%u','RestoreTime':%" PRIu64 ".%03u",
                   number++, time_ms / 1000, (unsigned)(time_ms % 1000));

    return call(RESTORE, members);
}

static const char *findings(void)
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    const struct render render = {w.txn, &w.settings, .now_ms = w.now_ms};

    ck_assert_int_eq(db_inspect_archives(&render, inspection), 0);
    return inspection->n_findings > 0 ? print(&inspection->base) : "";
}

static void open_instance(void)
{
    open_cluster();
    w.now_ms = db_window_next_ms("12:00-13:00", 20000 * DB_DAY_MS);
    join_worker(1, "us-east-1a", "plain");
    allow_snapshots();
    change("CreateDBInstance", NEW "," DB ",'EngineVersion':'15.4','DBName':'shop',"
                                   "'BackupRetentionPeriod':2");
    start_task("db");
    end_task();
    start_task("db");
}

static void close_world(void)
{
    message_free((ProtobufCMessage *)steal(orders));
    tear_down();
}

TEST(the_first_snapshot_follows_the_first_upload_and_counts_from_the_next)
{
    uint64_t job_id, time_ms;

    open_instance();
    ck_assert_ptr_null(order_of(KIND(BACKUP)));
    ck_assert_str_ne(order_of(KIND(ARCHIVE))->secret_value, "");
    upload();
    job_id = order_of(KIND(ARCHIVE))->job_id;
    ck_assert_str_eq(order_of(KIND(BACKUP))->plan->label, "db:15.4:app:shop");
    save_snapshot();
    ck_assert_uint_ne(order_of(KIND(ARCHIVE))->job_id, job_id);
    assert_has(call(RESTORE, SOURCE LATEST), "no LatestRestorableTime yet");
    time_ms = upload();
    ck_assert_uint_eq(latest_ms(), time_ms);
    assert_has(call("DescribeDBInstances", DB), "LatestRestorableTime");
    ck_assert_str_eq(findings(), "");
}

/* Return what `cais doctor` finds about volumes and DB instances, as JSON. The caller frees it. */
static char *diagnosed(void)
{
    scope(diagnosis_free) struct diagnosis *diagnosis = diagnosis_new();
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    const struct render render = {w.txn, &w.settings, .now_ms = w.now_ms};
    json_auto_t *volumes = json_loads(call("ListVolumes", ""), 0, NULL), *found = NULL;

    ck_assert_uint_eq(json_array_size(json_object_get(volumes, "volumes")), 1);
    diagnose_volumes(diagnosis, volumes);
    ck_assert_int_eq(HOOKS_CALL(inspect, &render, inspection), 0);
    diagnosis_merge_message(diagnosis, inspection);
    found = diagnosis_findings(diagnosis);
    return json_dumps(found, 0);
}

/* NULL: there is no finding. */
static void assert_diagnosed(const char *part)
{
    scope(text_free) char *found = diagnosed();

    ck_assert_msg(!strstr(found, "cais volumes backup"), "%s", found);
    ck_assert_msg(part ? strstr(found, part) != NULL : text_equals(found, "[]"), "%s", found);
}

TEST(the_doctor_judges_a_single_instance_by_its_automated_backups)
{
    open_instance();
    assert_diagnosed("it has no automated snapshot yet");
    start_run();
    assert_diagnosed(NULL);
    w.now_ms += 9ULL * DB_DAY_MS;
    assert_diagnosed("its newest automated snapshot is 9 days old");
    change("ModifyDBInstance", DB ",'BackupRetentionPeriod':0");
    assert_diagnosed("--db-instance-identifier db --backup-retention-period 7");
}

TEST(a_silent_worker_delays_the_first_snapshot_only_for_a_minute)
{
    open_instance();
    w.now_ms += MINUTE_MS + 1000;
    drive();
    ck_assert_ptr_null(order_of(KIND(BACKUP))->plan->archive);
}

TEST(a_new_task_continues_from_the_last_mark_and_reports_of_the_old_one_are_ignored)
{
    Volume__StepResult late = VOLUME__STEP_RESULT__INIT;
    scope(message_free) ProtobufCMessage *old = NULL;
    uint64_t time_ms;

    open_instance();
    start_run();
    time_ms = upload();
    old = message_copy(&order_of(KIND(ARCHIVE))->base);
    end_task();
    start_task("db");
    ck_assert_str_eq(order_of(KIND(ARCHIVE))->task_id, id_of(task_count));
    ck_assert_str_eq(order_of(KIND(ARCHIVE))->mark, ((Volume__Order *)old)->mark);
    late.mark = "9999999999999 1 1";
    answer((Volume__Order *)old, late);
    ck_assert_uint_eq(latest_ms(), time_ms);
}

TEST(only_times_between_a_snapshot_and_a_gap_are_restored)
{
    uint64_t saved_ms, gap_ms, resumed_ms, end_ms;

    open_instance();
    start_run();
    saved_ms = w.now_ms;
    gap_ms = upload();
    since_ms = 0;
    upload();
    ck_assert_uint_eq(latest_ms(), gap_ms);
    assert_has(call("DescribeDBInstances", DB), "has a gap after");
    assert_has(findings(), "has a gap after");
    save_snapshot();
    resumed_ms = w.now_ms;
    end_ms = upload();
    w.now_ms += MINUTE_MS;
    assert_has(restore_to(saved_ms - 1000), "when the oldest automated snapshot was saved");
    ck_assert_str_eq(restore_to(saved_ms), "");
    ck_assert_str_eq(restore_to(gap_ms), "");
    assert_has(restore_to(gap_ms + 1), "has a gap from");
    assert_has(restore_to(resumed_ms - 1000), "has a gap from");
    ck_assert_str_eq(restore_to(end_ms), "");
    assert_has(restore_to(end_ms + 1), "not be after the LatestRestorableTime");

    lose_worker(1); /* The repository may have more than the managers know. */
    ck_assert_str_eq(restore_to(end_ms + 1), "");
    assert_has(restore_to(w.now_ms + MINUTE_MS), "not be after the LatestRestorableTime");
}

TEST(the_whole_retention_period_can_be_restored_and_no_more)
{
    open_instance();
    start_run();
    for (int hour = 0; hour < 5 * 24; hour++) {
        w.now_ms += 60 * MINUTE_MS;
        upload();
        if (order_of(KIND(BACKUP)))
            save_snapshot();
        if (hour < 3 * 24 || hour % 6 != 0)
            continue;
        assert_has(restore_to(w.now_ms - 2 * DB_DAY_MS - 1), "within the BackupRetentionPeriod");
        ck_assert_str_eq(restore_to(w.now_ms - 2 * DB_DAY_MS + 1000), "");
    }
    ck_assert_ptr_null(strstr(call("DescribeDBSnapshots", ""), "rds:db-2024-10-05"));
    assert_has(call("DescribeDBSnapshots", ""), "rds:db-2024-10-07");
}

TEST(failures_and_silence_are_shown)
{
    Volume__StepResult failure = VOLUME__STEP_RESULT__INIT;
    uint64_t time_ms;

    open_instance();
    start_run();
    time_ms = upload();
    failure.problem = "no route";
    answer(order_of(KIND(ARCHIVE)), failure);
    assert_has(call("DescribeDBInstances", DB), "not being archived: no route");
    assert_has(findings(), "not being archived: no route");
    ck_assert_uint_eq(latest_ms(), time_ms);
    upload();
    ck_assert_str_eq(findings(), "");
    w.now_ms += 11 * MINUTE_MS;
    assert_has(findings(), "No log has been archived since");
}

TEST(another_repository_starts_another_archive_and_no_retention_ends_it)
{
    open_instance();
    start_run();
    repository = "/elsewhere";
    drive();
    ck_assert_str_eq(order_of(KIND(ARCHIVE))->mark, "");
    change("ModifyDBInstance", DB ",'BackupRetentionPeriod':0");
    drive();
    ck_assert_ptr_null(order_of(KIND(ARCHIVE)));
    assert_has(call(RESTORE, SOURCE LATEST), "set its BackupRetentionPeriod");
}

static const struct {
    const char *members, *error;
} refusals[] = {
    {SOURCE, "either RestoreTime or UseLatestRestorableTime"},
    {SOURCE LATEST ",'RestoreTime':1", "either RestoreTime or UseLatestRestorableTime"},
    {TARGET LATEST, "SourceDBInstanceIdentifier or SourceDbiResourceId"},
    {TARGET LATEST ",'SourceDBInstanceIdentifier':'gone'", "with SourceDbiResourceId"},
    {TARGET LATEST ",'SourceDBInstanceIdentifier':'mysql'", "RestoreDBInstanceFromDBSnapshot"},
    {TARGET LATEST ",'SourceDBInstanceIdentifier':'old'", "PostgreSQL 13 or later"},
    {TARGET LATEST ",'SourceDbiResourceId':'db-../x'", "must be like"},
    {TARGET LATEST ",'SourceDbiResourceId':'db-1'", "also pass DBInstanceClass"},
    {SOURCE LATEST ",'SourceDbiResourceId':'db-1'", "must be that of db"},
    {SOURCE LATEST ",'DBName':'other'", "DBName"},
    {SOURCE LATEST ",'Engine':'mysql'", "Engine must be postgres"},
    {SOURCE LATEST ",'TargetDBInstanceIdentifier':'db'", "already exists"},
};

TEST(a_refused_restore_names_the_fix, .rows = sizeof refusals / sizeof *refusals)
{
    open_instance();
    start_run();
    upload();
    change("CreateDBInstance", NEW ",'DBInstanceIdentifier':'mysql','Engine':'mysql'");
    change("CreateDBInstance", NEW ",'DBInstanceIdentifier':'old','EngineVersion':'12'");
    assert_has(call(RESTORE, refusals[_i].members), refusals[_i].error);
    ck_assert_uint_eq(count(TABLE_DB_INSTANCE), 3);
}

TEST(a_deleted_instance_is_restored_by_its_id_while_its_backups_are_kept)
{
    Command__NoteService drained = COMMAND__NOTE_SERVICE__INIT;
    scope(db_instance_free) Database__Instance *source = NULL;
    scope(text_free) char *members = NULL;
    uint64_t time_ms;

    open_instance();
    start_run();
    time_ms = upload();
    source = read_instance();
    change("DeleteDBInstance", DB ",'SkipFinalSnapshot':true,'DeleteAutomatedBackups':false");
    ck_assert_ptr_null(order_of(KIND(ARCHIVE)));
    drive();
    end_task();
    drained.service_seq = 1;
    drained.gone = true;
    APPLY(NOTE_SERVICE, note_service, &drained);
    drive();
    ck_assert_uint_eq(count(TABLE_DB_INSTANCE), 0);
    members = mem_format(TARGET LATEST ",'SourceDbiResourceId':'%s'", source->id);
    change(RESTORE, members);
    start_task("copy");
    ck_assert_str_eq(order_of(KIND(RESTORE))->plan->archive, source->id);
    ck_assert_int_eq(order_of(KIND(RESTORE))->plan->restore_time, (int64_t)time_ms);
    ck_assert(order_of(KIND(RESTORE))->plan->use_latest);
}

TEST(an_unknown_source_gives_its_settings_through_the_label)
{
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT;

    open_cluster();
    w.now_ms += DB_DAY_MS;
    join_worker(1, "us-east-1a", "plain");
    allow_snapshots();
    secret = "restic";
    change("secretsmanager.CreateSecret", "'Name':'restic','SecretString':'s'");
    change(RESTORE, TARGET LATEST ",'SourceDbiResourceId':'db-1','DBInstanceClass':'db.t3.micro'");
    start_task("copy");
    result.snapshot = "abcd";
    result.label = "shop:14.2:owner:orders";
    result.snapshot_ms = w.now_ms - 90 * MINUTE_MS;
    answer(order_of(KIND(RESTORE)), result);
    end_task();
    answer(order_of(KIND(RESTORE)), result);
    call("DescribeDBInstances", "");
    assert_has(buffer_text(&printed), "\"EngineVersion\":\"14.2\",\"DBName\":\"orders\","
                                      "\"MasterUsername\":\"owner\"");
    assert_has(buffer_text(&printed), "default.postgres14");
    assert_has(buffer_text(&printed), "restored from shop as of");
    assert_has(buffer_text(&printed), "which was 1 h 30 min");
}

TEST(only_numbers_are_a_mark)
{
    static const char *const invalid[] = {"", "1 2", "1 2 x", "1 2 3; reboot", "0 1 1", "1  2 3"};
    struct archive_mark mark;

    open_cluster();
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        ck_assert_msg(!archive_mark_parse(invalid[i], &mark), "%s", invalid[i]);
    ck_assert(archive_mark_parse("3 1 2 9 9", &mark));
    ck_assert(mark.time_ms == 3 && mark.since_ms == 1 && mark.batch == 2);
}

SUITE(.tear_down = close_world);
