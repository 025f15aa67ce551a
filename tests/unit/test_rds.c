/* Tests RDS's commands together with the controller's plans. tests/e2e/test_rds.py has engines. */
#include "proto/codec/json.h"
#include "server/api/secretsmanager/value_from.h"
#include "server/base/text.h"
#include "server/model/efs/efs_volume.h"
#include "server/services/rds/api/api.h"
#include "server/services/rds/api/engines.h"
#include "server/services/rds/manager/databases.h"
#include "server/services/rds/manager/plan.h"
#include "server/services/rds/manager/scripts.h"
#include "server/system/program.h"
#include "tests/unit/leading.h"
#include "tests/unit/rds_world.h"

#define NEW_DB "'DBInstanceIdentifier':'new'"

static unsigned task_count;
static char *tag_digest; /* What workers resolve an image's name to. */

static void report_task(State__TaskState state, State__HealthState health)
{
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines = &line;
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;
    State__Container container = STATE__CONTAINER__INIT, *containers = &container;

    container.name = DB_CONTAINER;
    container.image_digest = tag_digest;
    line.containers = &containers;
    line.n_containers = tag_digest ? 1 : 0;
    line.task_id = id_of(task_count);
    line.state = state;
    line.health = health;
    body.worker_seq = body.session = body.n_reports = 1;
    body.reports = &lines;
    APPLY(REPORT_TASKS, report_tasks, &body);
    reconcile();
}

static void end_task(void)
{
    reconcile();
    report_task(STATE__TASK_STATE__TASK_STOPPED, STATE__HEALTH_STATE__HEALTH_NONE);
}

/* Replace the task with a healthy one of the current generation. */
static void run_task(void)
{
    scope(db_instance_free) Database__Instance *instance = read_instance();
    scope(db_parts_fini) struct db_parts parts = {0};

    end_task();
    ck_assert_int_eq(db_parts_read(w.txn, instance, &parts), 0);
    place_tasks(parts.service->seq, parts.deployment->seq, ++task_count, 1, 1);
    report_task(STATE__TASK_STATE__TASK_RUNNING, STATE__HEALTH_STATE__HEALTH_HEALTHY);
}

/* Report the result of the pending snapshot. Return false if there is none. */
static bool end_snapshot(char *backup_id, char *problem)
{
    scope(scan_fini) struct scan scan = scan_all(w.txn, &db_snapshots.table);
    Database__AdvanceSnapshot advance = DATABASE__ADVANCE_SNAPSHOT__INIT;
    Database__Snapshot *snapshot;

    reconcile();
    while (scan_next(&scan, &snapshot) && !db_snapshot_is_pending(snapshot))
        ;
    if (!snapshot)
        return false;
    advance.name = snapshot->name;
    advance.id = snapshot->id;
    advance.backup_id = backup_id;
    advance.problem = problem;
    submit(&advance.base);
    reconcile();
    return true;
}

static size_t listed_snapshots(void)
{
    json_auto_t *response = json_loads(call("DescribeDBSnapshots", ""), 0, NULL);

    return json_array_size(json_object_get(response, "DBSnapshots"));
}

static void set_up(void)
{
    open_cluster();
    tag_digest = NULL;
    join_worker(1, "us-east-1a", "plain");
    change("CreateDBParameterGroup", GROUP ",'DBParameterGroupFamily':'postgres17'");
    change("CreateDBInstance", NEW "," DB "," GROUP ",'BackupRetentionPeriod':0");
    run_task();
    assert_status("creating");
    run_task();
    assert_status("available");
}

TEST(the_status_follows_the_evidence)
{
    change("RebootDBInstance", DB);
    assert_status("rebooting");
    run_task();
    report_task(STATE__TASK_STATE__TASK_RUNNING, STATE__HEALTH_STATE__HEALTH_UNHEALTHY);
    assert_status("starting");
    run_task();
    assert_status("available");
    lose_worker(1);
    assert_status("starting");
}

static const struct {
    const char *operation, *members, *error;
} refusals[] = {
    {"CreateDBInstance", NEW ",'DBInstanceIdentifier':'DB'", "already exists"},
    {"CreateDBInstance", NEW ",'MultiAZ':true", "rds-file-system"},
    {"CreateDBInstance", NEW ",'StorageEncrypted':true", "rds-encryption"},
    {"CreateDBInstance", NEW ",'KmsKeyId':'key'", "KmsKeyId"},
    {"CreateDBInstance", NEW ",'EnableIAMDatabaseAuthentication':true", "EnableIAM"},
    {"CreateDBInstance", NEW ",'MasterUsername':'a;b'", "only letters"},
    {"CreateDBInstance", NEW ",'AvailabilityZone':'nowhere'", "no subnet"},
    {"CreateDBInstance", NEW ",'Engine':'mysql'," GROUP, "not for mysql"},
    {"CreateDBInstance", NEW ",'OptionGroupName':'default:mysql-8-0'", "not for postgres"},
    {"ModifyDBInstance", DB ",'EngineVersion':'18'", "major"},
    {"ModifyDBInstance", DB ",'DBInstanceClass':'db.t3.small'", "ApplyImmediately"},
    {"ModifyDBInstance", DB ",'MasterUserPassword':'password'", "either"},
    {"ModifyDBParameterGroup", GROUP ",'Parameters':[{'ParameterName':'FSYNC'}]", "FSYNC"},
    {"RebootDBInstance", DB ",'ForceFailover':true", "Multi-AZ"},
    {"DeleteDBInstance", DB, "SkipFinalSnapshot"},
    {"DeleteDBParameterGroup", GROUP, "uses"},
};

TEST(unsupported_rds_requests_are_refused)
{
    for (int i = 0; i < ROWS(refusals); i++)
        assert_has(call(refusals[i].operation, refusals[i].members), refusals[i].error);
}

TEST(an_instance_has_backups_without_a_setting_from_level_5_on)
{
    change("CreateDBInstance", NEW);
    assert_has(call("DescribeDBInstances", NEW_DB), "\"BackupRetentionPeriod\":1");
    world_reopen_at(4);
    create_cluster("default");
    join_worker(1, "us-east-1a", "plain");
    assert_has(call("CreateDBInstance", NEW ",'BackupRetentionPeriod':7"), "rds-backups");
    change("CreateDBInstance", NEW);
    world_raise_level(5);
    assert_has(call("DescribeDBInstances", NEW_DB), "\"BackupRetentionPeriod\":0");
}

TEST(parameters_cannot_run_commands_name_paths_or_skip_passwords)
{
    static const char *const parameters[][2] = {{"archive_command", "true"},
                                                {"wsrep_notify_cmd", "true"},
                                                {"skip_gr", "1"},
                                                {"enable_skip_grant_tables", "1"},
                                                {"innodb_log_group_home", "/tmp"},
                                                {"log_error", "../log"}};

    for (int i = 0; i < ROWS(parameters); i++) {
        scope(text_free) char *members =
            mem_format(GROUP ",'Parameters':[{'ParameterName':'%s','ParameterValue':'%s','"
                             "ApplyMethod':'immediate'}]",
                       parameters[i][0], parameters[i][1]);

        assert_has(call("ModifyDBParameterGroup", members), "Cais");
    }
}

static const char *set_parameter(const char *group, const char *name)
{
    scope(text_free) char *members =
        mem_format("'DBParameterGroupName':'%s','Parameters':[{'ParameterName':'%s','"
                   "ParameterValue':'1','ApplyMethod':'pending-reboot'}]",
                   group, name);

    return call("ModifyDBParameterGroup", members);
}

TEST(mariadb_gets_no_fixed_option_under_another_name)
{
    static const char *const refused[] = {
        "x.wsrep_notify_cm",   "enable_wsrep_on", "x.port",          "skip_ssl",
        "skip_loose_wsrep_on", "datad",           "General_Log_Fil", "plugin_di"};
    static const char *const accepted[] = {"general_log", "slow_query_log", "skip_name_resolve",
                                           "hot.key_buffer_size", "max_connection"};

    change("CreateDBParameterGroup",
           "'DBParameterGroupName':'maria','DBParameterGroupFamily':'mariadb10.11'");
    for (int i = 0; i < ROWS(refused); i++)
        assert_has(set_parameter("maria", refused[i]), "cannot be set in Cais");
    for (int i = 0; i < ROWS(accepted); i++)
        ck_assert_str_eq(set_parameter("maria", accepted[i]), "");
    ck_assert_str_eq(set_parameter("pg", "app.port"), "");
}

TEST(multi_az_counts_only_workers_that_could_take_over)
{
    change("UpdateSettings", "'set':[{'name':'rds-file-system','value':'fs-1'}]");
    join_worker(2, "us-east-1b", "cais.efs.fs-1");
    join_worker(3, "us-east-1c", "plain");
    assert_has(call("CreateDBInstance", NEW ",'MultiAZ':true"), "two zones");
    join_worker(4, "us-east-1c", "cais.efs.fs-1");
    change("CreateDBInstance", NEW ",'MultiAZ':true");
    assert_has(call("ModifyDBInstance", DB ",'MultiAZ':true,'ApplyImmediately':true"),
               "has the data");
}

/* Print the newest definition, and return the password that it names. The caller frees that. */
static char *print_definition(void)
{
    scope(db_instance_free) Database__Instance *instance = read_instance();
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    char *password = NULL, *problem = NULL;

    reconcile();
    ck_assert_int_eq(table_task_definition_newest(w.txn, instance->part_name, &definition), 0);
    print(&definition->spec->base);
    ck_assert_int_eq(
        value_from_read(w.txn, definition->spec->container_definitions[0]->secrets[0]->value_from,
                        &password, &problem),
        0);
    return password;
}

TEST(changes_reach_the_task_definition)
{
    scope(text_free) char *first = print_definition(), *second = NULL;

    change("ModifyDBParameterGroup", GROUP ",'Parameters':[{'ParameterName':'work_mem',"
                                           "'ParameterValue':'64','ApplyMethod':'immediate'}]");
    free(print_definition());
    assert_has(buffer_text(&printed), "[\"with_class\",\"serve\",\"--work_mem=64\"]");
    change("ResetDBParameterGroup", GROUP ",'ResetAllParameters':true");
    change("ModifyDBInstance",
           DB ",'EngineVersion':'17.2','DBInstanceClass':'db.r6g.large',"
              "'ApplyImmediately':true,'RotateMasterUserPassword':true,"
              "'CloudwatchLogsExportConfiguration':{'EnableLogTypes':['postgresql']}");
    second = print_definition();
    ck_assert_str_ne(first, second);
    assert_has(buffer_text(&printed), "[\"with_class\",\"serve\"]");
    assert_has(buffer_text(&printed), "library/postgres:17.2");
    assert_has(buffer_text(&printed), "\"memory\":16384");
    assert_has(buffer_text(&printed), "/aws/rds/instance/db/postgresql");
    change("ModifyDBInstance",
           DB ",'ApplyImmediately':true,"
              "'CloudwatchLogsExportConfiguration':{'DisableLogTypes':['postgresql']}");
    free(print_definition());
    ck_assert_ptr_null(strstr(buffer_text(&printed), "/aws/rds/instance/db/postgresql"));
}

static void create_another(void)
{
    subject = "new";
    change("CreateDBInstance", NEW ",'BackupRetentionPeriod':0");
    run_task();
    run_task();
}

/* `digest` is what the next task is told to run, or "". */
static void assert_pinned(const char *digest)
{
    scope(db_instance_free) Database__Instance *instance = read_instance();
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    scope(db_parts_fini) struct db_parts parts = {0};

    reconcile();
    ck_assert_int_eq(db_parts_read(w.txn, instance, &parts), 0);
    ck_assert_int_eq(
        table_service_revision(w.txn, parts.service->seq, parts.deployment->seq, &revision), 0);
    ck_assert_str_eq(revision->n_images ? revision->images[0]->digest : "", digest);
}

TEST(the_cpu_weight_follows_the_class)
{
    static const char *const rows[][2] = {
        {"t3.small", "256"}, {"r6g.large", "256"}, {"m5.xlarge", "512"}, {"r5.24xlarge", "1024"}};

    create_another();
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scope(text_free) char *weight = mem_format("\"cpu\":%s,", rows[i][1]);
        scope(text_free) char *members =
            mem_format(NEW_DB ",'ApplyImmediately':true,'DBInstanceClass':'db.%s'", rows[i][0]);

        change("ModifyDBInstance", members);
        free(print_definition());
        assert_has(buffer_text(&printed), weight);
    }
}

TEST(the_digest_changes_only_with_the_name_of_the_image)
{
    tag_digest = "sha256:1";
    create_another();
    change("ModifyDBInstance", NEW_DB ",'RotateMasterUserPassword':true");
    assert_pinned("sha256:1");
    change("ModifyDBInstance", NEW_DB ",'EngineVersion':'17.2','ApplyImmediately':true");
    assert_pinned("");
    tag_digest = "sha256:2";
    run_task();
    assert_has(call("DescribeDBInstances", NEW_DB), "keeps the digest sha256:2");
    change("RebootDBInstance", NEW_DB);
    assert_pinned("sha256:2");
    change("UpdateSettings", "'set':[{'name':'rds-image-postgres','value':'mine'}]");
    change("RebootDBInstance", NEW_DB);
    assert_pinned("");
}

TEST(a_restore_has_its_snapshots_digest_and_shows_its_age)
{
    tag_digest = "sha256:1";
    create_another();
    allow_snapshots();
    change("CreateDBSnapshot", NEW_DB ",'DBSnapshotIdentifier':'s'");
    ck_assert(end_snapshot("abcd", ""));
    subject = "copy";
    w.now_ms += DB_DAY_MS + UINT64_C(5) * 60000;
    change("RestoreDBInstanceFromDBSnapshot",
           "'DBInstanceIdentifier':'copy','DBSnapshotIdentifier':'s'");
    assert_pinned("sha256:1");
    assert_has(call("DescribeDBInstances", ""), "which was 24 h 5 min old");
}

TEST(a_snapshot_that_cannot_start_fails_after_a_day)
{
    allow_snapshots();
    change("DeleteDBInstance", DB ",'FinalDBSnapshotIdentifier':'s'");
    end_task();
    w.now_ms += DB_DAY_MS - 60000;
    reconcile();
    assert_status("deleting");
    w.now_ms += 60000;
    reconcile();
    run_task();
    assert_status("available");
    assert_has(call("DescribeDBInstances", DB), "s failed: it was not saved within a day");
}

static const struct {
    const char *engine, *memory_mib, *machine_gib, *version, *options, *expected;
} class_defaults[] = {
    {"postgres", "1024", "64", "14.9", "",
     "--max_connections=84 --shared_buffers=192MB --effective_cache_size=384MB"},
    {"postgres", "8192", "64", "15.1", "--max_connections=7",
     "--max_connections=844 --shared_buffers=1920MB --effective_cache_size=3840MB "
     "--rds.force_ssl=1 --max_connections=7"},
    {"postgres", "786432", "8", "18.0", "--rds.force_ssl=0",
     "--max_connections=5000 --shared_buffers=896MB --effective_cache_size=1792MB "
     "--rds.force_ssl=0"},
    {"mysql", "1024", "1", "", "", "--innodb_buffer_pool_size=128M --max_connections=64"},
    {"mysql", "2048", "64", "", "", "--innodb_buffer_pool_size=1024M --max_connections=128"},
    {"mariadb", "1024", "64", "", "", "--innodb_buffer_pool_size=256M --max_connections=32"},
    {"mariadb", "8192", "64", "", "", "--innodb_buffer_pool_size=5120M --max_connections=320"},
};

TEST(connections_buffers_and_tls_have_defaults_by_class,
     .rows = sizeof class_defaults / sizeof *class_defaults)
{
    static const char steps[] =
        "set -e; dir=$(mktemp -d); trap 'rm -rf $dir' EXIT; cd $dir\n"
        "RDS_HOME=. RDS_PORT=1 RDS_MEMORY_MIB=$3 version=$5\n"
        "echo MemTotal: $(($4 << 20)) kB >meminfo\n"
        "eval \"$(printf %s \"$1\" | sed 's," DB_VOLUME_PATH ",.,g; s,/proc/,,')\"\n"
        "has() { :; }; postgres() { echo \"postgres (PostgreSQL) $version\"; }; server=${2}d\n"
        "printf %s \"$(with_class echo $6)\"\n";
    __auto_type row = &class_defaults[_i];
    scope(text_free) char *script = db_script(db_engine_named(row->engine)), *problem = NULL;
    const char *const argv[] = {"sh",
                                "-c",
                                steps,
                                "sh",
                                script,
                                row->engine,
                                row->memory_mib,
                                row->machine_gib,
                                row->version,
                                row->options,
                                NULL};
    scope(buffer_fini) struct buffer options = {0};
    int r = program_run(&(struct program){.argv = argv, .timeout_ms = 10000}, &options, &problem);

    ck_assert_msg(r == 0, "%s", problem);
    ck_assert_str_eq(buffer_text(&options), row->expected);
}

TEST(an_instance_serves_again_without_its_final_snapshot, .rows = 2)
{
    allow_snapshots();
    change("DeleteDBInstance", DB ",'FinalDBSnapshotIdentifier':'last'");
    run_task();
    assert_status("deleting");
    if (_i == 0)
        ck_assert(end_snapshot("", "the disk is full"));
    change("DeleteDBSnapshot", "'DBSnapshotIdentifier':'last'");
    run_task();
    assert_status("available");
    assert_has(buffer_text(&printed), _i == 0 ? "the disk is full" : "it was deleted");
    ck_assert_uint_eq(count(TABLE_DB_SNAPSHOT), 0);
}

TEST(automated_snapshots_are_daily_and_expire)
{
    Command__NoteService drained = COMMAND__NOTE_SERVICE__INIT;

    allow_snapshots();
    w.now_ms = db_window_next_ms("12:00-13:00", w.now_ms);
    change("ModifyDBInstance",
           DB ",'BackupRetentionPeriod':3,'PreferredBackupWindow':'12:00-13:00'");
    for (size_t day = 1; day <= 5; day++, w.now_ms++) {
        ck_assert(end_snapshot("abcd", ""));
        ck_assert_uint_eq(listed_snapshots(), day < 3 ? day : 3);
        w.now_ms += DB_DAY_MS - 1;
        ck_assert(!end_snapshot("abcd", ""));
    }
    w.now_ms += 10 * DB_DAY_MS; /* The newest stays while later ones fail. */
    ck_assert(end_snapshot("", "the disk is full"));
    ck_assert_uint_eq(listed_snapshots(), 1);
    w.now_ms += DB_DAY_MS / 24;
    ck_assert(end_snapshot("abcd", ""));

    change("DeleteDBInstance", DB ",'SkipFinalSnapshot':true,'DeleteAutomatedBackups':false");
    end_task();
    drained.service_seq = 1;
    drained.gone = true;
    APPLY(NOTE_SERVICE, note_service, &drained);
    reconcile();
    ck_assert_uint_eq(count(TABLE_DB_INSTANCE) + count(TABLE_SECRET), 0);
    ck_assert_uint_eq(listed_snapshots(), 1);
    w.now_ms += 3 * DB_DAY_MS;
    reconcile();
    ck_assert_uint_eq(listed_snapshots(), 0);
}

TEST(listings_have_filters_pages_and_tags)
{
    json_auto_t *page = NULL;
    scope(text_free) char *marker = NULL;

    change("CreateDBInstance", NEW ",'Engine':'mysql','Tags':[{'Key':'a'},{'Key':'b'}]");
    change("RemoveTagsFromResource",
           "'ResourceName':'arn:aws:rds:us-east-1:000000000000:db:new','TagKeys':['a']");
    allow_snapshots();
    change("CreateDBSnapshot", "'DBInstanceIdentifier':'new','DBSnapshotIdentifier':'s'");
    assert_has(call("DescribeDBSnapshots", ""), "\"TagList\":[{\"Key\":\"b\"}]");
    assert_has(call("DescribeDBInstances", "'Filters':[{'Name':'engine','Values':['mysql']}]"),
               "[{\"DBInstanceIdentifier\":\"new\"");
    page = json_loads(call("DescribeDBInstances", "'MaxRecords':1"), 0, NULL);
    marker = mem_format("'Marker':'%s'", json_string_value(json_object_get(page, "Marker")));
    assert_has(call("DescribeDBInstances", marker), "[{\"DBInstanceIdentifier\":\"new\"");
}

#define ONLY_VERSION(engine, version, major)                                                       \
    "[{\"Engine\":\"" engine "\",\"EngineVersion\":\"" version                                     \
    "\",\"MajorEngineVersion\":\"" major "\",\"DBParameterGroupFamily\":\"" engine major           \
    "\",\"Status\":\"available\"}]"

TEST(an_engine_has_the_requested_version_or_its_default)
{
    static const struct {
        const char *request, *response;
    } rows[] = {
        {"'Engine':'postgres','DefaultOnly':true", ONLY_VERSION("postgres", "17", "17")},
        {"'Engine':'postgres','EngineVersion':'16.3'", ONLY_VERSION("postgres", "16.3", "16")},
        {"'Engine':'mysql','EngineVersion':'8.4.8'", ONLY_VERSION("mysql", "8.4.8", "8.4")},
        {"'DBParameterGroupFamily':'mariadb10.11'", ONLY_VERSION("mariadb", "10.11", "10.11")},
        {"'DBParameterGroupFamily':'postgres16','EngineVersion':'15.2'", "[]"},
        {"", "},{\"Engine\":\"mariadb\""},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        assert_has(call("DescribeDBEngineVersions", rows[i].request), rows[i].response);
}

#define SNAPSHOT "'DBSnapshotIdentifier':'s'"

TEST(an_unfinished_snapshot_is_neither_lost_nor_restored)
{
    allow_snapshots();
    change("CreateDBSnapshot", DB "," SNAPSHOT);
    assert_has(call("DeleteDBInstance", DB ",'SkipFinalSnapshot':true"), "s is being created");
    ck_assert(end_snapshot("", "the disk is full"));
    assert_has(call("RestoreDBInstanceFromDBSnapshot", "'DBInstanceIdentifier':'new'," SNAPSHOT),
               "s is not available");
    lose_worker(1);
    assert_has(call("DeleteDBInstance", DB ",'FinalDBSnapshotIdentifier':'last'"),
               "must be available");
}

TEST(outdated_reports_of_the_controller_are_refused)
{
    scope(db_instance_free) Database__Instance *instance = read_instance();
    scope(db_snapshot_free) Database__Snapshot *snapshot = NULL;
    Database__AdvanceInstance ready = DATABASE__ADVANCE_INSTANCE__INIT;
    Database__AdvanceSnapshot failed = DATABASE__ADVANCE_SNAPSHOT__INIT;

    allow_snapshots();
    change("CreateDBSnapshot", DB "," SNAPSHOT);
    ck_assert(end_snapshot("abcd", ""));
    ck_assert_int_eq(db_get(w.txn, &db_snapshots, "s", &snapshot), 0);
    failed.name = snapshot->name;
    failed.id = snapshot->id;
    failed.problem = "the disk is full";
    submit(&failed.base);
    assert_has(print(&w.result->base), "The snapshot has changed");

    /* In the new phase, this report would remove the instance and leave its parts behind. */
    change("DeleteDBInstance", DB ",'SkipFinalSnapshot':true");
    ready.name = instance->name;
    ready.id = instance->id;
    ready.generation = instance->generation;
    ready.event = DB_EVENT(READY);
    submit(&ready.base);
    assert_has(print(&w.result->base), "The DB instance has changed");
}

/* ---- refused steps */

static struct {
    const char *operation;
    Command__ErrorCode code;
    unsigned count;
} refusing;

static void submit_or_refuse(struct core *core, struct call *call)
{
    (void)core;
    if (call->write && text_equals(call->operation->name, refusing.operation)) {
        refusing.count++;
        call->result = (void *)message_new(&command__command_result__descriptor);
        call->result->problem = problem_new(refusing.code, "Not now.");
    } else if (call->write) {
        submit(call->request);
        call->result = steal(w.result);
    }
    call->outcome = CALL_DONE;
    call->done(call);
}

/* Run the controller until it waits, and refuse its calls of `operation`. */
static void run_controller(const char *operation, Command__ErrorCode code)
{
    struct controller *controller = leading_start(databases_new(), w.env, submit_or_refuse);
    uint64_t due_ms;

    refusing.operation = operation;
    refusing.code = code;
    do {
        ck_assert_int_eq(txn_commit(w.txn), 0);
        ck_assert_int_eq(env_write(w.env, &w.txn), 0);
        due_ms = controller_step(controller, w.now_ms, w.now_ms);
    } while (due_ms == 0 || due_ms == CONTROLLER_NEVER);
    leading_stop(controller);
}

#define CLIENT COMMAND__ERROR_CODE__ERROR_CLIENT

TEST(a_refused_step_is_shown_and_retried_after_growing_pauses)
{
    change("RebootDBInstance", DB);
    for (int i = 0; i < 8; i++, w.now_ms += 500) /* The pauses are 0.5, 1 and 2 seconds. */
        run_controller("UpdateService", CLIENT);
    ck_assert_uint_eq(refusing.count, 4);
    assert_has(call("DescribeDBInstances", DB), "UpdateService: Not now.");
    w.now_ms += 4000;
    run_task();
    assert_status("available");
    ck_assert_ptr_null(strstr(buffer_text(&printed), "Not now."));
}

TEST(a_refused_backup_fails_its_snapshot_unless_the_server_is_at_fault)
{
    allow_snapshots();
    change("CreateDBSnapshot", DB "," SNAPSHOT);
    run_controller("BackupVolume", COMMAND__ERROR_CODE__ERROR_SERVER);
    assert_has(call("DescribeDBSnapshots", ""), "\"Status\":\"creating\"");
    run_controller("BackupVolume", CLIENT);
    ck_assert_uint_eq(refusing.count, 2);
    assert_has(call("DescribeDBSnapshots", ""), "\"Status\":\"failed\"");
    assert_has(call("DescribeDBInstances", DB), "s failed: BackupVolume: Not now.");
}

SUITE(.set_up = set_up, .tear_down = tear_down);

/* The database is served on another worker, so the first one's volume keeps its old data. */
TEST(a_conversion_replaces_only_a_copy_that_was_never_served)
{
    static const char steps[] =
        "set -e; dir=$(mktemp -d); trap 'rm -rf $dir' EXIT; cd $dir\n"
        "RDS_HOME=shared RDS_ORIGIN=volume RDS_PORT=1 RDS_PASSWORD_VERSION= script=$1\n"
        "on() (\n"
        "  eval \"$(printf %s \"$script\" |\n"
        "    sed \"s," DB_VOLUME_PATH ",$1,g; s," DB_DONE_PATH ",done,\")\"\n"
        "  idle() { :; }; chown() { :; }; sync() { :; }; has() { false; }\n"
        "  install_certificate() { :; }\n"
        "  run_engine() { echo newest >$1/rows; }\n"
        "  $2\n"
        ")\n"
        "mkdir -p first/live/db second shared/live/db; echo old >first/live/db/rows\n"
        "on first create; cat shared/live/db/rows\n"
        "on second serve; on first create; cat shared/live/db/rows\n";
    scope(text_free) char *script = db_script(db_engine_named("postgres")), *problem = NULL;
    const char *const argv[] = {"sh", "-c", steps, "sh", script, NULL};
    scope(buffer_fini) struct buffer rows = {0};
    int r = program_run(&(struct program){.argv = argv, .timeout_ms = 10000}, &rows, &problem);

    ck_assert_msg(r == 0, "%s", problem);
    ck_assert_str_eq(buffer_text(&rows), "old\nnewest\n");
}

TEST(only_a_worker_with_the_pool_can_report_an_erasure)
{
    Command__ChangeVolume body = COMMAND__CHANGE_VOLUME__INIT;
    Volume__Report erased = VOLUME__REPORT__INIT;
    scope(text_free) char *id = NULL, *members = NULL;

    join_worker(2, "us-east-1b", "cais.efs.pool");
    change("efs.CreateFileSystem", "'CreationToken':'t'");
    id = mem_format("%.*s", (int)EFS_POOLED_CHARS,
                    strstr(call("efs.DescribeFileSystems", ""), "fs-"));
    members = mem_format("'FileSystemId':'%s'", id);
    change("efs.DeleteFileSystem", members);
    body.request_case = COMMAND__CHANGE_VOLUME__REQUEST_REPORT;
    body.report = &erased;
    erased.erased_file_system = id;
    for (uint64_t seq = 1; seq <= 2; seq++) {
        scope(worker_record_free) State__Worker *worker = NULL;

        ck_assert_int_eq(table_worker(w.txn, seq, &worker), 0);
        erased.worker_id = worker->id;
        erased.session = worker->session;
        APPLY(CHANGE_VOLUME, change_volume, &body);
        ck_assert_done();
        ck_assert_uint_eq(count(TABLE_FILE_SYSTEM), 2 - seq);
    }
}
