#include "server/worker/oci/oci_probe.h"

#include <check.h>
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/oci/oci.h"
#include "server/worker/oci/probe_program.h"
#include "server/worker/runtime/tree.h"
#include "tests/unit/as_cais.h"
#include "tests/unit/cases.h"

static char test_dir[] = "/tmp/test_trial.XXXXXX";

static void set_up(void)
{
    ck_assert_ptr_nonnull(mkdtemp(test_dir));
}

static void tear_down(void)
{
    ck_assert_int_eq(tree_remove(test_dir), 0);
}

/* Write a fake runtime script and return its path. The caller frees the result. */
static char *make_runtime(const char *script)
{
    char *path = mem_format("%s/runtime", test_dir);
    FILE *file = fopen(path, "we");

    ck_assert_ptr_nonnull(file);
    fprintf(file, "#!/bin/sh\n%s\n", script);
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_int_eq(chmod(path, 0755), 0);
    return path;
}

static void check_nothing_left(const char *except)
{
    DIR *dir = opendir(test_dir);
    struct dirent *entry;

    while ((entry = readdir(dir)))
        ck_assert_msg(*entry->d_name == '.' ? strlen(entry->d_name) < 3
                                            : except && !strcmp(entry->d_name, except),
                      "%s is left", entry->d_name);
    closedir(dir);
}

TEST(a_program_of_nothing_ends_with_nothing)
{
    scope(text_free) char *path = mem_format("%s/program", test_dir);
    int status;
    pid_t pid;

    ck_assert_int_eq(probe_program_write(path), 0);
    ck_assert_int_lt(probe_program_write(path), 0); /* It already exists. */
    pid = fork();
    if (pid == 0) {
        execl(path, path, NULL);
        _exit(127);
    }
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(status, 0);
}

static bool are_containers_possible(void)
{
    const char *installed[OCI_PROGRAMS];

    return geteuid() == 0 && oci_find(installed) > 0;
}

TEST(a_runtime_that_works_is_found_to_do_so, .only_if = are_containers_possible)
{
    const char *installed[OCI_PROGRAMS];
    scope(text_free) char *later = mem_format("%s/not/there/yet", test_dir);
    scope(text_free) char *problem = NULL;

    ck_assert_uint_gt(oci_find(installed), 0);
    problem = oci_probe_run(later, installed[0], -1);
    ck_assert_msg(!problem, "%s", problem);
    check_nothing_left(NULL);
}

TEST(the_trial_directory_may_be_a_relative_path, .only_if = are_containers_possible)
{
    const char *installed[OCI_PROGRAMS];
    scope(text_free) char *here = get_current_dir_name();
    scope(text_free) char *problem = NULL;

    ck_assert_uint_gt(oci_find(installed), 0);
    ck_assert_int_eq(chdir(test_dir), 0);
    problem = oci_probe_run("later", installed[0], -1);
    ck_assert_int_eq(chdir(here), 0);
    ck_assert_msg(!problem, "%s", problem);
    check_nothing_left(NULL);
}

static const struct {
    const char *script, *expected;
} failures[] = {
    {"echo '{\"msg\":\"no such luck\"}' >log; exit 1", "no such luck"},
    {"exit 1", "/runtime failed without an error message"},
    {"exit 0", "containers/trial/run does not contain a pid"},
    {"echo \"{\\\"msg\\\":\\\"$_LIBCONTAINER_STATEDIR\\\"}\" >log; exit 1", "/containers/trial"},
};

TEST(one_that_does_not_is_quoted, .rows = ROWS(failures), .only_if = are_containers_possible)
{
    scope(text_free) char *oci = make_runtime(failures[_i].script);
    scope(text_free) char *problem = oci_probe_run(test_dir, oci, -1);

    ck_assert_msg(problem && strstr(problem, failures[_i].expected), "%s", problem ? problem : "?");
    check_nothing_left("runtime");
}

static void ignore_signal(int number)
{
    (void)number;
}

/* An agent gets SIGCHLD on any of its threads. */
TEST(a_signal_does_not_end_the_wait, .only_if = are_containers_possible)
{
    scope(text_free) char *script = mem_format("kill -WINCH %d; exit 1", (int)getpid());
    scope(text_free) char *oci = make_runtime(script);
    scope(text_free) char *problem = NULL;

    signal(SIGWINCH, ignore_signal);
    problem = oci_probe_run(test_dir, oci, -1);
    ck_assert_msg(problem && strstr(problem, "without an error message"), "%s",
                  problem ? problem : "?");
}

TEST(a_trial_removes_old_directories_of_killed_trials, .only_if = are_containers_possible)
{
    scope(text_free) char *oci = make_runtime("exit 1");
    scope(text_free) char *old = mem_format("%s/.trial-abcdef", test_dir);
    scope(text_free) char *young = mem_format("%s/.trial-ghijkl", test_dir);
    const struct timespec long_ago[] = {{.tv_sec = 1}, {.tv_sec = 1}};

    ck_assert_int_eq(mkdir(old, 0700) | mkdir(young, 0700), 0);
    ck_assert_int_eq(utimensat(AT_FDCWD, old, long_ago, 0), 0);
    free(oci_probe_run(test_dir, oci, -1));
    ck_assert_int_lt(access(old, F_OK), 0);
    ck_assert_int_eq(access(young, F_OK), 0);
}

/* For example in /tmp, where its contents must not be trusted. */
TEST(a_trial_keeps_foreign_directories_and_links_with_trial_names,
     .only_if = are_containers_possible)
{
    scope(text_free) char *oci = make_runtime("exit 1");
    scope(text_free) char *foreign = mem_format("%s/.trial-abcdef", test_dir);
    scope(text_free) char *link = mem_format("%s/.trial-ghijkl", test_dir);
    const struct timespec long_ago[] = {{.tv_sec = 1}, {.tv_sec = 1}};

    ck_assert_int_eq(mkdir(foreign, 0700) | symlink("/", link), 0);
    ck_assert_int_eq(chown(foreign, 1000, 1000), 0);
    ck_assert_int_eq(utimensat(AT_FDCWD, foreign, long_ago, 0), 0);
    ck_assert_int_eq(utimensat(AT_FDCWD, link, long_ago, AT_SYMLINK_NOFOLLOW), 0);
    free(oci_probe_run(test_dir, oci, -1));
    ck_assert_int_eq(access(foreign, F_OK), 0);
    ck_assert_int_eq(access(link, F_OK), 0);
}

TEST(the_second_runtime_is_chosen_if_the_first_fails, .only_if = are_containers_possible)
{
    const char *installed[OCI_PROGRAMS];
    scope(text_free) char *oci = make_runtime("exit 1");
    scope(text_free) char *problem = NULL, *none = NULL;

    ck_assert_uint_gt(oci_find(installed), 0);
    ck_assert_uint_eq(
        oci_probe_first(test_dir, (const char *[]){oci, installed[0]}, 2, -1, &problem), 1);
    ck_assert_ptr_nonnull(strstr(problem, "/runtime failed without an error message"));
    ck_assert_uint_eq(oci_probe_first(test_dir, (const char *[]){installed[0], oci}, 2, -1, &none),
                      0);
    ck_assert_ptr_null(none);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
