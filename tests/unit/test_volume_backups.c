/* Test volumes' backups in apply, their plans, and the controller's schedule. */
#include "server/api/volumes/backup_plan.h"
#include "tests/unit/volume_job_world.h"

enum { HOUR_MS = 60 * MINUTE_MS, DAY_S = 24 * 60 * 60 };

static void schedule(const char *volume, unsigned every_s)
{
    call("BackupVolume",
         "{'name':'%s','planOnly':true,'plan':{'repository':'/backups','secret':'restic',"
         "'everySeconds':%u}}",
         volume, every_s);
    ck_assert_done();
}

static void fail_backup(void)
{
    send_result(W1, data()->job->id, COPY, "no repository");
}

TEST(a_backup_has_the_time_of_its_start_and_never_locks)
{
    uint64_t started_ms = w.now_ms;

    call("BackupVolume", "{'name':'data','createRepository':true," PLAN "}");
    ck_assert(!volume_is_locked(data()));
    ck_assert_ptr_null(data()->backup_plan);
    ck_assert_str_eq(order_of(W1)->secret_value, "hunter2");
    ck_assert_str_eq(order_of(W1)->task_id, id_of(1));
    ck_assert(order_of(W1)->creates_repository);
    ck_assert_uint_eq(control_after(10 * (uint64_t)HOUR_MS), 0);
    run_to_end();
    ck_assert_uint_eq(data()->backup->time_ms, started_ms);
    ck_assert_str_eq(data()->backup->snapshot, "abcd1234");
    ck_assert_str_eq(data()->backup_plan->repository, "/backups");
}

TEST(a_backup_has_a_time_limit_that_grows_with_its_volume, .rows = 2)
{
    Volume__Directory directory = VOLUME__DIRECTORY__INIT, *directories = &directory;
    Volume__Inventory inventory = VOLUME__INVENTORY__INIT;
    uint64_t gib = 100 * (uint64_t)_i;

    directory.name = "data";
    directory.measured = true;
    directory.size_bytes = gib << 30;
    inventory.directories = &directories;
    inventory.n_directories = 1;
    inventory.index = w.index;
    send_inventory(W1, &inventory);
    call("BackupVolume", "{'name':'data'," PLAN "}");
    ck_assert_uint_eq(control_after((BACKUP_TIMEOUT_HOURS + gib) * HOUR_MS - MINUTE_MS), 0);
    ck_assert_uint_eq(control_after(MINUTE_MS), 1);
    ck_assert_ptr_null(data()->job);
    ck_assert_contains(data()->backup_problem, gib ? "within 112 hours" : "within 12 hours");
}

TEST(a_restore_asks_the_worker_for_the_snapshots_time)
{
    call("RestoreVolume", "{'name':'data','worker':'w1','replace':true," PLAN "}");
    ck_assert(order_of(W1)->wants_snapshot_time);
}

TEST(a_failed_backup_changes_neither_the_plan_nor_the_newest_backup)
{
    call("BackupVolume", "{'name':'data'," PLAN "}");
    run_to_end();
    call("BackupVolume", "{'name':'data','plan':{'repository':'/typo'}}");
    ck_assert_str_eq(order_of(W1)->plan->secret, "restic");
    fail_backup();
    ck_assert_contains(data()->backup_problem, "no repository");
    ck_assert_str_eq(data()->backup_plan->repository, "/backups");
    ck_assert_str_eq(data()->backup->snapshot, "abcd1234");
}

TEST(a_plan_that_is_changed_during_a_backup_stays_changed)
{
    schedule("data", 60);
    call("BackupVolume", "{'name':'data','plan':{'keep':3}}");
    schedule("data", 0);
    run_to_end();
    ck_assert_uint_eq(control_after(HOUR_MS), 0);
    call("BackupVolume", "{'name':'data','planOnly':true,'plan':{'repository':''}}");
    ck_assert_ptr_null(data()->backup_plan);
}

TEST(missed_backups_are_not_made_up_for)
{
    schedule("data", 3600);
    ck_assert_uint_eq(control_after(0), 1);
    ck_assert_uint_eq(control_after(5 * (uint64_t)HOUR_MS), 0); /* The first is still running. */
    run_to_end();
    ck_assert_uint_eq(control_after(0), 1);
    run_to_end();
    ck_assert_uint_eq(control_after(HOUR_MS - 1001), 0);
    ck_assert_uint_eq(control_after(1), 1);
}

TEST(a_second_leader_cannot_repeat_a_backup)
{
    Volume__Advance advance = VOLUME__ADVANCE__INIT;

    schedule("data", 3600);
    control_after(0);
    run_to_end();
    advance.volume_seq = data()->seq;
    apply_advance(&advance);
    ck_assert_refused_with("no backup is due");
}

TEST(a_time_from_a_wrong_clock_does_not_end_the_schedule)
{
    schedule("data", 3600);
    control_after(1000 * (uint64_t)HOUR_MS);
    run_to_end();
    w.now_ms -= 1000 * (uint64_t)HOUR_MS;
    ck_assert_uint_eq(control_after(0), 1);
}

TEST(a_failed_backup_is_retried_with_back_off)
{
    uint64_t delay_ms = BACKUP_RETRY_MIN_MS;

    schedule("data", DAY_S);
    control_after(0);
    for (int i = 0; i < 10; i++) {
        fail_backup();
        ck_assert_uint_eq(control_after(delay_ms - 1), 0);
        ck_assert_uint_eq(control_after(1), 1);
        delay_ms = delay_ms * 2 < BACKUP_RETRY_MAX_MS ? delay_ms * 2 : BACKUP_RETRY_MAX_MS;
    }
    run_to_end();
    ck_assert_str_eq(data()->backup_problem, "");
    ck_assert_uint_eq(control_after(2 * (uint64_t)HOUR_MS), 0);
}

TEST(a_backup_that_cannot_start_or_loses_its_worker_has_failed)
{
    schedule("data", DAY_S);
    control_after(0);
    lose_worker(W1);
    ck_assert_uint_eq(control_after(1000), 1);
    ck_assert_contains(data()->backup_problem, "\"w1\" is not connected");
    rejoin(W1);
    call("secretsmanager.DeleteSecret", "{'SecretId':'restic'}");
    ck_assert_uint_eq(control_after(BACKUP_RETRY_MIN_MS), 1);
    ck_assert_ptr_null(data()->job);
    ck_assert_contains(data()->backup_problem, "it was deleted");
    ck_assert_uint_eq(control_after(BACKUP_RETRY_MIN_MS), 0);
}

TEST(a_worker_runs_two_backups_and_the_longest_waiting_is_next)
{
    has_directories(W1, "data x y");
    has_directories(W2, "z");
    for (const char *const *name = (const char *const[]){"data", "x", "y", "z", NULL}; *name;
         name++)
        schedule(*name, 1);
    ck_assert_uint_eq(control_after(0), BACKUPS_AT_ONCE_ON_WORKER + 1);
    ck_assert_uint_eq(control_after(MINUTE_MS), 0);
    run_to_end();
    ck_assert_uint_eq(control_after(0), 1);
    ck_assert_ptr_nonnull(volume_named("y")->job);
}

TEST(the_cluster_runs_a_limited_number_of_backups)
{
    for (unsigned worker = W4; worker <= W4 + BACKUPS_AT_ONCE; worker++) {
        scope(text_free) char *name = mem_format("v%u", worker);

        rejoin(worker);
        has_directories(worker, name);
        schedule(name, 60);
    }
    ck_assert_uint_eq(control_after(0), BACKUPS_AT_ONCE);
    ck_assert_uint_eq(control_after(MINUTE_MS), 0);
}

SUITE(.set_up = job_world_open, .tear_down = world_close);
