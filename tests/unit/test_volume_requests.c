/* Test what MoveVolume, BackupVolume and RestoreVolume refuse, and which worker they choose. */
#include "server/api/volumes/job_draft.h"
#include "tests/unit/volume_job_world.h"

static void lose_source(void)
{
    lose_worker(W1);
}

static void lose_target(void)
{
    lose_worker(W2);
}

static void drain_target(void)
{
    call("DrainWorker", "{'name':'w2'}");
}

static void close_zone(void)
{
    call("SetZone", "{'name':'b','status':'FENCED'}");
}

static void downgrade_source(void)
{
    join(W1, "a", "0.2.0", "");
}

static void downgrade_target(void)
{
    join(W2, "b", "0.2.0", "");
}

static void join_elsewhere(void)
{
    create_cluster("other");
    join(W4, "a", version_text, "other");
}

static void add_second_copy(void)
{
    has_directories(W3, "data");
}

static void lose_directory(void)
{
    has_directories(W1, "");
}

static void start_backup(void)
{
    call("BackupVolume", "{'name':'data'," PLAN "}");
}

static void run_standalone_task(void)
{
    call("StartTask", "{'taskDefinition':'db','containerInstances':['%s'],'tags':[" SHARING "]}",
         id_of(W1));
}

static void move_away(void)
{
    call("MoveVolume", "{'name':'data','worker':'w2'}");
    run_to_end();
}

static void restore_elsewhere(void)
{
    call("RestoreVolume", "{'name':'data','worker':'w2','replace':true," PLAN "}");
    run_to_end();
}

static void lose_others(void)
{
    lose_worker(W2);
    call("DrainWorker", "{'name':'w3'}");
}

static void stop_user(void)
{
    stop_task(id_of(1), "");
}

#define TO_W2 "'name':'data','worker':'w2'"

static const struct {
    void (*prepare)(void);
    const char *operation, *members, *refusal;
} refusals[] = {
    {NULL, "MoveVolume", "'name':'nothing'", "there is no volume \"nothing\""},
    {NULL, "MoveVolume", "'name':'../data'", "name is missing or invalid"},
    {NULL, "MoveVolume", "'name':'data','worker':'w9'", "there is no worker \"w9\""},
    {NULL, "MoveVolume", "'name':'data','worker':'w1'", "already on worker \"w1\""},
    {lose_source, "MoveVolume", TO_W2, "\"w1\" is not connected"},
    {lose_target, "MoveVolume", TO_W2, "\"w2\" is not connected"},
    {drain_target, "MoveVolume", TO_W2, "\"w2\" is draining"},
    {close_zone, "MoveVolume", TO_W2, "is closed"},
    {downgrade_source, "MoveVolume", TO_W2, "\"w1\" cannot copy volumes"},
    {downgrade_target, "MoveVolume", TO_W2, "\"w2\" cannot copy volumes"},
    {join_elsewhere, "MoveVolume", "'name':'data','worker':'w4'", "in another cluster"},
    {add_second_copy, "MoveVolume", TO_W2, "\"w1\" and \"w3\" both have a copy"},
    {lose_directory, "MoveVolume", TO_W2, "no worker has its data"},
    {start_backup, "MoveVolume", TO_W2, "has a backup in progress"},
    {run_standalone_task, "MoveVolume", TO_W2, "the standalone task"},
    {move_away, "MoveVolume", "'name':'data','worker':'w1'", "still deleting"},
    {restore_elsewhere, "MoveVolume", "'name':'data','worker':'w1'", "has a superseded copy"},
    {lose_others, "MoveVolume", "'name':'data'", "for example, worker \"w3\" is draining"},

    {NULL, "BackupVolume", "'name':'data'", "pass --repository and --secret"},
    {NULL, "BackupVolume", "'name':'data','plan':{'repository':'/b','secret':'x'}",
     "cannot read the secret \"x\""},
    {NULL, "BackupVolume", "'name':'data','planOnly':true,'plan':{'everySeconds':60}",
     "pass --repository"},
    {NULL, "BackupVolume", "'name':'data','planOnly':true", "planOnly requires a plan"},
    {NULL, "BackupVolume", "'name':'data','plan':{'repository':'-o:x'}", "absolute path"},
    {NULL, "BackupVolume", "'name':'data','plan':{'repository':'here'}", "absolute path"},
    {NULL, "BackupVolume", "'name':'data','plan':{'repository':'/a\\nb'}", "control characters"},
    {NULL, "BackupVolume", "'name':'data','plan':{'everySeconds':-1}", "everySeconds"},
    {NULL, "BackupVolume", "'name':'data','plan':{'keep':-1}", "keep"},
    {lose_source, "BackupVolume", "'name':'data'," PLAN, "\"w1\" is not connected"},
    {add_second_copy, "BackupVolume", "'name':'data'," PLAN, "both have a copy"},
    {stop_user, "BackupVolume",
     "'name':'data','plan':{'repository':'/b','secret':'restic','before':'sync'}",
     "starting or stopping"},

    {NULL, "RestoreVolume", TO_W2 "," PLAN, "pass --replace"},
    {lose_source, "RestoreVolume", TO_W2, "pass --repository and --secret"},
    {NULL, "RestoreVolume", "'name':'nothing'", "there is no volume"},
    {NULL, "RestoreVolume", "'name':'new','cluster':'none'," PLAN, "there is no cluster"},
    {NULL, "RestoreVolume", TO_W2 ",'snapshot':'--help'," PLAN, "hex digits"},
    {run_standalone_task, "RestoreVolume", TO_W2 ",'replace':true," PLAN, "the standalone task"},

    {NULL, "CancelVolumeJob", "'name':'data'", "no move, backup or restore in progress"},
};

TEST(a_refusal_names_its_cause, .rows = ROWS(refusals))
{
    if (refusals[_i].prepare)
        refusals[_i].prepare();
    ck_assert_done();
    call(refusals[_i].operation, "{%s}", refusals[_i].members);
    ck_assert_refused_with(refusals[_i].refusal);
}

/* ---- the choice of a worker */

static uint64_t chosen_for(const char *volume)
{
    call("MoveVolume", "{'name':'%s'}", volume);
    ck_assert_done();
    return volume_named(volume)->job->target_seq;
}

TEST(a_volume_stays_in_its_zone_and_leaves_a_draining_worker)
{
    call("DrainWorker", "{'name':'w1'}");
    ck_assert_uint_eq(chosen_for("data"), W3);
}

TEST(a_second_volume_follows_the_first)
{
    add_service("two", SHARED("one") "," SHARED("two"), MOUNT("one") "," MOUNT("two"), 2, W1);
    has_directories(W1, "data one two");
    call("MoveVolume", "{'name':'one','worker':'w2'}");
    call("CancelVolumeJob", "{'name':'two'}");
    ck_assert_done();
    ck_assert_uint_eq(chosen_for("two"), W2);
}

TEST(a_member_avoids_the_workers_and_zones_of_the_others)
{
    call("TagResource",
         "{'resourceArn':'arn:aws:ecs:us-east-1:000000000000:service/default/db','tags':[" SHARING
         "]}");
    call("UpdateService", "{'service':'db','desiredCount':2}");
    join(W4, "c", version_text, "");
    join(W4 + 1, "d", version_text, "");
    has_directories(W1, "data data.db-1");
    has_directories(W2, "data.db-2"); /* It was scaled in. */
    has_directories(W4 + 1, "data.db-0");
    call("MoveVolume", "{'name':'data.db-0','worker':'w1'}");
    ck_assert_refused_with("has another member");
    ck_assert_uint_eq(chosen_for("data.db-0"), W2);
    call("CancelVolumeJob", "{'name':'data.db-0'}");
    lose_worker(W2);
    ck_assert_uint_eq(chosen_for("data.db-0"), W4);
    call("CancelVolumeJob", "{'name':'data.db-0'}");
    lose_worker(W4);
    call("MoveVolume", "{'name':'data.db-0'}"); /* Only w3 is left, in the zone of w1. */
    ck_assert_refused_with("has another member");
    call("MoveVolume", "{'name':'data.db-0','worker':'w3'}");
    ck_assert_done();
}

static char *fits_only_on_w2(void *context, const uint64_t *service_seqs, size_t count,
                             uint64_t worker_seq)
{
    (void)context;
    ck_assert_uint_eq(count, 1);
    ck_assert_uint_eq(service_seqs[0], 1);
    return worker_seq == W2 ? NULL : mem_string("it is full");
}

TEST(the_scheduler_rules_workers_out)
{
    Operator__MoveVolumeRequest request = OPERATOR__MOVE_VOLUME_REQUEST__INIT;
    scope(job_draft_fini) struct job_draft draft = {0};
    const struct job_fit fit = {.obstacle = fits_only_on_w2};

    request.name = "data";
    ck_assert_int_eq(job_draft_move(w.txn, &request, &fit, &draft), 0);
    ck_assert_uint_eq(draft.job->target_seq, W2);
    job_draft_fini(&draft);
    request.worker = "w3";
    ck_assert_int_eq(job_draft_move(w.txn, &request, &fit, &draft), 0);
    ck_assert_contains(draft.problem->text, "on worker \"w3\", it is full");
}

SUITE(.set_up = job_world_open, .tear_down = world_close);
