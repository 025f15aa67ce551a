#include "server/worker/runtime/tree.h"

#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "tests/unit/cases.h"

static char dir[] = "/tmp/test_tree.XXXXXX";

static void setup(void)
{
    ck_assert_ptr_nonnull(mkdtemp(dir));
}

static void teardown(void)
{
    ck_assert_int_eq(tree_remove(dir), 0);
    ck_assert_int_eq(access(dir, F_OK), -1);
}

static char *make_dir(const char *name)
{
    char *path = mem_format("%s/%s", dir, name);

    ck_assert_int_eq(mkdir(path, 0755), 0);
    return path;
}

static void touch(const char *path)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL, 0644);

    ck_assert_int_ge(fd, 0);
    close(fd);
}

TEST(removing_a_missing_path_succeeds)
{
    ck_assert_int_eq(tree_remove("/tmp/test_tree/none"), 0);
}

TEST(symbolic_links_are_not_followed)
{
    scope(text_free) char *kept = make_dir("kept"), *gone = make_dir("gone");
    scope(text_free) char *file = mem_format("%s/file", kept), *link = mem_format("%s/link", gone);

    touch(file);
    ck_assert_int_eq(symlink(kept, link), 0);
    ck_assert_int_eq(tree_remove(gone), 0);
    ck_assert_int_eq(access(gone, F_OK), -1);
    ck_assert_int_eq(access(file, F_OK), 0);
}

TEST(a_size_counts_hard_links_once_and_follows_no_symbolic_link)
{
    scope(text_free) char *top = make_dir("top"), *below = make_dir("top/below");
    scope(text_free) char *file = mem_format("%s/file", below);
    scope(text_free) char *hard = mem_format("%s/hard", top), *soft = mem_format("%s/soft", top);
    struct tree_size size = {0};
    int fd = open(file, O_WRONLY | O_CREAT, 0644);

    ck_assert_int_eq(posix_fallocate(fd, 0, 1 << 20), 0);
    ck_assert_int_eq(ftruncate(fd, 1 << 30), 0);
    close(fd);
    ck_assert(link(file, hard) == 0 && symlink(below, soft) == 0);
    tree_add_size(top, &size);
    ck_assert_uint_eq(size.files, 5);
    ck_assert(size.bytes >= 1 << 20 && size.bytes < 3 << 19);
}

/* Each level has a file and an empty directory, which may be listed before or after the next. */
TEST(a_size_includes_files_below_the_longest_path_and_the_limit_of_open_files)
{
    enum { LEVELS = 600 };
    scope(text_free) char *top = make_dir("top");
    int at = open(top, O_RDONLY | O_DIRECTORY), fd;
    struct tree_size size = {0};

    for (int i = 0; i < LEVELS; i++) {
        ck_assert_int_eq(mknodat(at, "file", S_IFREG | 0644, 0), 0);
        ck_assert_int_eq(mkdirat(at, "next level", 0755) | mkdirat(at, "empty", 0755), 0);
        fd = openat(at, "next level", O_RDONLY | O_DIRECTORY);
        close(at);
        at = fd;
    }
    fd = openat(at, "large", O_WRONLY | O_CREAT, 0644);
    ck_assert_int_eq(posix_fallocate(fd, 0, 16 << 20), 0);
    close(fd);
    close(at);
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &(struct rlimit){100, 100}), 0);
    tree_add_size(top, &size);
    ck_assert_int_eq(size.error, 0);
    ck_assert_uint_eq(size.files, 3 * LEVELS + 2);
    ck_assert_uint_ge(size.bytes, 16 << 20);
}

TEST(a_directory_that_cannot_be_read_is_reported)
{
    scope(text_free) char *closed = make_dir("closed");
    const uid_t own = geteuid();
    struct tree_size size = {0};

    ck_assert_int_eq(chmod(dir, 0755) | chmod(closed, 0) | seteuid(own ? own : 65534), 0);
    tree_add_size(dir, &size);
    ck_assert_int_eq(seteuid(own) | chmod(closed, 0700), 0);
    ck_assert_int_eq(size.error, -EACCES);
}

/* Paths are limited to 4096 bytes. */
TEST(no_tree_is_too_deep)
{
    scope(text_free) char *top = make_dir("top");
    int at = open(top, O_RDONLY | O_DIRECTORY);
    char name[200] = {0};

    memset(name, 'd', sizeof name - 1);
    for (int i = 0; i < 120; i++) {
        int next;

        ck_assert_int_eq(mkdirat(at, name, 0755), 0);
        next = openat(at, name, O_RDONLY | O_DIRECTORY);
        ck_assert_int_ge(next, 0);
        close(at);
        at = next;
    }
    close(at);
    ck_assert_int_eq(tree_remove(top), 0);
    ck_assert_int_eq(access(top, F_OK), -1);
}

/* A bind mount has the same device number as the directory that it covers. */
TEST(a_mounted_directory_is_left_alone)
{
    scope(text_free) char *volume = make_dir("volume"), *top = make_dir("top"),
                          *on = make_dir("top/on");
    scope(text_free) char *file = mem_format("%s/file", volume);

    touch(file);
    if (mount(volume, on, NULL, MS_BIND, NULL) < 0) {
        /* Not root, or mounting is not permitted here: nothing to test. */
        ck_assert_int_eq(errno, EPERM);
        return;
    }
    ck_assert_int_eq(tree_remove(top), -EBUSY);
    ck_assert_int_eq(access(file, F_OK), 0);
    ck_assert_int_eq(umount(on), 0);
}

SUITE(.set_up = setup, .tear_down = teardown);
