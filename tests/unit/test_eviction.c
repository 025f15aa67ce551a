#include "server/worker/runtime/eviction.h"

#include <check.h>
#include <errno.h>

#include "server/worker/runtime/memory_guard.h"
#include "tests/unit/cases.h"

#define GIB ((uint64_t)1 << 30)

enum { BLOCK = 4096, INODES = 1000000, NOW = 1000 };

static const struct {
    const char *why;
    uint64_t disk_bytes, free_bytes, free_inodes;
    struct tree_size task;
    uint64_t limit_bytes;
    enum eviction_cause cause;
} decisions[] = {
    {"a disk with space", 100 * GIB, 2 * GIB, INODES, {90 * GIB, 1, NOW, 0}, 0, EVICTION_NONE},
    {"at its limit", 100 * GIB, 50 * GIB, INODES, {21 * GIB, 1, NOW, 0}, 21 * GIB, EVICTION_NONE},
    {"over its limit",
     100 * GIB,
     50 * GIB,
     INODES,
     {22 * GIB, 1, NOW, 0},
     21 * GIB,
     EVICTION_OVER_LIMIT},
    {"others have filled the disk", 100 * GIB, 0, INODES, {9 * GIB, 1, NOW, 0}, 0, EVICTION_NONE},
    {"over a tenth of it", 100 * GIB, 0, INODES, {11 * GIB, 1, NOW, 0}, 0, EVICTION_DISK_FULL},
    {"it is idle", 100 * GIB, 0, INODES, {50 * GIB, 1, NOW - 1, 0}, 0, EVICTION_NONE},
    {"a limit reserves nothing",
     100 * GIB,
     0,
     INODES,
     {50 * GIB, 1, NOW, 0},
     99 * GIB,
     EVICTION_DISK_FULL},
    {"over 20 GiB of a large disk",
     4000 * GIB,
     0,
     INODES,
     {21 * GIB, 1, NOW, 0},
     0,
     EVICTION_DISK_FULL},
    {"a small disk with space", 3 * GIB, GIB / 2, INODES, {2 * GIB, 1, NOW, 0}, 0, EVICTION_NONE},
    {"many empty files", 100 * GIB, 50 * GIB, 0, {0, INODES / 2, NOW, 0}, 0, EVICTION_DISK_FULL},
    {"others have the inodes", 100 * GIB, 50 * GIB, 0, {40 * GIB, 10, NOW, 0}, 0, EVICTION_NONE},
    {"unreadable on a full disk", 100 * GIB, 0, INODES, {1, 1, 0, -EACCES}, 0, EVICTION_UNMEASURED},
    {"unreadable, and maybe over its limit",
     100 * GIB,
     50 * GIB,
     INODES,
     {1, 1, 0, -EACCES},
     21 * GIB,
     EVICTION_UNMEASURED},
    {"the disk holds less than its limit",
     100 * GIB,
     90 * GIB,
     INODES,
     {1, 1, 0, -EACCES},
     21 * GIB,
     EVICTION_NONE},
    {"the worker lacks descriptors", 100 * GIB, 0, INODES, {1, 1, NOW, -EMFILE}, 0, EVICTION_NONE},
};

TEST(a_task_is_evicted_only_for_its_own_files, .rows = ROWS(decisions))
{
    const struct statvfs disk = {.f_frsize = BLOCK,
                                 .f_blocks = decisions[_i].disk_bytes / BLOCK,
                                 .f_bavail = decisions[_i].free_bytes / BLOCK,
                                 .f_bfree = decisions[_i].free_bytes / BLOCK,
                                 .f_files = INODES,
                                 .f_favail = decisions[_i].free_inodes};

    ck_assert_msg(eviction_decide(&disk, decisions[_i].task, decisions[_i].limit_bytes, NOW) ==
                      decisions[_i].cause,
                  "%s", decisions[_i].why);
}

/* btrfs reports no inodes at all. */
TEST(a_disk_that_counts_no_inodes_does_not_lack_them)
{
    const struct statvfs disk = {.f_frsize = BLOCK, .f_blocks = GIB, .f_bavail = GIB};

    ck_assert_int_eq(eviction_decide(&disk, (struct tree_size){1, INODES, NOW, 0}, 0, NOW),
                     EVICTION_NONE);
}

TEST(memory_is_low_when_less_is_available_than_tasks_share_and_than_one_gib)
{
    ck_assert(memory_guard_is_low(GIB / 4, GIB / 2));
    ck_assert(!memory_guard_is_low(GIB / 2, GIB / 4));
    ck_assert(!memory_guard_is_low(2 * GIB, 50 * GIB));
}
