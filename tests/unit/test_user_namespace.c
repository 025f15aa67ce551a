/* Test networks and file systems that a worker creates in a user namespace, as under
 * deploy/rootless. */
#include "server/worker/users/user_namespace.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/worker/images/overlay.h"
#include "server/worker/network/network_namespace.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

static bool write_text(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool done = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);

    close(fd);
    return done;
}

/* Enter new namespaces as any user can: one user and one group, mapped to root. */
static bool enter(void)
{
    char users[32], groups[32];

    snprintf(users, sizeof users, "0 %u 1", (unsigned)geteuid());
    snprintf(groups, sizeof groups, "0 %u 1", (unsigned)getegid());
    return unshare(CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWNET) == 0 &&
           write_text("/proc/self/setgroups", "deny") && write_text("/proc/self/uid_map", users) &&
           write_text("/proc/self/gid_map", groups) &&
           mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
}

static void set_up(void)
{
    scratch_make();
    ck_assert(enter());
}

static void make_dir(const char *name)
{
    ck_assert_int_eq(mkdir(scratch_path(name), 0755), 0);
}

static void mount_layers(const char *layers)
{
    struct buffer options = {0};

    ck_assert_int_eq(chdir(scratch), 0);
    make_dir("upper");
    make_dir("work");
    make_dir("root");
    buffer_append_format(&options, "lowerdir=%s,upperdir=upper,workdir=work", layers);
    ck_assert_int_eq(overlay_mount("root", 0, &options), 0);
    buffer_fini(&options);
}

TEST(it_is_not_the_initial_one)
{
    ck_assert(!user_ns_is_initial());
}

static int read_range(void *context)
{
    FILE *file = fopen("/proc/sys/net/ipv4/ping_group_range", "re");

    ck_assert_ptr_nonnull(file);
    ck_assert_int_eq(fscanf(file, "%u %u", (unsigned *)context, (unsigned *)context + 1), 2);
    return fclose(file);
}

TEST(all_groups_that_there_are_may_ping)
{
    unsigned range[] = {1, 1};

    ck_assert_int_eq(netns_create(scratch_path("network"), 0), 0);
    ck_assert_int_eq(netns_run(scratch_path("network"), read_range, range), 0);
    ck_assert_uint_eq(range[0], 0);
    ck_assert_uint_eq(range[1], 0);
    ck_assert_int_eq(netns_remove(scratch_path("network")), 0);
}

TEST(a_directory_of_an_image_is_removed_and_made_again)
{
    make_dir("image");
    make_dir("image/cache");
    make_dir("image/cache/old");
    mount_layers("image");
    ck_assert_int_eq(rmdir("root/cache/old"), 0);
    ck_assert_int_eq(rmdir("root/cache"), 0);
    ck_assert_int_eq(mkdir("root/cache", 0755), 0);
    ck_assert_int_eq(access("root/cache/old", F_OK), -1);
    ck_assert_int_eq(umount("root"), 0);
}

TEST(a_layer_hides_what_is_below)
{
    int fd;

    make_dir("image");
    make_dir("image/cache");
    make_dir("image/cache/old");
    make_dir("layer");
    make_dir("layer/cache");
    fd = open(scratch_path("layer/cache"), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    ck_assert_int_eq(overlay_mark_copied(fd), 0);
    ck_assert_int_eq(overlay_mark_opaque(fd), 0);
    close(fd);
    mount_layers("layer:image");
    ck_assert_int_eq(access("root/cache", F_OK), 0);
    ck_assert_int_eq(access("root/cache/old", F_OK), -1);
    ck_assert_int_eq(umount("root"), 0);
}

static bool can_enter(void)
{
    int status = -1;
    pid_t pid = fork();

    if (pid == 0)
        _exit(!enter());
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

static const char *why_skipped(void)
{
    return can_enter() ? NULL : "this user may make no user namespace here";
}

SUITE(.set_up = set_up, .tear_down = scratch_remove, .skip = why_skipped);
