#include <check.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/runtime/cgroup.h"
#include "tests/unit/cases.h"

#define ID "00000000000000000000000000000abc"

/* The test's own base, below the real one. It has no directories if cgroups are unavailable. */
static struct cgroup_base base;
static char *dirs[CGROUP_DIRS_MAX];
static size_t count;

static void set_up(void)
{
    count = 0;
    if (cgroup_base_find(&base, false) < 0) {
        printf("skipped: no control groups can be made here\n");
        return;
    }
    for (size_t i = 0; i < base.dir_count; i++) {
        char *below = mem_format("%s/cais-test-%d", base.dirs[i], (int)getpid());

        free(base.dirs[i]);
        base.dirs[i] = below;
        ck_assert_int_eq(mkdir(below, 0755), 0);
        if (base.unified) {
            char *control = mem_format("%s/cgroup.subtree_control", below);
            FILE *file = fopen(control, "we");

            ck_assert_ptr_nonnull(file);
            fputs("+cpu +memory", file);
            ck_assert_int_eq(fclose(file), 0);
            free(control);
        }
    }
}

static void tear_down(void)
{
    for (size_t i = 0; i < count; i++) {
        cgroup_remove(dirs[i]);
        free(dirs[i]);
    }
    for (size_t i = 0; i < base.dir_count; i++)
        rmdir(base.dirs[i]);
    cgroup_base_fini(&base);
}

static void create_cgroups(uint32_t cpu, uint64_t memory_bytes)
{
    struct cgroup_limits limits = {.cpu = cpu, .cpu_weight = cpu, .memory_bytes = memory_bytes};

    ck_assert_int_eq(cgroup_create(&base, ID, &limits, dirs, &count), 0);
    ck_assert_uint_eq(count, base.dir_count);
}

static void check_file(const char *dir, const char *name, const char *expected)
{
    char *path = mem_format("%s/%s", dir, name);
    FILE *file = fopen(path, "re");
    char text[64] = "";

    ck_assert_ptr_nonnull(file);
    ck_assert_ptr_nonnull(fgets(text, sizeof text, file));
    text[strcspn(text, "\n")] = '\0';
    ck_assert_str_eq(text, expected);
    fclose(file);
    free(path);
}

/* Most tasks reserve little or no CPU, and would starve if they competed directly with other
 * processes. */
TEST(tasks_share_among_themselves)
{
    struct cgroup_base found;
    char expected[32];

    if (!base.dir_count || base.unified)
        return;
    snprintf(expected, sizeof expected, "%ld", 1024 * sysconf(_SC_NPROCESSORS_ONLN));
    ck_assert_int_eq(cgroup_base_find(&found, true), 0);
    ck_assert_str_eq(found.path, "/cais");
    check_file(found.dirs[0], "cpu.shares", expected);
    cgroup_base_fini(&found);
}

TEST(limits_are_written_to_the_cgroup_files)
{
    if (!base.dir_count)
        return;
    create_cgroups(512, 16 << 20);
    if (base.unified) {
        check_file(dirs[0], "cpu.max", "50000 100000");
        check_file(dirs[0], "memory.max", "16777216");
    } else {
        check_file(dirs[0], "cpu.cfs_quota_us", "50000");
        check_file(dirs[0], "cpu.shares", "512");
        check_file(dirs[1], "memory.limit_in_bytes", "16777216");
    }
}

TEST(a_base_that_systemd_has_removed_is_created_again)
{
    char expected[32];

    if (!base.dir_count || base.unified)
        return;
    for (size_t i = 0; i < base.dir_count; i++)
        ck_assert_int_eq(rmdir(base.dirs[i]), 0);
    create_cgroups(512, 0);
    snprintf(expected, sizeof expected, "%ld", 1024 * sysconf(_SC_NPROCESSORS_ONLN));
    check_file(base.dirs[0], "cpu.shares", expected);
}

TEST(a_limit_too_small_for_the_kernel_is_its_least)
{
    if (!base.dir_count)
        return;
    create_cgroups(1, 0);
    if (base.unified)
        check_file(dirs[0], "cpu.max", "1000 100000");
    else
        check_file(dirs[0], "cpu.cfs_quota_us", "1000");
}

/* Fork a child that joins the cgroups. */
static pid_t fork_into_cgroups(void)
{
    int ready[2];
    char byte;
    pid_t pid;

    ck_assert_int_eq(pipe(ready), 0);
    pid = fork();
    if (pid == 0) {
        for (size_t i = 0; i < count; i++)
            if (cgroup_join(dirs[i]) < 0)
                _exit(1);
        if (write(ready[1], "r", 1) == 1)
            for (;;)
                pause();
        _exit(1);
    }
    close(ready[1]);
    ck_assert_int_eq(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    return pid;
}

TEST(a_group_with_a_process_stays_until_that_is_killed)
{
    int status;
    pid_t pid;

    if (!base.dir_count)
        return;
    create_cgroups(1024, 0);
    pid = fork_into_cgroups();
    ck_assert_int_eq(cgroup_remove(dirs[0]), -EBUSY);
    ck_assert_uint_eq(cgroup_sweep(&base, 0), 0);
    ck_assert_uint_eq(cgroup_kill(dirs[0]), 1);
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(WTERMSIG(status), SIGKILL);
    for (size_t i = 0; i < count; i++)
        ck_assert_int_eq(cgroup_remove(dirs[i]), 0);
    ck_assert_int_eq(cgroup_remove(dirs[0]), 0); /* Removing it again is not an error. */
}

TEST(only_old_empty_groups_are_swept)
{
    if (!base.dir_count)
        return;
    create_cgroups(1024, 0);
    ck_assert_uint_eq(cgroup_sweep(&base, 3600), 0);
    ck_assert_int_eq(access(dirs[0], F_OK), 0);
    ck_assert_uint_eq(cgroup_sweep(&base, 0), count);
    ck_assert_int_eq(access(dirs[0], F_OK), -1);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
