/*
 * Tests how a replicated pool is measured and judged. The files have the form of GlusterFS 10.3's.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/xattr.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/machine_checks/pool_replica.h"
#include "server/model/efs/pool_health.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

SUITE(.set_up = scratch_make, .tear_down = scratch_remove);

/* ---- judging */

static void add_report(struct pool_reports *reports, size_t index, const char *report)
{
    static const char *const hosts[] = {"a", "b", "c"};
    Ask__PoolReplica replica = ASK__POOL_REPLICA__INIT;
    Ask__PoolPeer peers[3], *list[] = {&peers[0], &peers[1], &peers[2]};
    uint64_t file = strchr(report, '2') ? 2 : 1;

    for (size_t i = 0; i < 3; i++) {
        ask__pool_peer__init(&peers[i]);
        peers[i].host = (char *)hosts[i];
        peers[i].n_stale_files = strstr(report, hosts[i]) != NULL;
        peers[i].is_behind = peers[i].n_stale_files > 0;
        peers[i].stale_files = &file;
    }
    replica.host = (char *)hosts[index];
    replica.problem = (char *)(*report == '!' ? "no disk" : "");
    replica.client_count = (uint32_t)strspn(report, "+");
    replica.has_unexamined = strchr(report, '?') != NULL;
    replica.backlog = strpbrk(report, "abc?") != NULL;
    replica.peers = list;
    replica.n_peers = 3;
    pool_reports_add(reports, &replica);
}

/* Each + is a client. Letters are the replicas that lack file 1, or with "2" file 2. "?" stands for
 * a file that was not examined, "!" for a problem, and NULL for no report. */
static const struct {
    const char *reports[3];
    enum pool_state state, after_loss;
    const char *why;
} pools[] = {
    {{NULL}, POOL_HEALED, POOL_HEALED, "there are no replicas"},
    {{"+++", "+++", "+++"}, POOL_HEALED, POOL_HEALED, "all agree"},
    {{"+++c", "+++c", "+++"}, POOL_HEALING, POOL_HEALING, "c is behind"},
    {{"+++", "+++", "++"}, POOL_DEGRADED, POOL_DEGRADED, "a machine writes past c"},
    {{"+++", "+++", ""}, POOL_DEGRADED, POOL_HEALED, "c is down"},
    {{"++c", "++c", NULL}, POOL_DEGRADED, POOL_HEALED, "only the lost one is behind"},
    {{"++bc", "++", NULL}, POOL_DEGRADED, POOL_HEALING, "a survivor is behind"},
    {{"++c?", "++c", NULL}, POOL_DEGRADED, POOL_HEALING, "a survivor may be behind"},
    {{"+", NULL, NULL}, POOL_DEGRADED, POOL_DEGRADED, "one cannot know what it lacks"},
    {{"+++", "+++", "!"}, POOL_UNKNOWN, POOL_UNKNOWN, "c cannot be read"},
    {{"+++bc", "+++c", "+++b"}, POOL_HEALING, POOL_HEALING, "a has all changes"},
    {{NULL, "++c", "++b"}, POOL_SPLIT_BRAIN, POOL_SPLIT_BRAIN, "a had the only good copy"},
    {{NULL, "++c", "++b2"}, POOL_DEGRADED, POOL_HEALING, "each lacks another file"},
    {{"+++b", "+++c", "+++a"}, POOL_SPLIT_BRAIN, POOL_SPLIT_BRAIN, "all are blamed"},
};

TEST(a_pool_is_judged_by_all_reports, .rows = ROWS(pools))
{
    scope(pool_reports_fini) struct pool_reports reports = {0};

    for (size_t i = 0; i < 6; i++) /* Each machine has two workers. */
        if (pools[_i].reports[i % 3])
            add_report(&reports, i % 3, pools[_i].reports[i % 3]);
    for (int has_lost_one = 0; has_lost_one < 2; has_lost_one++) {
        scope(pool_health_fini) struct pool_health health = pool_judge(&reports, has_lost_one);

        ck_assert_msg(health.state == (has_lost_one ? pools[_i].after_loss : pools[_i].state),
                      "%s: %s", pools[_i].why, health.text ?: "healed");
    }
}

/* ---- measuring */

#define VOLUME "var/lib/glusterd/vols/cais/"
#define INDEX  "brick/.glusterfs/indices/xattrop/"
#define GFID   "00000000-0000-0000-0000-00000000000"
#define HANDLE "brick/.glusterfs/00/00/" GFID

static void put(const char *name, const char *text)
{
    const char *path = scratch_path(name);
    scope(text_free) char *parent = mem_format("%.*s", (int)(strrchr(path, '/') - path), path);

    ck_assert_int_eq(directory_make(parent), 0);
    ck_assert_int_eq(file_write(path, O_CREAT | O_TRUNC, 0600, text_bytes(text)), 0);
}

static void mark(const char *name, const char *attribute, const char *counts)
{
    ck_assert_int_eq(setxattr(scratch_path(name), attribute, counts, 12, 0), 0);
}

static void put_layout(void)
{
    put("var/lib/glusterd/glusterd.info", "UUID=own\n");
    put(VOLUME "info", "type=2\ncount=2\nreplica_count=2\nbrick-0=a:-brick\nbrick-1=b:-brick\n");
    put(VOLUME "bricks/a:-brick",
        "uuid=own\nhostname=a\npath=/brick\nlisten-port=24009\nbrick-id=cais-client-0\n");
    put(VOLUME "bricks/b:-brick",
        "uuid=other\nhostname=b\npath=/brick\nlisten-port=0\nbrick-id=cais-client-3\n");
    put("proc/net/tcp", "  sl  local_address rem_address   st\n"
                        "   0: 00000000:5DC9 00000000:0000 0A\n"
                        "   1: 0B01A8C0:5DC9 0B01A8C0:BFFE 01\n"
                        "   2: 0B01A8C0:5DC9 0C01A8C0:BFFE 01\n"
                        "   3: 0B01A8C0:5DC9 0C01A8C0:BFFD 01\n"
                        "   4: 0B01A8C0:5DC9 0D01A8C0:BFFD 06\n"
                        "   5: 0B01A8C0:5DC7 0E01A8C0:BFFD 01\n");
}

static Ask__PoolReplica *measure(ProtobufCMessage **out_owner)
{
    *out_owner = &pool_replica_measure(scratch)->base;
    return (Ask__PoolReplica *)*out_owner;
}

TEST(a_machine_without_glusterfs_has_no_replica)
{
    scope(message_free) ProtobufCMessage *owner = NULL;
    const Ask__PoolReplica *replica = measure(&owner);

    ck_assert_str_eq(replica->host, "");
    ck_assert_str_eq(replica->problem, "");
}

TEST(a_missing_index_is_not_an_empty_one)
{
    scope(message_free) ProtobufCMessage *owner = NULL;

    put_layout();
    ck_assert_ptr_nonnull(strstr(measure(&owner)->problem, "/brick: No such file"));
}

static bool has_trusted_attributes(void)
{
    return setxattr("/tmp", "trusted.cais-absent", "", 0, XATTR_REPLACE) < 0 && errno == ENODATA;
}

TEST(only_files_that_a_replica_has_missed_count, .only_if = has_trusted_attributes)
{
    static const char none[12], data[12] = {[3] = 1}, entries[12] = {[11] = 1};
    scope(message_free) ProtobufCMessage *owner = NULL;
    const Ask__PoolReplica *replica;

    put_layout();
    put(INDEX "xattrop-" GFID "9", "");
    mark("brick", "trusted.glusterfs.volume-id", none);
    put(INDEX GFID "2", ""); /* It was deleted. */
    put(INDEX GFID "3", ""); /* It is being written. */
    put(HANDLE "3", "");
    mark(HANDLE "3", "trusted.gfid", none);
    mark(HANDLE "3", "trusted.afr.cais-client-3", none);
    put(INDEX GFID "4", "");
    put(HANDLE "4", "");
    mark(HANDLE "4", "trusted.gfid", none);
    mark(HANDLE "4", "trusted.afr.cais-client-3", data);
    put(INDEX GFID "1", ""); /* The top directory. */
    ck_assert_int_eq(symlink("../../..", scratch_path(HANDLE "1")), 0);
    mark("brick", "trusted.afr.cais-client-3", entries);

    replica = measure(&owner);
    ck_assert_str_eq(replica->problem, "");
    ck_assert_str_eq(replica->host, "a");
    ck_assert_uint_eq(replica->client_count, 2);
    ck_assert_uint_eq(replica->backlog, 2);
    ck_assert(!replica->has_unexamined && !replica->peers[0]->is_behind);
    ck_assert(replica->peers[1]->is_behind);
    ck_assert_uint_eq(replica->peers[1]->n_stale_files, 1);
}
