/* Test the checks for what prevents a worker from starting containers. */
#include "server/worker/check.h"

#include <check.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/runtime/tree.h"
#include "tests/unit/cases.h"

/* Both the worker's directory and the PATH. */
static char world[] = "/tmp/test_worker_check.XXXXXX";

static char *path_of(const char *name)
{
    return mem_format("%s/%s", world, name);
}

static void make_program(const char *name)
{
    scope(text_free) char *path = path_of(name);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0700);

    ck_assert_int_ge(fd, 0);
    close(fd);
}

static void set_up(void)
{
    ck_assert_ptr_nonnull(mkdtemp(world));
    setenv("PATH", world, 1);
    make_program("crun");
    make_program("skopeo");
}

static void tear_down(void)
{
    ck_assert_int_eq(tree_remove(world), 0);
}

/* Assert that the reported problem contains `expected`; NULL: there is no problem. */
static void expect(const char *expected)
{
    scope(text_free) char *oci = path_of("crun");
    scope(text_free) char *problem = check_impaired(world, oci);

    if (expected)
        ck_assert_msg(problem && strstr(problem, expected), "%s", problem ? problem : "nothing");
    else
        ck_assert_msg(!problem, "%s", problem);
}

TEST(nothing_is_wrong)
{
    expect(NULL);
    expect(NULL); /* Now there is an image store. */
}

static const struct {
    const char *gone, *expected;
} programs[] = {
    {"crun", "/crun (the OCI runtime) cannot be run: No such file or directory"},
    {"skopeo", "apt-get install skopeo"},
};

TEST(a_program_that_is_gone_is_missed, .rows = ROWS(programs))
{
    scope(text_free) char *path = path_of(programs[_i].gone);

    ck_assert_int_eq(unlink(path), 0);
    expect(programs[_i].expected);
    make_program(programs[_i].gone);
    expect(NULL);
}

TEST(an_unreadable_image_directory_is_reported)
{
    scope(text_free) char *images = path_of("images/by-digest");

    expect(NULL);
    ck_assert_int_eq(rmdir(images), 0);
    make_program("images/by-digest");
    expect("/images cannot be read: Not a directory");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
