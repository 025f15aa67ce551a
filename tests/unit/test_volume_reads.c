/* Test ListVolumes and DescribeVolume. */
#include "tests/unit/volume_job_world.h"

static const char *described(void)
{
    return read_json("DescribeVolume", "{'name':'data'}");
}

TEST(a_copy_has_its_worker_and_users_and_no_size_until_it_is_measured)
{
    ck_assert_contains(described(), "'worker':'w1','zone':'a','workerState':'connected',"
                                    "'state':'present'");
    ck_assert_contains(described(), "'service':'db','since':1700000000");
    ck_assert_contains(described(), "'troubles':[]");
    ck_assert_lacks(described(), "sizeBytes");
    end_task(W1, 1);
    ck_assert_contains(described(), "'lastService':'db','users':[]");
}

TEST(each_trouble_comes_with_a_command)
{
    has_directories(W1, "");
    ck_assert_contains(described(), "w1 no longer has the volume's directory");
    ck_assert_contains(described(), "`cais volumes remove data --worker w1`");
    has_directories(W1, "data");
    call("BackupVolume", "{'name':'data'," PLAN "}");
    run_to_end();
    lose_worker(W1);
    ck_assert_contains(described(), "w1 is lost");
    ck_assert_contains(described(), "`cais volumes restore data`");
    call("RemoveWorker", "{'name':'w1'}");
    ck_assert_contains(described(), "w1, which has left the cluster");
}

/* A restore would replace the copy that is left. */
TEST(no_restore_is_advised_while_another_copy_is_usable)
{
    call("BackupVolume", "{'name':'data'," PLAN "}");
    run_to_end();
    has_directories(W2, "data");
    has_directories(W2, "");
    ck_assert_contains(described(), "`cais volumes remove data --worker w2`");
    ck_assert_lacks(described(), "cais volumes restore");
}

TEST(a_list_has_the_troubled_and_the_used_among_many_copies)
{
    enum { LAST = 14 };
    const char *listed;

    for (unsigned worker = W2; worker <= LAST; worker++) {
        rejoin(worker);
        has_directories(worker, "data");
    }
    has_directories(LAST, "");
    listed = read_json("ListVolumes", "{}");
    ck_assert_contains(listed, "'copies':[{'worker':'w14'");
    ck_assert_contains(listed, "'worker':'w1'");
    ck_assert_contains(listed, "'copyCount':14,'usableCount':13");
    ck_assert_lacks(listed, "'worker':'w13'");
    ck_assert_contains(read_json("ListVolumes", "{'worker':'w13'}"), "'copies':[{'worker':'w13'");
}

TEST(volumes_are_listed_in_pages_and_by_cluster_or_worker)
{
    const char *token;
    scope(text_free) char *next = NULL;

    create_cluster("other");
    join(W4, "a", version_text, "other");
    has_directories(W4, "logs");
    ck_assert_lacks(read_json("ListVolumes", "{'cluster':'other'}"), "'name':'data'");
    ck_assert_lacks(read_json("ListVolumes", "{'worker':'w1'}"), "'name':'logs'");
    ck_assert_str_eq(read_json("ListVolumes", "{'worker':'w2'}"), "{'volumes':[]}");
    token = strstr(read_json("ListVolumes", "{'maxResults':1}"), "'nextToken'");
    ck_assert_ptr_nonnull(token);
    next = mem_format("{%s", token);
    ck_assert_contains(read_json("ListVolumes", next), "{'volumes':[{'name':'logs'");
    ck_assert_lacks(read_json("ListVolumes", next), "nextToken");
}

static const struct {
    const char *operation, *request, *error;
} refusals[] = {
    {"ListVolumes", "{'cluster':'none'}", "there is no cluster 'none'"},
    {"ListVolumes", "{'worker':'w'}", "there is no worker 'w'"},
    {"ListVolumes", "{'nextToken':'x'}", "nextToken"},
    {"ListVolumes", "{'maxResults':0}", "maxResults"},
    {"DescribeVolume", "{}", "name is missing"},
    {"DescribeVolume", "{'name':'data','cluster':'none'}", "no volume 'data' in cluster 'none'"},
};

TEST(bad_requests_are_refused, .rows = ROWS(refusals))
{
    ck_assert_contains(read_json(refusals[_i].operation, refusals[_i].request), refusals[_i].error);
}

static const struct {
    const char *given, *shown;
} repositories[] = {
    {"sftp:backup@nas:/cais", "sftp:backup@nas:/cais"},
    {"rest:https://ann:hush@x/y@host/cais", "rest:https://***@host/cais"},
    {"s3:https://host/bucket?token=hush", "s3:https://host/bucket?***"},
};

TEST(credentials_are_hidden_in_a_repository_and_in_its_errors, .rows = ROWS(repositories))
{
    call("BackupVolume",
         "{'name':'data','planOnly':true,'plan':{'repository':'%s',"
         "'secret':'restic'}}",
         repositories[_i].given);
    ck_assert_contains(described(), repositories[_i].shown);
    call("BackupVolume", "{'name':'data'}");
    send_result(W1, data()->job->id, COPY, repositories[_i].given);
    ck_assert_contains(described(), "The last backup failed");
    ck_assert_lacks(described(), "hush");
    ck_assert_lacks(described(), "hunter2");
}

TEST(a_plans_commands_are_shown_only_with_full_access)
{
    call("BackupVolume", "{'name':'data','planOnly':true,'plan':{'repository':'/backups',"
                         "'secret':'restic','before':'psql hush'}}");
    ck_assert_contains(described(), "'before':'psql hush'");
    caller = (struct caller){.kind = CALLER_KEY, .read_only = true};
    ck_assert_contains(described(), "'before':'***'");
    caller = (struct caller){.kind = CALLER_USER};
    ck_assert_contains(described(), "'before':'***'");
}

SUITE(.set_up = job_world_open, .tear_down = world_close);
