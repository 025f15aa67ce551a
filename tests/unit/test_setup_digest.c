/* Test which changes of the state are sent off site at once. */
#include "server/manager/features/backups/setup_digest.h"
#include "tests/unit/volume_job_world.h"

static uint64_t digest(void)
{
    uint64_t sum = 1;

    for (enum table table = 0; table < TABLE_COUNT; table++)
        ck_assert_int_eq(setup_digest_add(w.txn, table, &sum), 0);
    return sum;
}

static const struct {
    const char *operation, *request;
} changes[] = {
    {"CreateCluster", "{'clusterName':'other'}"},
    {"RegisterTaskDefinition",
     "{'family':'new','containerDefinitions':[{'name':'a','image':'a','memory':64}]}"},
    {"UpdateService", "{'service':'db','desiredCount':0}"},
    {"UpdateService", "{'service':'db','forceNewDeployment':true}"},
    {"DeleteService", "{'service':'db','force':true}"},
    {"secretsmanager.PutSecretValue", "{'SecretId':'restic','SecretString':'other'}"},
    {"BackupVolume", "{'name':'data','planOnly':true," PLAN "}"},
    {"cloudwatch.PutCompositeAlarm", "{'AlarmName':'a','AlarmRule':'TRUE'}"},
};

TEST(a_request_that_configures_something_changes_the_digest, .rows = ROWS(changes))
{
    const uint64_t before = digest();

    call(changes[_i].operation, "%s", changes[_i].request);
    ck_assert_done();
    ck_assert_uint_ne(digest(), before);
}

TEST(backups_and_tasks_do_not_change_the_digest)
{
    uint64_t before;

    call("BackupVolume", "{'name':'data','planOnly':true," PLAN "}");
    before = digest();
    call("BackupVolume", "{'name':'data'}");
    run_to_end();
    end_task(W1, 1);
    ck_assert_uint_eq(digest(), before);
}

SUITE(.set_up = job_world_open, .tear_down = world_close);
