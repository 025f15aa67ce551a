/*
 * Tests what `cais doctor` says about a file system pool. The mount table is fake, and the outputs
 * of GlusterFS have the form of version 10.3's.
 */
#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/volumes/gluster_check.h"
#include "server/worker/volumes/pool_check.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

SUITE(.set_up = scratch_make, .tear_down = scratch_remove);

/* Check that the only finding starts as "SEVERITY SUBJECT: TEXT" does, or for NULL that none is. */
static void assert_finding(const Operator__Inspection *inspection, const char *expected)
{
    const Operator__Finding *one = inspection->n_findings ? inspection->findings[0] : NULL;
    scope(text_free) char *found =
        one ? mem_format("%s %s: %s", one->severity, one->subject, one->text) : mem_string("none");

    ck_assert_msg(text_starts_with(found, expected ? expected : "none"), "%s", found);
    ck_assert_uint_le(inspection->n_findings, 1);
}

static const char table[] = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
                            "2 1 8:2 / /pools/disk rw - xfs /dev/sda2 rw\n"
                            "3 1 0:40 / /pools/nfs rw - nfs4 nas:/export rw\n"
                            "4 1 0:41 / /pools/ceph rw - ceph a,b,c:/ rw\n"
                            "5 1 8:3 / /pools/gfs rw - gfs2 /dev/sda3 rw\n"
                            "6 1 0:42 / /pools/auto rw - autofs systemd-1 rw\n"
                            "7 1 0:43 / /pools/gluster rw - fuse.glusterfs /etc/own.vol rw\n";

static const struct {
    const char *setting, *finding;
} pools[] = {
    {"/pools/disk", "risk worker a: its file system pool /pools/disk is a local directory (xfs)"},
    {"/pools/disk,redundant", "risk worker a: its file system pool /pools/disk is a local"},
    {"/pools/x,mount=/",
     "risk worker a: its file system pool /pools/x is a local directory (ext4)"},
    {"/pools/bare", "problem worker a: nothing is mounted at /pools/bare,"},
    {"/pools/bare/x,mount=/pools/bare,redundant", "problem worker a: nothing is mounted at"},
    {"nas:/cais,vers=4.2", "risk file system pool: it is nas:/cais, and so depends on one"},
    {"nas:/cais,redundant", NULL},
    {"/pools/nfs/x,mount=/pools/nfs", "risk file system pool: it is nas:/export, and so"},
    {"/pools/nfs,redundant", NULL},
    {"/pools/ceph", "unchecked file system pool: Cais cannot tell whether /pools/ceph (ceph)"},
    {"/pools/ceph,redundant", NULL},
    {"/pools/gfs", "unchecked file system pool: Cais cannot tell"},
    {"/pools/auto", "unchecked file system pool: Cais cannot tell"},
    {"/pools/gluster", "unchecked worker a: its file system pool on GlusterFS (/etc/own.vol) was"},
    {"/pools/gluster,redundant", NULL},
};

TEST(a_pool_is_judged_by_its_mount, .rows = ROWS(pools))
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("worker a");
    scope(pool_check_free) struct pool_check *check = NULL;
    struct file_system_settings settings = {0};
    FILE *file = fopen(scratch_path("table"), "we");

    ck_assert_ptr_nonnull(file);
    fputs(table, file);
    fclose(file);
    ck_assert_ptr_null(pool_check_new(&settings));
    ck_assert_pstr_eq(file_system_settings_set_pool(&settings, pools[_i].setting), NULL);
    check = pool_check_new(&settings);
    file_system_settings_fini(&settings);
    pool_check_run(check, scratch_path("table"), inspection);
    assert_finding(inspection, pools[_i].finding);
}

#define INFO(type, size) "\nVolume Name: v\nType: " type "\nNumber of Bricks: " size "\nBricks:\n"
#define ABC              "Brick1: a:/x\nBrick2: b:/x\nBrick3: c:/x"
#define VOLUME_HAS       "risk file system pool: the GlusterFS volume v has files on only "

static const struct output {
    const char *text;
    bool is_understood;
    const char *finding;
} layouts[] = {
    {INFO("Replicate", "1 x 3 = 3") ABC "\n", true, NULL},
    {INFO("Replicate", "1 x (2 + 1) = 3") ABC " (arbiter)\n", true, NULL},
    {INFO("Distribute", "3") ABC "\n", true, VOLUME_HAS "one machine"},
    {INFO("Replicate", "1 x 2 = 2") "Brick1: a:/x\nBrick2: b:/x\n", true, VOLUME_HAS "two"},
    {INFO("Replicate", "1 x 3 = 3") "Brick1: a:/x\nBrick2: a:/y\nBrick3: a:/z\n", true,
     VOLUME_HAS "one machine"},
    {INFO("Distributed-Replicate", "2 x 3 = 6") ABC "\nBrick4: a:/y\nBrick5: b:/y\nBrick6: a:/z\n",
     true, VOLUME_HAS "two"},
    {INFO("Disperse", "1 x (2 + 1) = 3") ABC "\n", false, NULL},
    {INFO("Replicate", "1 x 3 = 3") "Brick1: a:/x\n", false, NULL},
    {INFO("Replicate", "0 x 3 = 0"), false, NULL},
    {"", false, NULL},
};

TEST(a_volume_needs_three_machines_for_each_file, .rows = ROWS(layouts))
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("worker a");

    ck_assert(gluster_judge_layout("v", layouts[_i].text, inspection) == layouts[_i].is_understood);
    assert_finding(inspection, layouts[_i].finding);
}
