/* The mount points that a worker creates in a volume that other tasks can write to. */
#include "server/worker/files/secret_mounts.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

SUITE(.set_up = scratch_make, .tear_down = scratch_remove);

__typeof__(mkdirat) __wrap_mkdirat, __real_mkdirat;

/* Another task replaces the directory `swapped` as soon as it exists. */
int __wrap_mkdirat(int dir, const char *name, mode_t mode)
{
    const int r = __real_mkdirat(dir, name, mode);

    if (r == 0 && text_equals(name, "swapped"))
        ck_assert(unlinkat(dir, name, AT_REMOVEDIR) == 0 &&
                  symlinkat("../private", dir, name) == 0);
    return r;
}

static mode_t mode_of(const char *path)
{
    struct stat status;

    ck_assert_int_eq(lstat(path, &status), 0);
    return status.st_mode;
}

TEST(a_link_in_place_of_a_new_mount_point_is_not_followed)
{
    scope(text_free) char *top = realpath(scratch, NULL);
    scope(text_free) char *volume = mem_format("%s/volume", top);
    struct oci_mount mounts[] = {
        {.source = volume, .destination = "/v", .read_only = true},
        {.source = top, .destination = "/v/swapped"},
        {.source = "../../file", .destination = "/v/new/file"},
    };
    Ecs__ContainerDefinition definition = ECS__CONTAINER_DEFINITION__INIT;
    Supervise__Container container = SUPERVISE__CONTAINER__INIT;
    Supervise__Spec spec = SUPERVISE__SPEC__INIT;

    container.definition = &definition;
    ck_assert(chdir(top) == 0 && mkdir("volume", 0755) == 0 && mkdir("private", 0700) == 0);
    ck_assert_int_eq(file_write("file", O_CREAT, 0600, text_bytes("x")), 0);
    ck_assert(mkdir("tasks", 0700) == 0 && mkdir("tasks/1", 0700) == 0 && chdir("tasks/1") == 0);
    secret_mounts_nest(&spec, &container,
                       &(struct volumes){.mounts = mounts, .mount_count = ROWS(mounts)});
    ck_assert_int_eq(chdir(top), 0);
    ck_assert(S_ISLNK(mode_of("volume/swapped")));
    ck_assert_uint_eq(mode_of("private"), S_IFDIR | 0700);
    ck_assert_uint_eq(mode_of("volume/new"), S_IFDIR | 0755);
    ck_assert_uint_eq(mode_of("volume/new/file"), S_IFREG | 0755);
}
