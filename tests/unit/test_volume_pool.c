/* Test volumes in the file system pool in apply. */
#include "server/api/volumes/apply.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/service_tags.h"
#include "server/services/efs/api/api.h"
#include "tests/unit/volume_job_world.h"

enum { DB = 1 };

static void register_with_pool(unsigned number, const char *version)
{
    Command__RegisterWorker body = COMMAND__REGISTER_WORKER__INIT;
    Ecs__Attribute pool = ECS__ATTRIBUTE__INIT, *attributes[] = {&pool};
    scope(text_free) char *name = mem_format("w%u", number), *key = mem_format("key%u", number);

    pool.name = EFS_ATTRIBUTE EFS_POOL;
    body.id = id_of(number);
    body.name = name;
    body.key = key;
    body.zone = number == W2 ? "b" : "a";
    body.version = (char *)version;
    body.cpu = body.memory = 4096;
    body.session = 1;
    body.attributes = attributes;
    body.n_attributes = 1;
    APPLY(REGISTER_WORKER, register_worker, &body);
    ck_assert_uint_eq(w.result->seq, number);
}

/* w1 and w2 have the pool. */
static void pool_world_open(void)
{
    job_world_open();
    register_with_pool(W1, version_text);
    register_with_pool(W2, version_text);
    join(W3, "a", version_text, "");
}

static void start_move_to_pool(void)
{
    call("MoveVolume", "{'name':'data','toPool':true}");
}

static void move_to_pool(void)
{
    start_move_to_pool();
    run_to_end();
    has_directories(W1, "");
    has_directories(W1, "");
    ck_assert_copies("");
}

/* Return whether the task was placed. */
static bool start_task(unsigned task, unsigned worker)
{
    scope(service_record_free) State__Service *service = service_of(DB);

    place_tasks(DB, service->primary_deployment_seq, task, 1, worker);
    if (w.result->n_task_ids == 0)
        return false;
    report(worker, task, STATE__TASK_STATE__TASK_RUNNING, w.now_ms, 0, "");
    return true;
}

static uint32_t lease_of(unsigned number)
{
    scope(task_record_free) State__Task *task = task_of(number);

    return task->lease_ms;
}

static void ck_assert_erases(const char *id)
{
    scope(message_free) ProtobufCMessage *message = message_new(&volume__sync_response__descriptor);

    ck_assert_int_eq(efs_erasure_add(w.txn, 0, (Volume__SyncResponse *)message), 0);
    ck_assert_str_eq(((Volume__SyncResponse *)message)->erasure, id);
}

static void tag_service(const char *key, const char *value)
{
    call("TagResource",
         "{'resourceArn':'arn:aws:ecs:us-east-1:000000000000:service/default/"
         "db','tags':[{'key':'%s','value':'%s'}]}",
         key, value);
    ck_assert_done();
}

/* ---- moves */

TEST(the_source_is_the_volume_until_the_pool_has_all_of_it)
{
    const Volume__Volume *volume;

    start_move_to_pool();
    for (Volume__Step step = COPY; step <= INSTALL; step++) {
        ck_assert_int_eq(order_of(W1)->step, step);
        ck_assert(efs_id_is_pooled(order_of(W1)->target_pool_id));
        ck_assert(!volume_is_pooled(data()));
        ck_assert_copies("w1:present");
        complete_step();
    }
    volume = data();
    ck_assert_str_eq(volume->pool_id, volume->last_job->pool_id);
    ck_assert_copies("w1:removing");
    ck_assert_erases("");
}

TEST(a_move_to_the_pool_that_loses_its_worker_erases_only_its_own_files, .rows = INSTALL)
{
    start_move_to_pool();
    run_until((Volume__Step)(COPY + _i));
    lose_worker(W1);
    control_after(1000);
    ck_assert_contains(data()->last_job->problem, "not connected");
    ck_assert(!volume_is_pooled(data()));
    ck_assert_copies("w1:present");
    ck_assert_erases(data()->last_job->pool_id);
}

/* The job may have succeeded after the managers' backup was made. */
TEST(restored_managers_do_not_erase_the_target_of_a_job)
{
    start_move_to_pool();
    ck_assert_int_eq(volumes_drop_orders(w.txn), 0);
    ck_assert_ptr_null(data()->job);
    ck_assert_erases("");
}

TEST(a_move_from_the_pool_waits_for_tasks_on_every_worker)
{
    scope(text_free) char *id = NULL;

    move_to_pool();
    id = mem_string(data()->pool_id);
    ck_assert(start_task(2, W2));
    call("MoveVolume", "{'name':'data','worker':'w1'}");
    ck_assert_str_eq(order_of(W1)->source_pool_id, id);
    run_until(STOP);
    ck_assert_copies("w1:incoming w2:pooled");
    end_task(W2, 2);
    ck_assert(!start_task(3, W2));
    run_to_end();
    ck_assert_copies("w1:present");
    ck_assert(!volume_is_pooled(data()));
    ck_assert_erases(id);
}

TEST(a_failed_move_from_the_pool_still_knows_the_tasks_of_its_target)
{
    move_to_pool();
    ck_assert(start_task(2, W2));
    call("MoveVolume", "{'name':'data'}");
    ck_assert_copies("w2:incoming");
    call("CancelVolumeJob", "{'name':'data'}");
    has_directories(W2, "");
    ck_assert_copies("w2:pooled");
    call("RemoveVolume", "{'name':'data'}");
    ck_assert_refused_with("uses volume");
    ck_assert_erases("");
}

TEST(a_lost_writer_without_a_lease_prevents_a_move_from_the_pool)
{
    move_to_pool();
    tag_service("cais:exclusive", "off");
    ck_assert(start_task(2, W2));
    ck_assert_uint_eq(lease_of(2), 0);
    lose_worker(W2);
    call("MoveVolume", "{'name':'data','worker':'w1'}");
    ck_assert_refused_with("may still write");
}

static const struct {
    const char *request, *refusal;
} refusals[] = {
    {"{'name':'data','toPool':true,'worker':'w2'}", "either to a worker or to the pool"},
    {"{'name':'data','create':true}", "requires toPool"},
    {"{'name':'typo','toPool':true}", "there is no volume"},
    {"{'name':'data.db-0','toPool':true,'create':true}", "a member's volume"},
    {"{'name':'rds-shop','toPool':true,'create':true}", "a DB instance's volume"},
};

TEST(a_bad_request_is_refused, .rows = ROWS(refusals))
{
    call("MoveVolume", "%s", refusals[_i].request);
    ck_assert_refused_with(refusals[_i].refusal);
}

TEST(a_worker_needs_the_pool_and_an_agent_that_knows_it)
{
    join(W1, "a", version_text, "");
    start_move_to_pool();
    ck_assert_refused_with("\"w1\" has no file system pool: put the setting file-system-pool");
    register_with_pool(W1, "0.3.0");
    start_move_to_pool();
    ck_assert_refused_with("upgrade it");
    lose_worker(W2);
    call("MoveVolume", "{'name':'new','toPool':true,'create':true}");
    ck_assert_refused_with("no connected worker");
    register_with_pool(W1, version_text);
    move_to_pool();
    ck_assert(!start_task(2, W3));
    call("MoveVolume", "{'name':'data','worker':'w3'}");
    ck_assert_refused_with("\"w3\" has no file system pool");
}

TEST(a_volume_whose_data_is_out_of_reach_is_not_created_empty)
{
    lose_worker(W1);
    call("MoveVolume", "{'name':'data','toPool':true,'create':true}");
    ck_assert_refused_with("not connected");
    register_with_pool(W1, version_text);
    has_directories(W1, "");
    call("MoveVolume", "{'name':'data','toPool':true,'create':true}");
    ck_assert_refused_with("no worker has its data");
}

#define SIZED(scope, options)                                                                      \
    "{'name':'data','dockerVolumeConfiguration':{'scope':'" scope "','driverOpts':{" options "}}}"

TEST(a_volume_with_a_size_limit_stays_out_of_the_pool)
{
    add_tagged_service("limited", SIZED("shared", "'cais.size':'1GiB'"), MOUNT("data"), SHARING, 2,
                       W1);
    start_move_to_pool();
    ck_assert_refused_with("which the pool cannot enforce");
}

static const char *const bad_limits[] = {
    SIZED("shared", "'cais.size':''"),     SIZED("shared", "'cais.size':'15m'"),
    SIZED("shared", "'cais.size':'16T'"),  SIZED("shared", "'cais.size':'16777217T'"),
    SIZED("shared", "'cais.size':'1.5G'"), SIZED("shared", "'cais.size':'1G','o':'bind'"),
    SIZED("task", "'cais.size':'1G'"),
};

TEST(a_bad_size_limit_is_refused, .rows = ROWS(bad_limits))
{
    call("RegisterTaskDefinition",
         "{'family':'f','volumes':[%s],'containerDefinitions':[{'name':'main','image':'i','memory':"
         "8}]}",
         bad_limits[_i]);
    ck_assert_refused_with("cais.size must be a size from 16M to 15T");
}

/* ---- tasks */

TEST(a_single_writer_becomes_exclusive_whatever_its_percentages)
{
    call("UpdateService", "{'service':'db','deploymentConfiguration':{'maximumPercent':200}}");
    ck_assert_done();
    move_to_pool();
    ck_assert(start_task(2, W2));
    ck_assert_uint_eq(lease_of(2), SERVICE_LEASE_DEFAULT_SECONDS * 1000);
    lose_worker(W2);
    ck_assert(!start_task(3, W1));
}

TEST(several_writers_do_not_become_exclusive)
{
    move_to_pool();
    tag_service("cais:volumes", "share");
    update_service("db", 2, NULL, false);
    ck_assert(start_task(2, W1));
    ck_assert(start_task(3, W2));
    ck_assert_uint_eq(lease_of(3), 0);
    ck_assert_copies("w1:pooled w2:pooled");
}

TEST(a_new_volume_has_data_once_a_task_has_started)
{
    call("MoveVolume", "{'name':'new','toPool':true,'create':true}");
    ck_assert_done();
    ck_assert(volume_is_pooled(volume_named("new")) && !volume_named("new")->pool_is_filled);
    add_service("app", SHARED("new"), MOUNT("new"), 2, W2);
    ck_assert(volume_named("new")->pool_is_filled);
}

TEST(a_directory_on_a_worker_never_replaces_the_copy_in_the_pool)
{
    move_to_pool();
    ck_assert(start_task(2, W2));
    has_directories(W1, "data");
    has_directories(W2, "data");
    ck_assert_copies("w1:superseded w2:superseded");
    call("RemoveVolume", "{'name':'data'}");
    ck_assert_refused_with("specify that worker, or @pool");
    call("RemoveVolume", "{'name':'data','worker':'w2'}");
    ck_assert_done();
    has_directories(W2, "");
    ck_assert_copies("w1:superseded w2:pooled");
    ck_assert(volume_is_pooled(data()));
}

/* ---- restores of what the pool may have lost */

static void start_restore_if_missing(void)
{
    move_to_pool();
    ck_assert(start_task(2, W2));
    call("RestoreVolume", "{'name':'data','ifMissing':true," PLAN "}");
    ck_assert_done();
    ck_assert_str_eq(order_of(W2)->source_pool_id, data()->pool_id);
}

static void report_copy(const char *snapshot, bool was_missing)
{
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT, *results[] = {&result};
    Volume__Report report = VOLUME__REPORT__INIT;

    result.volume = "data";
    result.job_id = data()->job->id;
    result.step = COPY;
    result.snapshot = (char *)snapshot;
    result.was_missing = was_missing;
    report.results = results;
    report.n_results = 1;
    send_report(W2, &report);
}

TEST(a_volume_that_the_pool_still_has_is_left_alone)
{
    start_restore_if_missing();
    report_copy("", false);
    ck_assert_ptr_null(data()->job);
    ck_assert_contains(read_json("DescribeVolume", "{'name':'data'}"), "leftAlone");
    ck_assert_erases("");
}

TEST(a_volume_that_the_pool_has_lost_is_restored)
{
    scope(text_free) char *id = NULL;

    start_restore_if_missing();
    id = mem_string(data()->job->pool_id);
    report_copy("abcd1234", true);
    end_task(W2, 2);
    run_to_end();
    ck_assert_str_eq(data()->pool_id, id);
    ck_assert_lacks(read_json("DescribeVolume", "{'name':'data'}"), "leftAlone");
}

TEST(an_agent_that_has_not_checked_the_pool_replaces_nothing)
{
    start_restore_if_missing();
    report_copy("abcd1234", false);
    ck_assert_contains(data()->last_job->problem, "cannot check");
    ck_assert_erases(data()->last_job->pool_id);
}

SUITE(.set_up = pool_world_open, .tear_down = world_close);
